//! The time unit of a limit's period.

use std::fmt;

use tidegate_policy::Window;

/// A unit in which a period is configured.
pub(crate) trait PeriodUnit: Copy + Default + fmt::Debug + Send + Sync + 'static {
    /// The unit of a period that an expression gives.
    const COMPUTED: Self;

    /// Name as configured, such as `SECONDS`.
    fn name(self) -> &'static str;

    /// The window of `time` units, or `None` if it is longer than can be said.
    fn window(self, time: u64) -> Option<Window>;
}
