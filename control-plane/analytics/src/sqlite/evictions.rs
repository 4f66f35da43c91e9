//! Remembers up to when data was deleted for lack of space, so that results can say from when they are complete.

use std::{fs, path::Path};

use tidegate_proto::analytics::v1::StoreStatus;

use crate::StoreError;

/// It holds two times in Unix milliseconds: of the counts, and of the logs.
const FILE: &str = "evicted";

/// Returns a status with the stored times.
pub(super) fn read(folder: &Path) -> StoreStatus {
    let text = fs::read_to_string(folder.join(FILE)).unwrap_or_default();
    let mut times = text
        .split_whitespace()
        .map(|time| time.parse().unwrap_or(0));
    StoreStatus {
        rollups_evicted_ms: times.next().unwrap_or(0),
        logs_evicted_ms: times.next().unwrap_or(0),
        ..StoreStatus::default()
    }
}

pub(super) fn write(folder: &Path, status: &StoreStatus) -> Result<(), StoreError> {
    let (path, text) = (
        folder.join(FILE),
        format!("{} {}\n", status.rollups_evicted_ms, status.logs_evicted_ms),
    );
    fs::write(&path, text).map_err(|error| StoreError::in_file(&path, &error))
}
