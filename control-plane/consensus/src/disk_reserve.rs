//! Disk space reserve. Writes are rejected before the disk is full, so that reads and streams keep
//! working, and resume automatically.
//!
//! A leader stops at the reserve and a follower only well into it, so followers keep up as long as
//! the disks fill evenly.

use std::{
    fmt,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use tidegate_storage::FreeBytes;
use tokio::time::{MissedTickBehavior, interval};

use crate::options::Options;

/// Interval between polls of free space.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A follower keeps the reserve divided by this free.
const FOLLOWER_RESERVE_DIVISOR: u64 = 4;

/// Free space of the data directory as of the last poll, and the reserve.
pub(crate) struct DiskReserve {
    node_id: u64,
    data_dir: PathBuf,
    probe: FreeBytes,
    reserve_bytes: u64,
    free_bytes: AtomicU64,
}

impl fmt::Debug for DiskReserve {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("DiskReserve")
            .field("free_bytes", &self.free_bytes)
            .finish_non_exhaustive()
    }
}

/// The disk is nearly full.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the disk of node {node_id} is nearly full: {free_mib} MiB are free in {}, writes need {needed_mib} MiB; free some \
     space, or move leadership with `tidegate cluster transfer-leader`",
    data_dir.display()
)]
pub(crate) struct NearlyFull {
    node_id: u64,
    data_dir: PathBuf,
    free_mib: u64,
    needed_mib: u64,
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

    /// Fails if free space is below the leader's reserve.
    pub(crate) fn check(&self) -> Result<(), NearlyFull> {
        self.check_for(self.reserve_bytes)
    }

    /// Fails if writing `bytes` would cut into the follower's reserve.
    pub(crate) fn check_follower(&self, bytes: u64) -> Result<(), NearlyFull> {
        let reserved = self.reserve_bytes / FOLLOWER_RESERVE_DIVISOR;
        self.check_for(reserved.saturating_add(bytes))
    }

    fn check_for(&self, needed_bytes: u64) -> Result<(), NearlyFull> {
        let free_bytes = self.free_bytes.load(Ordering::Relaxed);
        if free_bytes >= needed_bytes {
            return Ok(());
        }
        Err(NearlyFull {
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
