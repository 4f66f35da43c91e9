//! Replica consistency check. Detects corruption that checksums miss, and releases that apply an
//! entry differently.
//!
//! A log entry makes every node hash its state at that index and fetch the voters' digests. A node
//! that disagrees with a majority has diverged and is evicted. The check rate is bounded by the
//! cost of hashing.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt as _, stream};
use parking_lot::Mutex;
use tidegate_proto::raft::v1::CompareStateRequest;
use tidegate_state::Hash;
use tidegate_telemetry::tasks::blocking;
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};
use tonic::Request;

use crate::{
    node_registry::EvictionReason,
    options::Member,
    peers::{Peers, TrafficClass},
    state_machine::CheckRequest,
    status::Status,
};

/// Number of digests retained for slower peers.
const DIGESTS_MAX: usize = 4;
/// Maximum time to wait for slower peers.
pub(crate) const CHECK_TIMEOUT: Duration = Duration::from_secs(120);
/// Timeout of one request, and the delay before the next.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Digests of this node, by log index.
#[derive(Debug, Clone, Default)]
pub(crate) struct Digests {
    recent: Arc<Mutex<VecDeque<(u64, Hash)>>>,
}

impl Digests {
    pub(crate) fn get(&self, index: u64) -> Option<Hash> {
        let recent = self.recent.lock();
        recent
            .iter()
            .find(|(at, _)| *at == index)
            .map(|(_, digest)| *digest)
    }

    fn insert(&self, index: u64, digest: Hash) {
        let mut recent = self.recent.lock();
        recent.push_back((index, digest));
        if recent.len() > DIGESTS_MAX {
            recent.pop_front();
        }
    }
}

/// Result of comparing this node's digest with the voters'.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verdict {
    /// A majority has the same state.
    Same,
    /// A majority has another one.
    Diverged,
    /// No majority yet.
    Undecided,
}

/// Compares `own` with the digests received so far, out of `voters` in total.
fn verdict_of(own: Hash, responses: &BTreeMap<u64, Hash>, voters: usize) -> Verdict {
    let mut counts = BTreeMap::<Hash, usize>::new();
    for digest in responses.values() {
        *counts.entry(*digest).or_default() += 1;
    }
    let majority = counts.into_iter().find(|(_, count)| *count > voters / 2);
    match majority {
        Some((digest, _)) if digest == own => Verdict::Same,
        Some(_) => Verdict::Diverged,
        None => Verdict::Undecided,
    }
}

/// Hashes and compares requested states, one at a time.
pub(crate) async fn run(
    mut requests: mpsc::Receiver<CheckRequest>,
    digests: Digests,
    peers: Peers,
    status: impl Fn() -> Status,
) {
    while let Some((index, view)) = requests.recv().await {
        let started = Instant::now();
        let own = match blocking(move || view.digest()).await {
            Ok(Ok(digest)) => digest,
            Ok(Err(error)) => {
                tracing::error!(%error, "cannot hash the state");
                continue;
            }
            Err(_panicked) => continue,
        };
        digests.insert(index, own);
        tracing::debug!(index, took = ?started.elapsed(), "state hashed");
        match compare(&peers, &status, index, own).await {
            Verdict::Same => {}
            Verdict::Undecided => tracing::info!(index, "no majority to compare the state with"),
            Verdict::Diverged => {
                tracing::error!(
                    alarm = "STATE_DIVERGED",
                    index,
                    "this node's state has diverged"
                );
                peers.evict(EvictionReason::Diverged);
            }
        }
    }
}

async fn compare(peers: &Peers, status: &impl Fn() -> Status, index: u64, own: Hash) -> Verdict {
    let deadline = Instant::now() + CHECK_TIMEOUT;
    let mut responses = BTreeMap::new();
    loop {
        let current = status();
        if current.voters.contains(&current.node_id) {
            responses.insert(current.node_id, own);
        }
        responses.retain(|id, _| current.voters.contains(id));
        let missing = current.members.iter().filter(|member| {
            current.voters.contains(&member.id) && !responses.contains_key(&member.id)
        });
        let fetches: Vec<_> = missing
            .map(|member| fetch_digest(peers, member, index))
            .collect();
        let fetched: Vec<_> = stream::iter(fetches).buffer_unordered(8).collect().await;
        responses.extend(fetched.into_iter().flatten());
        let verdict = verdict_of(own, &responses, current.voters.len());
        if verdict != Verdict::Undecided || Instant::now() >= deadline {
            return verdict;
        }
        sleep(RESPONSE_TIMEOUT).await;
    }
}

async fn fetch_digest(peers: &Peers, member: &Member, index: u64) -> Option<(u64, Hash)> {
    let mut client = peers
        .client(TrafficClass::Request, member.id, &member.raft_address)
        .ok()?;
    let mut request = Request::new(CompareStateRequest {
        stamp: peers.stamp_for(member.id),
        index,
    });
    request.set_timeout(RESPONSE_TIMEOUT);
    let response = tokio::time::timeout(RESPONSE_TIMEOUT, client.compare_state(request));
    let digest = response.await.ok()?.ok()?.into_inner().digest;
    Some((member.id, Hash::try_from(digest.as_ref()).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn divergence_needs_majority_of_all_voters() {
        let (a, b) = ([1; 32], [2; 32]);
        let check = |own, responses: &[Hash], voters, expected| {
            let responses = (1..).zip(responses.iter().copied()).collect();
            assert_eq!(
                verdict_of(own, &responses, voters),
                expected,
                "{responses:?}"
            );
        };
        check(a, &[a, a, b], 3, Verdict::Same);
        check(b, &[a, a, b], 3, Verdict::Diverged);
        check(b, &[a, b], 3, Verdict::Undecided);
        check(b, &[a, a], 3, Verdict::Diverged);
        check(a, &[a, b], 2, Verdict::Undecided);
        check(a, &[a], 1, Verdict::Same);
        check(b, &[a, a, b, b], 5, Verdict::Undecided);
    }
}
