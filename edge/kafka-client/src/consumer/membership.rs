//! The task that keeps a consumer in its group: it joins, sends heartbeats, commits and leaves.

use std::{cell::RefCell, collections::BTreeMap, rc::Rc, time::Duration};

use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use super::{
    Commits, Topics,
    assignment::{AssignmentState, Tracker},
    group::SESSION_TIMEOUT_MS,
    offset_tracker::OffsetTracker,
    start::Start,
};
use crate::{ClientError, Partition, partition::Offsets, retry::retry};

/// How long a consumer outlasts an outage of its cluster.
pub(super) const RECOVERY_TIME: Duration = Duration::from_secs(30);
/// Also the time that a rebalance may wait for this member.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(3);
/// Acknowledgements are collected for this long before a commit.
const COMMIT_DELAY: Duration = Duration::from_millis(200);
/// How long a rebalance waits for records that are on their way to the client.
const REVOKE_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) struct Membership {
    pub(super) shared: Rc<AssignmentState>,
    pub(super) topics: Topics,
    pub(super) start: Start,
    /// Cancelled when the consumer and its receipts are dropped.
    pub(super) closed: CancellationToken,
    /// The partitions of all its topics, as of the last join.
    pub(super) partitions: Vec<Partition>,
    /// What the group has, as far as this member knows.
    pub(super) committed: Offsets,
    /// The partitions of its last assignment, during a rebalance.
    pub(super) revoked: BTreeMap<Partition, Tracker>,
}

impl Membership {
    pub(super) async fn run(mut self) {
        while !self.closed.is_cancelled() {
            let served = self.serve().await;
            // Boxed, as other rare steps are, to keep the task of an idle consumer small.
            Box::pin(self.revoke()).await;
            if let Err(error) = served {
                self.shared
                    .update(|assignment| assignment.failure = Some(error));
                break;
            }
        }
        if let Err(error) = Box::pin(self.shared.group.leave()).await {
            tracing::debug!(%error, "cannot leave a consumer group");
        }
    }

    /// Takes one assignment, and keeps it until it must be given up.
    async fn serve(&mut self) -> Result<(), ClientError> {
        let closed = self.closed.clone();
        // A join is never cancelled: the group would wait for a member whose ID is unknown here.
        let is_retriable = |error: &ClientError| {
            (error.is_retriable() || error.needs_rejoin()) && !closed.is_cancelled()
        };
        Box::pin(retry(RECOVERY_TIME, is_retriable, async || {
            self.join().await
        }))
        .await?;

        let (mut confirmed, mut heartbeat_due) =
            (Instant::now(), Instant::now() + HEARTBEAT_INTERVAL);
        loop {
            let is_heartbeat = tokio::select! {
                biased;
                () = closed.cancelled() => return Ok(()),
                () = sleep_until(heartbeat_due) => true,
                () = self.shared.settled.notified(), if self.shared.commits == Commits::AfterAcknowledgement => false,
            };
            if is_heartbeat {
                heartbeat_due = Instant::now() + HEARTBEAT_INTERVAL;
            } else {
                closed.run_until_cancelled(sleep(COMMIT_DELAY)).await;
            }
            match Box::pin(self.maintain(is_heartbeat)).await {
                Ok(true) if is_heartbeat => confirmed = Instant::now(),
                Ok(true) => {}
                Ok(false) => return Ok(()),
                Err(error) if error.needs_rejoin() => return Ok(()),
                Err(error) if !error.is_retriable() => return Err(error),
                // Other members may have its partitions by now.
                Err(_) if confirmed.elapsed().as_millis() > SESSION_TIMEOUT_MS.into() => {
                    return Ok(());
                }
                Err(error) => tracing::debug!(%error, "the group coordinator is unavailable"),
            }
        }
    }

    async fn join(&mut self) -> Result<(), ClientError> {
        let shared = &*self.shared;
        self.partitions = self.topics.partitions(&shared.client).await?;
        let assigned = match shared.commits {
            Commits::Never => self.partitions.iter().cloned().collect(),
            Commits::BeforeDelivery | Commits::AfterAcknowledgement => {
                self.start.check_group(&shared.group).await?;
                shared.group.join(&self.partitions).await?
            }
        };
        let (offsets, uncommitted) = self.start.resolve(shared, assigned).await?;
        if shared.commits != Commits::Never {
            // Otherwise the next member would start at the end again, and miss what arrived in between. Existing offsets may
            // have the digest of other topics.
            let has_digest = shared.group.topics_digest.is_some();
            shared
                .group
                .commit(if has_digest { &offsets } else { &uncommitted })
                .await?;
        }
        // The member that has the other partitions may be this client's broken connection, which acknowledges messages
        // that never arrive.
        let may_repeat = shared.commits == Commits::AfterAcknowledgement;
        self.start
            .seeks
            .retain(|partition, _| may_repeat && !offsets.contains_key(partition));
        // If the topic is created again, these ends are those of the old one.
        self.start
            .latest
            .retain(|partition, _| !offsets.contains_key(partition));
        let partitions = offsets
            .iter()
            .map(|(partition, offset)| (partition.clone(), self.tracker(partition, *offset)))
            .collect();
        shared.update(|assignment| assignment.replace(partitions, self.start.seeks.clone()));
        self.committed = offsets;
        self.revoked.clear();
        Ok(())
    }

    /// Returns the tracker of a partition that starts at `offset`. If no other member has moved the group meanwhile, it is the
    /// one from before the rebalance, so that records on their way to the client are not delivered again.
    fn tracker(&self, partition: &Partition, offset: i64) -> Tracker {
        let is_unmoved =
            |tracker: &&Tracker| match (self.shared.commits, self.committed.get(partition)) {
                (Commits::AfterAcknowledgement, Some(committed)) => {
                    (*committed..=tracker.borrow().acknowledged()).contains(&offset)
                }
                _ => offset == tracker.borrow().position,
            };
        let tag = self.shared.client.metadata.tag(&partition.topic);
        self.revoked
            .get(partition)
            .filter(is_unmoved)
            .cloned()
            .unwrap_or_else(|| Rc::new(RefCell::new(OffsetTracker::new(offset, tag))))
    }

    /// Commits what is acknowledged and, if it is due, sends a heartbeat. Returns whether the assignment is current.
    async fn maintain(&mut self, is_heartbeat: bool) -> Result<bool, ClientError> {
        let commits = self.shared.commits;
        if is_heartbeat && commits != Commits::Never {
            self.shared.group.heartbeat().await?;
        }
        if commits == Commits::AfterAcknowledgement {
            self.commit_acknowledged().await?;
        }
        Ok(!is_heartbeat || self.topics.partitions(&self.shared.client).await? == self.partitions)
    }

    async fn commit_acknowledged(&mut self) -> Result<(), ClientError> {
        let mut offsets = self
            .shared
            .assignment
            .borrow()
            .offsets(OffsetTracker::acknowledged);
        offsets.retain(|partition, offset| self.committed.get(partition) != Some(offset));
        self.shared.group.commit(&offsets).await?;
        self.committed.extend(offsets);
        Ok(())
    }

    /// Stops the delivery, and saves the positions for the next owner of the partitions.
    async fn revoke(&mut self) {
        let shared = Rc::clone(&self.shared);
        shared.update(|assignment| {
            assignment.is_active = false;
            for (_, tracker) in &assignment.partitions {
                tracker.borrow_mut().give_back_paused();
            }
        });
        let positions = shared
            .assignment
            .borrow()
            .offsets(|tracker| tracker.position);
        let saved = match shared.commits {
            Commits::Never => {
                self.start.seeks.extend(positions.clone());
                Ok(())
            }
            // Takes back the commits for records that were fetched but never delivered.
            Commits::BeforeDelivery => shared.group.commit(&positions).await,
            Commits::AfterAcknowledgement => {
                let settled = async {
                    while shared.assignment.borrow().has_pending() {
                        shared.settled.notified().await;
                    }
                };
                // What is still pending then is delivered again if another member gets its partition.
                let _ = timeout(REVOKE_TIMEOUT, settled).await;
                self.commit_acknowledged().await
            }
        };
        match saved {
            Ok(()) => {}
            Err(error) if shared.commits == Commits::BeforeDelivery => tracing::warn!(
                %error,
                group = shared.group.id.as_str(),
                ?positions,
                "cannot take back a commit; records that were fetched and not delivered are lost"
            ),
            Err(error) => tracing::debug!(%error, "cannot commit before a rebalance"),
        }
        shared.update(|assignment| self.revoked.extend(assignment.partitions.drain(..)));
    }
}
