//! Offline disaster recovery: turns one node into a single-voter cluster.
//!
//! Both methods leave a data directory whose node is the only voter. It elects itself when opened;
//! everything else (a new epoch, records of the abandoned nodes) is then written through the log as
//! usual.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use openraft::{EntryPayload, Membership, errors::MembershipError, impls::leader_id_adv::LeaderId};
use tidegate_storage::{LogLimits, LogStore, Refill, StateDb};

use crate::{
    error::Error,
    options::Member,
    types::{Entry, LogId, PeerNode, StoredMembership, Vote, decode, encode, mark},
};

type SoleMembership = Membership<u64, PeerNode>;

fn recovery_error(what: &str, error: &dyn std::error::Error) -> Error {
    Error::Recover(format!("{what}: {error}"))
}

fn sole_membership(node: &Member) -> Result<SoleMembership, Error> {
    let addresses = PeerNode {
        raft_address: node.raft_address.clone(),
        grpc_address: node.grpc_address.clone(),
    };
    let nodes = BTreeMap::from([(node.id, addresses)]);
    Membership::new(vec![BTreeSet::from([node.id])], nodes)
        .map_err(|error: MembershipError<u64>| recovery_error("membership", &error))
}

fn log_id(term: u64, node: u64, index: u64) -> LogId {
    let leader = LeaderId {
        term,
        node_id: node,
    };
    LogId::new(leader, index)
}

/// Makes `node`, whose data is in `data_dir`, the only member of its cluster. Returns the index of
/// the new membership entry.
///
/// The whole log is kept: committed and uncommitted entries cannot be told apart, and losing a
/// committed one is worse than keeping an uncommitted one.
///
/// # Errors
/// Fails if the node is running, never belonged to a cluster, or its data is corrupt.
pub fn force_sole_voter(data_dir: &Path, node: &Member) -> Result<u64, Error> {
    let mut log = LogStore::open(&data_dir.join("log"), LogLimits::default())?;
    let applied = StateDb::open(&data_dir.join("state"))?.applied()?;
    let reader = log.reader();
    let vote: Option<Vote> = reader
        .vote()
        .map(|bytes| decode(&bytes).map_err(|error| recovery_error("vote", &error)))
        .transpose()?;
    let newest = match reader.last()? {
        Some((index, bytes)) => {
            let entry: Entry = decode(&bytes)
                .map_err(|error| recovery_error(&format!("log entry {index}"), &error))?;
            Some(entry.log_id)
        }
        None => None,
    };
    let in_state: Option<LogId> = applied
        .as_ref()
        .map(|mark| decode(&mark.id).map_err(|error| recovery_error("applied log id", &error)))
        .transpose()?;
    let Some(last) = newest.max(in_state) else {
        return Err(Error::Recover(
            "the data directory holds no data of a cluster".to_owned(),
        ));
    };
    if newest < in_state
        && let Some(applied) = applied
    {
        // The state is ahead of the log because a Raft snapshot was installed last.
        log.purge(applied, Box::new(|| ()))?;
    }
    let voted = vote.map_or(0, |vote| vote.leader_id().term);
    let term = voted.max(last.leader_id.term) + 1;
    let index = last.index + 1;
    let entry: Entry = openraft::Entry {
        log_id: log_id(term, node.id, index),
        payload: EntryPayload::Membership(sole_membership(node)?),
    };
    let entry = encode(&entry).map_err(|error| recovery_error("membership", &error))?;
    let vote = encode(&Vote::new(term, node.id)).map_err(|error| recovery_error("vote", &error))?;
    log.append(index, vec![entry.into()], Box::new(|| ()))?;
    log.save_vote(vote.into(), Box::new(|| ()))?;
    // Flushes queued writes.
    drop(log);
    Ok(index)
}

/// Initialises the empty `data_dir` with a state at log index `revision` and `node` as the only
/// member. `fill` inserts the records.
///
/// # Errors
/// Fails if the directory already has data or `fill` fails. No startable state is left behind.
pub fn init_from_state<E: From<Error>>(
    data_dir: &Path,
    node: &Member,
    revision: u64,
    fill: impl FnOnce(&mut Refill<'_>) -> Result<(), E>,
) -> Result<(), E> {
    let mut log =
        LogStore::open(&data_dir.join("log"), LogLimits::default()).map_err(Error::from)?;
    let state = StateDb::open(&data_dir.join("state")).map_err(Error::from)?;
    let is_used = log.reader().last().map_err(Error::from)?.is_some()
        || state.applied().map_err(Error::from)?.is_some();
    if is_used {
        let reason = format!("{} holds data of a cluster already", data_dir.display());
        return Err(Error::Recover(reason).into());
    }
    let mut tables = state.refill().map_err(Error::from)?;
    fill(&mut tables)?;
    let encoded = |what: &str, bytes: Result<Vec<u8>, postcard::Error>| {
        bytes.map_err(|error| recovery_error(what, &error))
    };
    let position = log_id(1, node.id, revision);
    let stored = StoredMembership::new(Some(position), sole_membership(node)?);
    let membership = encoded("membership", encode(&stored))?;
    let vote = encoded("vote", encode(&Vote::new(1, node.id)))?;
    let position = mark(&position).map_err(|error| recovery_error("log id", &error))?;
    // Save the vote first: a state whose log ID is from a term without a vote would count as
    // corrupt.
    log.save_vote(vote.into(), Box::new(|| ()))
        .map_err(Error::from)?;
    drop(log);
    tables.finish(&position, &membership).map_err(Error::from)?;
    Ok(())
}
