//! Deterministic randomness: a seed gives the same numbers on every machine.

use std::ops::Range;

use parking_lot::Mutex;

/// A SplitMix64 generator. It may be shared; draws follow the simulation's task order.
#[derive(Debug)]
pub struct SimRng(Mutex<u64>);

impl SimRng {
    /// Starts from a seed.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self(Mutex::new(seed))
    }

    /// Derives an independent generator.
    #[must_use]
    pub fn fork(&self) -> Self {
        Self::new(self.next())
    }

    /// The next number.
    pub fn next(&self) -> u64 {
        let mut state = self.0.lock();
        *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number in `range`, or its start if it is empty.
    pub fn range(&self, range: Range<u64>) -> u64 {
        let width = range.end.saturating_sub(range.start).max(1);
        range.start + self.next() % width
    }

    /// Returns an index below `length`.
    pub fn index(&self, length: usize) -> usize {
        usize::try_from(self.range(0..length as u64)).unwrap_or_default()
    }

    /// Returns true with the given probability in permille.
    pub fn permille(&self, permille: u64) -> bool {
        self.range(0..1000) < permille
    }

    /// Picks a random item, or `None` if there are none.
    pub fn pick<'a, T>(&self, items: &'a [T]) -> Option<&'a T> {
        items.get(self.index(items.len()))
    }

    /// Shuffles a slice.
    pub fn shuffle<T>(&self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.index(last + 1));
        }
    }
}
