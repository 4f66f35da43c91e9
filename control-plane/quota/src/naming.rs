//! Who owns counters: the nodes that answer the leader, which keeps the list in the replicated state.
//!
//! Every change costs: short windows pause at a new owner, long ones lose what an owner that has failed had set aside. So
//! nodes that come are named together, and one that comes and goes has to stay away for longer each time.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::future::join_all;
use tidegate_consensus::{Consensus, Status};
use tidegate_control_peers::Peers;
use tidegate_state::{
    QuotaOwner, QuotaOwnersRecord, ReadError, Reply, Txn, level, op::PutQuotaOwners, query,
};
use tidegate_telemetry::clock::now_ms;
use tokio::time::{MissedTickBehavior, interval, timeout};

use crate::{Quotas, clock::Clock, shelf::MARGIN_MS};

const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Time a node has to answer one look.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// An owner that is silent for so long, in milliseconds, is replaced.
const PATIENCE_MS: u64 = 2000;
/// So long nothing else must have come, in milliseconds, before newcomers are named.
const GATHER_MS: u64 = 1000;
/// Trial of a node that was lost twice, in milliseconds; doubles with every further time.
const TRIAL_MS: u64 = 10_000;
const TRIAL_MS_MAX: u64 = 300_000;
/// A loss so long ago, in milliseconds, does not count any more.
const FORGIVEN_MS: u64 = 600_000;

/// Names owners while this node leads.
pub(crate) async fn run(quotas: Arc<Quotas>) {
    let consensus = quotas.consensus();
    let mut looks = interval(LOOK_EVERY);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let clock = Clock::start();
    let mut candidates = Candidates::default();
    loop {
        looks.tick().await;
        let current = Arc::clone(&quotas.owners.borrow());
        if quotas.is_handover_overdue(current.epoch) {
            propose(consensus, current.epoch, current.owners.clone()).await;
        }
        let status = consensus.status();
        if !status.is_leader {
            candidates = Candidates::default();
            continue;
        }
        let owners = match newest(consensus) {
            Ok(Some(owners)) => owners,
            Ok(None) => continue,
            Err(error) => {
                tracing::error!(%error, "owners of quotas cannot be read");
                continue;
            }
        };
        let answers = ask(&status, &quotas.peers).await;
        if let Some(named) = candidates.judge(&owners.owners, &answers, clock.now_ms()) {
            let mut current = node_ids(&owners.owners);
            current.retain(|node_id| candidates.responds(*node_id, clock.now_ms()));
            quotas
                .request_handover(owners.epoch, &current, &node_ids(&named))
                .await;
            propose(consensus, owners.epoch, named).await;
        }
    }
}

/// The owners; `None` while some nodes know nothing of quotas.
fn newest(consensus: &Consensus) -> Result<Option<QuotaOwnersRecord>, ReadError> {
    let state = consensus.state();
    match query::feature_level(&state)? >= level::QUOTAS {
        true => query::quota_owners(&state).map(Some),
        false => Ok(None),
    }
}

fn node_ids(owners: &[QuotaOwner]) -> Vec<u64> {
    owners.iter().map(|owner| owner.node_id).collect()
}

async fn propose(consensus: &Consensus, before: u64, owners: Vec<QuotaOwner>) {
    let nodes = node_ids(&owners);
    let epoch = before.saturating_add(1);
    let txn = Txn {
        actor: "quotas".to_owned(),
        time_ms: now_ms(),
        ops: vec![PutQuotaOwners { epoch, owners }.into()],
        ..Txn::default()
    };
    match consensus.propose(txn, PROPOSE_TIMEOUT).await {
        Ok(Reply::Done { .. }) => tracing::info!(epoch, ?nodes, "owners of quotas named"),
        // Another leader was faster.
        Ok(reply) => tracing::debug!(?reply, "owners of quotas were not taken"),
        Err(error) => tracing::warn!(%error, "owners of quotas cannot be named; trying again"),
    }
}

/// Asks all members who they are; those that do not answer in time have no answer.
async fn ask(status: &Status, peers: &Peers) -> BTreeMap<u64, Option<Answer>> {
    let asked = status.members.iter().map(|member| async {
        let described = match member.id == status.node_id {
            true => Some(peers.own()),
            false => {
                let described = timeout(ANSWER_TIMEOUT, peers.describe(&member.raft_address));
                described.await.ok().and_then(Result::ok)
            }
        };
        let answer = described.filter(|described| described.node.node_id == member.id);
        let answer = answer.map(|described| Answer {
            life: described.node.quota_life,
            clock_apart_ms: described.clock_ahead_ms.unsigned_abs(),
        });
        (member.id, answer)
    });
    join_all(asked).await.into_iter().collect()
}

/// What a node says of itself.
#[derive(Debug, Clone, Copy)]
struct Answer {
    /// 0 if it cannot own counters, because it leaves or is not ready. It serves on until it is replaced.
    life: u64,
    /// How far its clock seems to be from the leader's. A slow answer makes this larger, never smaller.
    clock_apart_ms: u64,
}

/// The members, as far as the leader has seen them come and go.
#[derive(Debug, Default)]
struct Candidates(BTreeMap<u64, Candidate>);

#[derive(Debug, Clone, Copy)]
struct Candidate {
    /// The life that answers; 0 while none does.
    life: u64,
    /// When that life answered first and last.
    since_ms: u64,
    seen_ms: u64,
    /// When it last responded at all, even while it leaves.
    heard_ms: Option<u64>,
    clock_apart_ms: u64,
    /// How often it was lost lately, and when the last time.
    losses: u32,
    lost_ms: u64,
}

impl Candidates {
    /// Whether a node is worth waiting for in a handover: one slow response is no reason to lose its counts.
    fn responds(&self, node_id: u64, now_ms: u64) -> bool {
        let heard_ms = self.0.get(&node_id).and_then(|it| it.heard_ms);
        heard_ms.is_some_and(|heard_ms| now_ms < heard_ms + PATIENCE_MS)
    }

    /// Returns who should own counters, if that is not who does.
    fn judge(
        &mut self,
        owners: &[QuotaOwner],
        answers: &BTreeMap<u64, Option<Answer>>,
        now_ms: u64,
    ) -> Option<Vec<QuotaOwner>> {
        self.0.retain(|node_id, _| answers.contains_key(node_id));
        for (node_id, answer) in answers {
            let known = owners.iter().find(|owner| owner.node_id == *node_id);
            let candidate = self.0.entry(*node_id).or_insert(Candidate {
                // A new leader was not there to see owners; the election took its part of their time.
                life: known.map_or(0, |owner| owner.life),
                since_ms: now_ms,
                seen_ms: now_ms.saturating_sub(PATIENCE_MS / 2),
                heard_ms: None,
                clock_apart_ms: u64::MAX,
                losses: 0,
                lost_ms: 0,
            });
            candidate.see(*answer, now_ms);
        }
        let is_owner = |owner: &QuotaOwner| owners.contains(owner);
        let fit = self.0.iter().filter_map(|(node_id, candidate)| {
            let owner = QuotaOwner {
                node_id: *node_id,
                life: candidate.life,
            };
            (is_owner(&owner) || candidate.is_fit(now_ms)).then_some(owner)
        });
        let fit: Vec<_> = fit.collect();
        if fit == owners {
            return None;
        }
        let is_complete = owners.iter().all(|owner| fit.contains(owner));
        let newest_ms = fit.iter().filter(|owner| !is_owner(owner));
        let newest_ms = newest_ms.filter_map(|owner| Some(self.0.get(&owner.node_id)?.since_ms));
        let may_wait = is_complete && fit.len() < answers.len();
        if may_wait
            && newest_ms
                .max()
                .is_some_and(|newest_ms| now_ms < newest_ms + GATHER_MS)
        {
            return None;
        }
        Some(fit)
    }
}

impl Candidate {
    fn see(&mut self, answer: Option<Answer>, now_ms: u64) {
        self.heard_ms = answer.map(|_| now_ms).or(self.heard_ms);
        let Some(life) = answer.and_then(|answer| self.life_of(answer)) else {
            if self.life != 0 && now_ms >= self.seen_ms + PATIENCE_MS {
                self.lose(now_ms);
            }
            return;
        };
        if self.life != life {
            if self.life != 0 {
                self.lose(now_ms);
            }
            self.life = life;
            self.since_ms = now_ms;
        }
        self.seen_ms = now_ms;
    }

    /// The life that answers; none if it cannot own counters, or its clock is wrong: marks tell times.
    fn life_of(&mut self, answer: Answer) -> Option<u64> {
        // The best of the last answers: each is wrong by the half of its way at most.
        let worst_ms = self.clock_apart_ms.saturating_add(MARGIN_MS / 20);
        self.clock_apart_ms = answer.clock_apart_ms.min(worst_ms);
        (answer.life != 0 && self.clock_apart_ms <= MARGIN_MS / 2).then_some(answer.life)
    }

    fn lose(&mut self, now_ms: u64) {
        let is_forgiven = now_ms >= self.lost_ms + FORGIVEN_MS;
        self.losses = if is_forgiven { 1 } else { self.losses + 1 };
        self.lost_ms = now_ms;
        self.life = 0;
    }

    /// Whether it has been there for long enough.
    fn is_fit(&self, now_ms: u64) -> bool {
        let trial_ms = match self.losses {
            0 | 1 => 0,
            losses => TRIAL_MS
                .saturating_mul(1 << (losses - 2).min(8))
                .min(TRIAL_MS_MAX),
        };
        self.life != 0 && now_ms >= self.since_ms + trial_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges what nodes answer, given as (id, life); life 0 is silence. Returns ids and lives.
    struct Leader {
        candidates: Candidates,
        owners: Vec<QuotaOwner>,
        changes: u32,
    }

    impl Leader {
        fn new(owners: &[(u64, u64)]) -> Self {
            let owners = owners.iter().map(|(node_id, life)| QuotaOwner {
                node_id: *node_id,
                life: *life,
            });
            Self {
                candidates: Candidates::default(),
                owners: owners.collect(),
                changes: 0,
            }
        }

        fn look(&mut self, now_ms: u64, nodes: &[(u64, u64)]) -> Vec<(u64, u64)> {
            let answers = nodes.iter().map(|(node_id, life)| {
                let answer = Answer {
                    life: *life,
                    clock_apart_ms: 3,
                };
                (*node_id, (*life != 0).then_some(answer))
            });
            let judged = self
                .candidates
                .judge(&self.owners, &answers.collect(), now_ms);
            if let Some(owners) = judged {
                self.owners = owners;
                self.changes += 1;
            }
            let owners = self.owners.iter();
            owners.map(|owner| (owner.node_id, owner.life)).collect()
        }
    }

    #[test]
    fn nodes_that_come_together_are_named_together() {
        let mut leader = Leader::new(&[]);
        assert_eq!(leader.look(0, &[(1, 7), (2, 0), (3, 0)]), []);
        assert_eq!(leader.look(500, &[(1, 7), (2, 8), (3, 0)]), []);
        let all = [(1, 7), (2, 8), (3, 9)];
        assert_eq!(leader.look(1000, &all), all);
        let mut lone = Leader::new(&[]);
        assert_eq!(lone.look(0, &[(1, 7)]), [(1, 7)]);
        let mut without_third = Leader::new(&[]);
        let nodes = [(1, 7), (2, 8), (3, 0)];
        assert_eq!(without_third.look(0, &nodes), []);
        assert_eq!(without_third.look(GATHER_MS, &nodes), nodes[..2]);
    }

    #[test]
    fn a_silent_owner_is_replaced_and_a_moment_of_silence_is_forgiven() {
        let all = [(1, 7), (2, 8), (3, 9)];
        let silent = [(1, 7), (2, 0), (3, 9)];
        let mut leader = Leader::new(&all);
        assert_eq!(leader.look(0, &all), all);
        assert_eq!(leader.look(1500, &silent), all);
        assert_eq!(leader.look(1900, &all), all);
        assert_eq!(leader.look(3800, &silent), all);
        assert!(leader.candidates.responds(2, 3800));
        assert_eq!(leader.look(3900, &silent), [(1, 7), (3, 9)]);
        assert!(!leader.candidates.responds(2, 3900));
        // Back at once the first time: it has all its shards again.
        assert_eq!(leader.look(9000, &all), all);
    }

    #[test]
    fn a_node_that_started_again_is_another_owner() {
        let mut leader = Leader::new(&[(1, 7), (2, 8)]);
        leader.look(0, &[(1, 7), (2, 8)]);
        assert_eq!(leader.look(500, &[(1, 7), (2, 5)]), [(1, 7), (2, 5)]);
    }

    #[test]
    fn a_node_that_comes_and_goes_is_left_out_for_longer_each_time() {
        let mut leader = Leader::new(&[(1, 1), (2, 1)]);
        // It starts anew every three seconds.
        for look in 0..1200_u64 {
            let now_ms = look * 500;
            leader.look(now_ms, &[(1, 1), (2, 1 + now_ms / 3000)]);
        }
        assert!(leader.changes <= 4, "{} changes", leader.changes);
        assert_eq!(leader.look(600_000, &[(1, 1), (2, 999)]), [(1, 1)]);
        assert_eq!(
            leader.look(1_300_000, &[(1, 1), (2, 999)]),
            [(1, 1), (2, 999)]
        );
    }

    #[test]
    fn a_wrong_clock_keeps_a_node_out_and_a_slow_answer_does_not() {
        let clock = |apart_ms: &[u64]| {
            let mut candidates = Candidates::default();
            let mut last = None;
            for (look, clock_apart_ms) in (0..).zip(apart_ms) {
                let answer = Answer {
                    life: 1,
                    clock_apart_ms: *clock_apart_ms,
                };
                let answers = BTreeMap::from([(1, Some(answer))]);
                last = candidates.judge(&[], &answers, look * 500);
            }
            last.is_some_and(|owners| !owners.is_empty())
        };
        assert!(clock(&[5, 900]));
        assert!(!clock(&[5000; 120]));
        assert!(clock(&[5000, 5000, 4]));
    }
}
