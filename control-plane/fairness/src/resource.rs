//! The resources that callers share, and how much work each has shed.

use std::sync::atomic::{AtomicU64, Ordering};

use strum::{EnumCount, IntoStaticStr, VariantArray};

static SHED: [AtomicU64; SharedResource::COUNT] =
    [const { AtomicU64::new(0) }; SharedResource::COUNT];

/// A resource of a node. Its name in snake case is the label of the metric.
#[derive(Clone, Copy, Debug, EnumCount, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum SharedResource {
    Connections,
    Calls,
    AnonymousCalls,
    Withdrawals,
    Threads,
    Watches,
    AnalyticsQueries,
    PasswordHashes,
    Scores,
    Imports,
    PortalReads,
    MailConnections,
    Scrapes,
}

impl SharedResource {
    /// Returns the name of each resource, with the number of calls that this process has shed for it.
    pub fn shed_counts() -> impl Iterator<Item = (&'static str, u64)> {
        let counts = SHED.iter().map(|count| count.load(Ordering::Relaxed));
        Self::VARIANTS.iter().map(Into::into).zip(counts)
    }

    pub(crate) fn count_shed(self) {
        SHED[self as usize].fetch_add(1, Ordering::Relaxed);
    }
}
