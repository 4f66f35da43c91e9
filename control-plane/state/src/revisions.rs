//! Keeps the revisions after a restore or recovery apart from those that were lost.

/// More revisions than a cluster ever writes.
const EPOCH_SPAN: u64 = 1_000_000_000_000;

/// Up to this epoch, revisions stay exact as numbers of JavaScript.
const EPOCH_MAX: u64 = 9000;

/// More revisions than a cluster writes in a second, on average.
const REVISIONS_PER_SECOND: u64 = 100;

/// Returns the least revision at which a backup, or a surviving node, continues in `epoch` at the Unix time `now_ms`.
///
/// Clients may remember revisions that it lacks. So may edges that have followed an earlier restore or recovery, which got the
/// same epoch because this data does not know of it. The time puts the later one ahead.
#[must_use]
pub fn restored_revision(epoch: u64, now_ms: u64) -> u64 {
    let start_of_epoch = epoch.min(EPOCH_MAX).saturating_sub(1) * EPOCH_SPAN;
    start_of_epoch + now_ms.saturating_mul(REVISIONS_PER_SECOND) / 1000
}

/// Returns whether a client's `revision` may belong to changes that a restore or recovery has lost.
#[must_use]
pub fn is_revision_lost(revision: u64, applied: u64) -> bool {
    revision > applied || revision / EPOCH_SPAN < applied / EPOCH_SPAN
}
