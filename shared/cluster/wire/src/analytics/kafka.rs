//! Arithmetic on [`KafkaCounts`]. Sums saturate, because their terms come from other processes.

use tidegate_proto::analytics::v1::{KafkaCounts, KafkaRequestCounts};

/// The number of sums.
pub(super) const SUMS: usize = 15;

/// The kinds of requests. They are judged apart, because polling consumers would hide the errors of producers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KafkaRequest {
    /// Writes records.
    Produce,
    /// Reads records.
    Fetch,
}

impl KafkaRequest {
    /// Both kinds.
    pub const ALL: [Self; 2] = [Self::Produce, Self::Fetch];

    /// Returns the counts of this kind.
    #[must_use]
    pub fn of(self, counts: Option<KafkaCounts>) -> KafkaRequestCounts {
        let own = counts.and_then(|counts| match self {
            Self::Produce => counts.produce,
            Self::Fetch => counts.fetch,
        });
        own.unwrap_or_default()
    }

    /// Returns its name in sentences.
    #[must_use]
    pub fn plural(self) -> &'static str {
        match self {
            Self::Produce => "produce requests",
            Self::Fetch => "fetch requests",
        }
    }
}

/// Adds `other` to `total`.
pub fn add(total: &mut KafkaCounts, other: KafkaCounts) {
    add_sums(total, &sums(other));
}

pub(super) fn sums(mut counts: KafkaCounts) -> [u64; SUMS] {
    fields(&mut counts).map(|field| *field)
}

pub(super) fn add_sums(total: &mut KafkaCounts, values: &[u64]) {
    for (field, value) in fields(total).into_iter().zip(values) {
        *field = field.saturating_add(*value);
    }
}

fn fields(counts: &mut KafkaCounts) -> [&mut u64; SUMS] {
    let produce = counts.produce.get_or_insert_default();
    let fetch = counts.fetch.get_or_insert_default();
    let records = counts.records.get_or_insert_default();
    [
        &mut produce.requests,
        &mut produce.errors,
        &mut produce.rejected,
        &mut produce.client_errors,
        &mut produce.abandoned,
        &mut fetch.requests,
        &mut fetch.errors,
        &mut fetch.rejected,
        &mut fetch.client_errors,
        &mut fetch.abandoned,
        &mut records.passed,
        &mut records.changed,
        &mut records.filtered,
        &mut records.rejected,
        &mut records.unreadable,
    ]
}
