//! openraft's own tests of a log and a state machine, run on ours.

use std::sync::Arc;

use openraft::{
    StorageError,
    testing::log::{StoreBuilder, Suite},
    type_config::TypeConfigExt as _,
};
use tempfile::TempDir;
use tidegate_storage::{LogLimits, Storage};
use tokio::sync::{broadcast, mpsc, watch};

use crate::{disk_reserve::DiskReserve, log::Log, state_machine::StateMachine, types::TypeConfig};

struct Builder;

impl StoreBuilder<TypeConfig, Log, StateMachine, TempDir> for Builder {
    async fn build(&self) -> Result<(TempDir, Log, StateMachine), StorageError<TypeConfig>> {
        let directory = TempDir::new().unwrap();
        // A queue of one makes every write wait for the one before.
        let limits = LogLimits {
            queue_len_max: 1,
            ..LogLimits::default()
        };
        let storage = Storage::open(directory.path(), limits).unwrap();
        let (events, _) = broadcast::channel(16);
        let (applied, _) = watch::channel(0);
        let (checks, _) = mpsc::channel(1);
        let reserve = DiskReserve::new(1, directory.path().to_owned(), 0, storage.free_bytes);
        let machine = StateMachine::new(
            storage.state,
            storage.snapshots,
            Arc::new(reserve),
            events,
            applied,
            checks,
        );
        Ok((directory, Log::new(storage.log, limits), machine))
    }
}

#[test]
fn openraft_accepts_our_storage() {
    TypeConfig::run(async { Suite::test_all(Builder).await }).unwrap();
}
