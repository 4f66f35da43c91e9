//! Disk space reserve. Writes are rejected before the disk is full, so that reads and streams keep
//! working, and resume automatically.
//!
//! A leader stops at the reserve and a follower only well into it, so followers keep up as long as
//! the disks fill evenly. Withdrawals of access, and the views that take them to edges, go on almost to the end.

use std::{
    fmt,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use openraft::EntryPayload;
use tidegate_state::{Op, Txn};
use tidegate_storage::FreeBytes;
use tokio::time::{MissedTickBehavior, interval};

use crate::{full_followers::FullFollowers, options::Options, types::Entry};

/// Interval between polls of free space.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A follower keeps the reserve divided by this free.
const FOLLOWER_RESERVE_DIVISOR: u64 = 4;
/// A withdrawal keeps the reserve divided by this free, but at most [`FLOOR_BYTES_MAX`].
const FLOOR_DIVISOR: u64 = 8;
const FLOOR_BYTES_MAX: u64 = 32 << 20;

/// Free space of the data directory as of the last poll, and the reserve.
pub(crate) struct DiskReserve {
    node_id: u64,
    data_dir: PathBuf,
    probe: FreeBytes,
    reserve_bytes: u64,
    free_bytes: AtomicU64,
    pub(crate) followers: FullFollowers,
}

impl fmt::Debug for DiskReserve {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("DiskReserve")
            .field("free_bytes", &self.free_bytes)
            .finish_non_exhaustive()
    }
}

/// A disk is nearly full.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NearlyFull {
    #[error(
        "the disk of node {node_id} is nearly full: {free_mib} MiB are free in {}, writes need {needed_mib} MiB; free some \
         space, or move leadership with `tidegate cluster transfer-leader`",
        data_dir.display()
    )]
    Local {
        node_id: u64,
        data_dir: PathBuf,
        free_mib: u64,
        needed_mib: u64,
    },
    #[error(
        "the disk of node {0} is nearly full, and the nodes with space are no majority; free some space"
    )]
    Follower(u64),
}

impl DiskReserve {
    pub(crate) fn new(
        node_id: u64,
        data_dir: PathBuf,
        reserve_bytes: u64,
        probe: FreeBytes,
    ) -> Self {
        let space = Self {
            node_id,
            data_dir,
            probe,
            reserve_bytes,
            free_bytes: AtomicU64::new(u64::MAX),
            followers: FullFollowers::default(),
        };
        space.refresh();
        space
    }

    /// Creates the reserve from a node's options.
    pub(crate) fn from_options(options: &Options, probe: FreeBytes) -> Arc<Self> {
        let data_dir = options.data_dir.clone();
        let reserve_bytes = options.reserve_bytes;
        Arc::new(Self::new(options.node_id, data_dir, reserve_bytes, probe))
    }

    /// Fails if this node, or a majority, has no room for an ordinary write.
    fn check(&self) -> Result<(), NearlyFull> {
        self.check_for(self.reserve_bytes)?;
        let needed = self.followers.needed();
        needed.map_or(Ok(()), |node| Err(NearlyFull::Follower(node)))
    }

    /// Fails if writing `bytes` would cut into the follower's reserve.
    pub(crate) fn check_follower(&self, bytes: u64) -> Result<(), NearlyFull> {
        let reserved = self.reserve_bytes / FOLLOWER_RESERVE_DIVISOR;
        self.check_for(reserved.saturating_add(bytes))
    }

    /// Fails if a leader has no room for the encoded transaction `txn`.
    pub(crate) fn check_proposal(&self, txn: &[u8]) -> Result<(), NearlyFull> {
        self.check()
            .or_else(|full| self.check_for(self.floor(txn).ok_or(full)?))
    }

    /// Fails if a follower has no room for `entry`. `is_needed` says that the leader has no majority without full followers.
    pub(crate) fn check_entry(&self, entry: &Entry, is_needed: bool) -> Result<(), NearlyFull> {
        self.check_follower(0).or_else(|full| {
            let floor = match &entry.payload {
                EntryPayload::Normal(command) => self
                    .floor(&command.0)
                    .or(is_needed.then(|| self.withdrawal_floor()))
                    .ok_or(full)?,
                // No withdrawal commits without a leader and its first entry.
                EntryPayload::Blank | EntryPayload::Membership(_) => self.withdrawal_floor(),
            };
            self.check_for(floor / FOLLOWER_RESERVE_DIVISOR)
        })
    }

    /// Returns the free space that an encoded transaction needs on a leader, if it may use the reserve.
    fn floor(&self, txn: &[u8]) -> Option<u64> {
        let txn = Txn::decode(txn).ok()?;
        match txn.ops.as_slice() {
            // Lower, so that the last withdrawal that is admitted still reaches the edges.
            [Op::PublishView(_)] => Some(self.withdrawal_floor() / 2),
            _ => txn.uses_reserve.then(|| self.withdrawal_floor()),
        }
    }

    fn withdrawal_floor(&self) -> u64 {
        (self.reserve_bytes / FLOOR_DIVISOR).min(FLOOR_BYTES_MAX)
    }

    fn check_for(&self, needed_bytes: u64) -> Result<(), NearlyFull> {
        let free_bytes = self.free_bytes.load(Ordering::Relaxed);
        if free_bytes >= needed_bytes {
            return Ok(());
        }
        Err(NearlyFull::Local {
            node_id: self.node_id,
            data_dir: self.data_dir.clone(),
            free_mib: free_bytes >> 20,
            needed_mib: needed_bytes >> 20,
        })
    }

    /// Returns the bytes now free beyond the reserve.
    pub(crate) fn headroom(&self) -> u64 {
        self.refresh();
        let free_bytes = self.free_bytes.load(Ordering::Relaxed);
        free_bytes.saturating_sub(self.reserve_bytes)
    }

    /// Polls free space until dropped.
    pub(crate) async fn watch(self: Arc<Self>) {
        let mut ticks = interval(POLL_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut was_full = false;
        loop {
            self.refresh();
            match self.check() {
                Err(full) if !was_full => {
                    tracing::error!(alarm = "DISK_FULL", %full, "writes are rejected");
                    was_full = true;
                }
                Ok(()) if was_full => {
                    tracing::info!("disk space is available again, writes resume");
                    was_full = false;
                }
                Ok(()) | Err(_) => {}
            }
            ticks.tick().await;
        }
    }

    fn refresh(&self) {
        match (self.probe)() {
            Ok(free) => self.free_bytes.store(free, Ordering::Relaxed),
            // Unknown free space is no reason to reject writes.
            Err(error) => tracing::debug!(%error, "free space is unknown"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_writes_below_reserve_with_advice() {
        let probe: FreeBytes = Arc::new(|| Ok(1 << 30));
        let space =
            |reserve| DiskReserve::new(2, std::env::temp_dir(), reserve, Arc::clone(&probe));
        assert_eq!(space(0).check(), Ok(()));
        let rejected = space(u64::MAX).check().unwrap_err().to_string();
        let dir = std::env::temp_dir().display().to_string();
        for part in ["node 2", dir.as_str(), "MiB are free", "free some space"] {
            assert!(rejected.contains(part), "{rejected}");
        }
    }

    #[test]
    fn withdrawals_and_then_views_are_the_last_to_stop() {
        let txns = [
            Txn::default(),
            Txn {
                uses_reserve: true,
                ..Txn::default()
            },
            Txn {
                ops: vec![tidegate_state::op::PublishView::default().into()],
                ..Txn::default()
            },
        ];
        for (free_mib, expected) in [
            (256, [true, true, true]),
            (200, [false, true, true]),
            (31, [false, false, true]),
            (15, [false, false, false]),
        ] {
            let probe: FreeBytes = Arc::new(move || Ok(free_mib << 20));
            let space = DiskReserve::new(1, PathBuf::new(), 256 << 20, probe);
            let admitted = txns
                .each_ref()
                .map(|txn| space.check_proposal(&txn.encode()).is_ok());
            assert_eq!(admitted, expected, "{free_mib}");
        }
    }

    #[test]
    fn follower_has_smaller_reserve() {
        let check = |free: u64, leads, follows, room| {
            let space = DiskReserve::new(1, PathBuf::new(), 100, Arc::new(move || Ok(free)));
            let found = (space.check().is_ok(), space.check_follower(0).is_ok());
            assert_eq!(
                (found, space.headroom()),
                ((leads, follows), room),
                "{free}"
            );
        };
        check(130, true, true, 30);
        check(99, false, true, 0);
        check(24, false, false, 0);
        let space = DiskReserve::new(1, PathBuf::new(), 100, Arc::new(|| Ok(130)));
        assert!(space.check_follower(105).is_ok() && space.check_follower(106).is_err());
    }
}
