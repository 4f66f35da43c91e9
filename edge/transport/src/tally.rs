//! A counter for the request path.

use std::sync::atomic::{AtomicU64, Ordering};

/// A counter with a single writer.
///
/// Because only its worker adds to it, a plain load and store suffice: no locked instruction.
#[derive(Debug, Default)]
pub struct LocalCounter(AtomicU64);

impl LocalCounter {
    /// Adds `amount`. Only one thread may call this.
    #[inline]
    pub fn add(&self, amount: u64) {
        self.0.store(
            self.0.load(Ordering::Relaxed).wrapping_add(amount),
            Ordering::Relaxed,
        );
    }

    /// Returns the count; any thread may call this.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}
