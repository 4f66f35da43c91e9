//! Time and size limits of the edge's counters.

/// How long a request should wait for an owner at most, in milliseconds.
pub const WAIT_MS_MAX: u64 = 250;

/// How long whoever has a debt should pause while no owner decides and the limit shall hold, in milliseconds.
pub const ALONE_PAUSE_MS: u64 = 1000;

/// Most windows that a debt fills. What is more is forgiven: else everybody would pause for hours after many had used too much
/// for a while.
pub const DEBT_WINDOWS_MAX: u64 = 10;

/// Most counters of an edge at a time. It keeps those that were used in the last seconds, and as long as there is plenty of
/// room those whose limit is reached.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Of all tenants together.
    pub counters_max: usize,
    /// Of one tenant.
    pub tenant_counters_max: usize,
}

impl Bounds {
    /// Room for so many counters, half of them for one tenant.
    #[must_use]
    pub const fn of(counters_max: usize) -> Self {
        Self {
            counters_max,
            tenant_counters_max: counters_max.div_ceil(2),
        }
    }
}

impl Default for Bounds {
    /// A quarter of a million in use at a time: about 170 MB if all are, and 40 MB from a few hundred on.
    fn default() -> Self {
        Self::of(1 << 18)
    }
}
