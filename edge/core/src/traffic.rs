//! Traffic statistics of one plan or endpoint. They are stored with it, so that no lookup is needed
//! per request, and reset when its API is redeployed.
//!
//! Workers count into shards, so that they rarely write to the same cache line.

use std::{
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use http::StatusCode;

/// Shards; further workers share them.
const SHARDS: usize = 8;

/// Status classes `1xx` to `5xx`, other statuses, and no response.
pub const OUTCOMES: [&str; 7] = ["1xx", "2xx", "3xx", "4xx", "5xx", "other", "none"];

const OTHER: usize = 5;
const NO_RESPONSE: usize = 6;

/// Response counts by status class, and total latency. Allocates on first use.
#[derive(Debug, Default)]
pub struct Traffic(OnceLock<Box<[Shard; SHARDS]>>);

/// One cache line.
#[derive(Debug, Default)]
#[repr(align(64))]
struct Shard {
    outcomes: [AtomicU64; OUTCOMES.len()],
    micros: AtomicU64,
}

/// The counts so far.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// Counts in the order of [`OUTCOMES`].
    pub outcomes: [u64; OUTCOMES.len()],
    /// Total duration in microseconds.
    pub micros: u64,
}

impl Traffic {
    /// Counts one response, or the lack of one, in the shard of `worker`.
    pub fn count(&self, worker: usize, status: Option<StatusCode>, duration: Duration) {
        let shards = self.0.get_or_init(Box::default);
        let shard = &shards[worker % SHARDS];
        let outcome = status.map_or(NO_RESPONSE, |status| {
            usize::from(status.as_u16() / 100)
                .wrapping_sub(1)
                .min(OTHER)
        });
        shard.outcomes[outcome].fetch_add(1, Ordering::Relaxed);
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        shard.micros.fetch_add(micros, Ordering::Relaxed);
    }

    /// The sum over all workers; `None` if nothing was counted yet.
    pub fn counts(&self) -> Option<Counts> {
        let mut counts = Counts::default();
        for shard in self.0.get()?.iter() {
            for (sum, outcome) in counts.outcomes.iter_mut().zip(&shard.outcomes) {
                *sum += outcome.load(Ordering::Relaxed);
            }
            let micros = shard.micros.load(Ordering::Relaxed);
            counts.micros = counts.micros.saturating_add(micros);
        }
        Some(counts)
    }
}

impl Counts {
    /// Returns the number of calls that got a response.
    pub fn responded(&self) -> u64 {
        self.outcomes.iter().sum::<u64>() - self.failed()
    }

    /// Returns the number of calls that got no response.
    pub fn failed(&self) -> u64 {
        self.outcomes[NO_RESPONSE]
    }

    /// Adds the counts of `other`.
    pub fn add(&mut self, other: Self) {
        for (sum, outcome) in self.outcomes.iter_mut().zip(other.outcomes) {
            *sum += outcome;
        }
        self.micros = self.micros.saturating_add(other.micros);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outcomes_of_all_workers_are_summed_up() {
        let traffic = Traffic::default();
        assert_eq!(traffic.counts(), None);
        let elapsed = Duration::from_micros(10);
        for (worker, status) in [
            (0, Some(StatusCode::OK)),
            (1, Some(StatusCode::NO_CONTENT)),
            (SHARDS, Some(StatusCode::BAD_GATEWAY)),
            (99, StatusCode::from_u16(999).ok()),
            (0, None),
        ] {
            traffic.count(worker, status, elapsed);
        }
        let expected = Counts {
            outcomes: [0, 2, 0, 0, 1, 1, 1],
            micros: 50,
        };
        assert_eq!(traffic.counts(), Some(expected));
    }
}
