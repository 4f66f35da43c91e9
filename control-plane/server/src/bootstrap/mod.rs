//! The birth of a cluster: its trust root, its first tokens and its first environment.
//!
//! The node started with `--bootstrap` makes the files, then proposes one transaction that demands
//! that no cluster exists. Files that are there already are used again, so a crash at any point is
//! followed by the same proposal; a cluster that exists leaves the files alone.
//!
//! `root.key` signs keysets and nothing else. No program needs it before keys are rotated: take it
//! offline.

mod files;

use std::time::Duration;

use bytes::Bytes;
use tidegate_consensus::{Consensus, Member, ProposeError};
use tidegate_control_admin::ENVIRONMENT_DEFAULT;
use tidegate_control_auth::{
    RandomError, Role, Token,
    keys::{AUTHORITY_LIFE, ClusterFile, ClusterFileError, KeyError, KeyHolder},
    private_file::FileError,
    random_bytes,
};
use tidegate_control_peers::Scope;
use tidegate_identity::first_authority;
use tidegate_state::{
    AuthorityRecord, ClusterRecord, Op, Precondition, ReadError, Reply, ResourceKind,
    SigningKeyRecord, TokenRecord, Txn, level,
    op::{
        PutAuthority, PutCluster, PutEnvironment, PutKeyset, PutSigningKey, PutToken,
        SetFeatureLevel,
    },
    query,
};
use tidegate_telemetry::{clock::now_ms, service_manager};
use tidegate_view::{Keyset, OnlineKey, PublicKey, SignError, SignedKeyset, Signer};
use time::OffsetDateTime;
use tokio::time::Instant;

use crate::{config::KeyFiles, health::standing};

pub(crate) use self::files::{cluster_id, keep_cluster_id};

/// Epoch of a new cluster.
const EPOCH: u64 = 1;
/// Time one attempt to propose gets; attempts go on until a quorum is there.
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause between attempts.
const PAUSE: Duration = Duration::from_millis(200);

/// Why a cluster cannot be born or joined.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BootstrapError {
    #[error(transparent)]
    File(#[from] FileError),
    #[error("{what} in {path} is not valid")]
    Content { what: &'static str, path: String },
    #[error(transparent)]
    ClusterFile(#[from] ClusterFileError),
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error(
        "the data directory holds no cluster: start once with --bootstrap to make one, or with --join to get into one"
    )]
    NoCluster,
    #[error(
        "nobody reaches this node at {0}: other nodes and edges are told where it is, so say by which name or address they \
         find it (--advertise HOST)"
    )]
    Unreachable(String),
    #[error("cannot form the cluster")]
    Form(#[source] tidegate_consensus::Error),
    #[error("the first transaction was refused: {0}")]
    Refused(String),
    #[error("the node was shut down")]
    Shutdown,
    #[error("cannot propose the first transaction")]
    Propose(#[source] ProposeError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Random(#[from] RandomError),
    #[error("cannot sign")]
    Sign(#[from] SignError),
}

/// Makes the file with the cluster key and the first certificate authority.
pub(crate) fn cluster_file(cluster_id: &str) -> Result<ClusterFile, BootstrapError> {
    let made = ClusterFile::make(|keys| {
        let kept = keys.make_authority()?;
        let validity = (OffsetDateTime::now_utc(), AUTHORITY_LIFE);
        let certificate = first_authority(&keys.authority(&kept)?, cluster_id, validity);
        Ok(AuthorityRecord {
            number: 1,
            certificate: Bytes::copy_from_slice(&certificate.map_err(KeyError::from)?),
            key: kept,
            ..AuthorityRecord::default()
        })
    });
    Ok(made?)
}

/// Refuses a first member that the others, who come later, would look for where nobody is.
pub(crate) fn check_reachable(member: &Member) -> Result<(), BootstrapError> {
    let mut addresses = [&member.raft_address, &member.grpc_address].into_iter();
    match addresses.find(|address| Scope::of(address) == Scope::Unspecified) {
        Some(address) => Err(BootstrapError::Unreachable(address.clone())),
        None => Ok(()),
    }
}

/// Forms the cluster of `members` and writes its first records, unless they exist.
pub(crate) async fn create(
    consensus: &Consensus,
    cluster_id: &str,
    members: Vec<Member>,
    files: &KeyFiles,
    cluster: &ClusterFile,
    keys: &dyn KeyHolder,
) -> Result<(), BootstrapError> {
    // After a crash the state may be behind the log, and a new root must never replace a real one.
    let begun = Instant::now();
    while consensus.is_initialized() {
        let confirmed = consensus.read_index(PROPOSE_TIMEOUT).await;
        if confirmed.is_ok() {
            break;
        }
        tracing::info!("waiting for a quorum to see whether the cluster exists");
        if let Some(standing) = standing(&confirmed, begun.elapsed()) {
            service_manager::ready(standing);
        }
        tokio::time::sleep(PAUSE).await;
    }
    if query::cluster(&consensus.state())?.is_some() {
        return Ok(());
    }
    members.iter().try_for_each(check_reachable)?;
    let txn = first_transaction(cluster_id, files, cluster, keys)?;
    consensus
        .bootstrap(members)
        .await
        .map_err(BootstrapError::Form)?;
    loop {
        match consensus.propose(txn.clone(), PROPOSE_TIMEOUT).await {
            Ok(Reply::Done { .. }) => {
                let root_key = files.root_key.display();
                tracing::info!(cluster_id, %root_key, "cluster created; take the root key offline");
                return Ok(());
            }
            // Somebody else, or this node before a crash, was first.
            Ok(Reply::Conflict { .. }) => return Ok(()),
            Ok(Reply::Rejected {
                code,
                message,
                path,
            }) => {
                return Err(BootstrapError::Refused(format!(
                    "{code} at {path}: {message}"
                )));
            }
            Err(ProposeError::NoLeader | ProposeError::Timeout) => {
                tracing::info!("waiting for a quorum to create the cluster");
                service_manager::ready("waiting for a majority of the voters");
                tokio::time::sleep(PAUSE).await;
            }
            Err(error) => return Err(BootstrapError::Propose(error)),
        }
    }
}

/// Waits until this node has applied the first transaction.
pub(crate) async fn await_cluster(consensus: &Consensus) -> Result<ClusterRecord, BootstrapError> {
    let mut status = consensus.watch_status();
    let mut told = false;
    loop {
        status.mark_unchanged();
        if let Some(cluster) = query::cluster(&consensus.state())? {
            return Ok(cluster.value);
        }
        if !told {
            tracing::info!("waiting for a cluster; see tidegate cluster add");
            service_manager::ready(
                "waiting to be added to the cluster: tidegate cluster add HOST:PORT",
            );
            told = true;
        }
        status
            .changed()
            .await
            .map_err(|_closed| BootstrapError::Shutdown)?;
    }
}

/// Everything a new cluster begins with, as one transaction.
fn first_transaction(
    cluster_id: &str,
    files: &KeyFiles,
    cluster: &ClusterFile,
    keys: &dyn KeyHolder,
) -> Result<Txn, BootstrapError> {
    let root = files::root_key(&files.root_key)?;
    let kept = keys.make_signer()?;
    let signer = keys.signer(&kept)?;
    let keyset = first_keyset(cluster_id, &root, &*signer);
    let signed = SignedKeyset::sign(&keyset, &[&root])?;
    let admin = files::token(&files.admin_token)?;
    let pepper = random_bytes::<32>()?;
    let now_ms = now_ms();
    let mut ops: Vec<Op> = vec![
        PutCluster {
            cluster_id: cluster_id.to_owned(),
            trust_domain: cluster_id.to_owned(),
            epoch: EPOCH,
        }
        .into(),
        SetFeatureLevel {
            level: level::SUPPORTED,
        }
        .into(),
        PutKeyset {
            version: 1,
            bytes: Bytes::from(signed.encode()),
        }
        .into(),
        PutEnvironment {
            id: ENVIRONMENT_DEFAULT.to_owned(),
            api_key_pepper: Bytes::copy_from_slice(&pepper),
        }
        .into(),
        PutSigningKey {
            record: SigningKeyRecord {
                id: signer.key_id().to_owned(),
                key: kept,
            },
            forgotten: Vec::new(),
        }
        .into(),
        PutToken {
            record: admin_record(&admin, now_ms),
        }
        .into(),
    ];
    ops.extend(cluster.authorities.iter().map(|record| {
        let record = record.clone();
        Op::from(PutAuthority {
            record,
            predecessor_until_ms: 0,
        })
    }));
    Ok(Txn {
        // The pepper differs from attempt to attempt; the precondition is what makes it once.
        idempotency_key: String::new(),
        actor: "bootstrap".to_owned(),
        time_ms: now_ms,
        preconditions: vec![Precondition {
            kind: ResourceKind::Cluster,
            environment: String::new(),
            id: String::new(),
            revision: 0,
        }],
        ops,
        ..Txn::default()
    })
}

/// One root vouches for one signing key.
fn first_keyset(cluster_id: &str, root: &dyn Signer, signer: &dyn Signer) -> Keyset {
    Keyset {
        version: 1,
        epoch: EPOCH,
        trust_domain: cluster_id.to_owned(),
        roots: vec![PublicKey {
            id: root.key_id().to_owned(),
            public_key: root.public_key(),
        }],
        root_threshold: 1,
        online_keys: vec![OnlineKey {
            id: signer.key_id().to_owned(),
            public_key: signer.public_key(),
            not_after_ms: 0,
        }],
        revoked: Vec::new(),
    }
}

fn admin_record(token: &Token, now_ms: u64) -> TokenRecord {
    TokenRecord {
        id: token.id().to_owned(),
        name: "admin".to_owned(),
        role: Role::Admin.stored().into(),
        secret_hash: Bytes::copy_from_slice(token.secret_hash().as_bytes()),
        created_ms: now_ms,
        ..TokenRecord::default()
    }
}
