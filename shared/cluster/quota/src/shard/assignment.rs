//! Maps counters to shards, and shards to nodes.

use crate::CounterId;

/// Number of shards: many more than nodes, for an even spread, and few enough to list.
pub const SHARDS: u16 = 4096;

/// A partition of the counters, with one owner at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Shard(pub(super) u16);

impl Shard {
    /// Returns the shard of a counter.
    #[must_use]
    pub fn of(counter: CounterId) -> Self {
        let [first, second, ..] = counter.0.to_be_bytes();
        Self(u16::from_be_bytes([first, second]) / (u16::MAX / SHARDS + 1))
    }

    /// Lists all shards.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..SHARDS).map(Self)
    }

    /// Returns the number, below [`SHARDS`].
    #[must_use]
    pub fn index(self) -> usize {
        usize::from(self.0)
    }

    /// Returns which of `nodes`, in any order, owns the shard; `None` if there are none.
    #[must_use]
    pub fn owner(self, nodes: &[u64]) -> Option<u64> {
        let mut nodes = nodes.iter().copied();
        let first = nodes.next()?;
        Some(nodes.fold(first, |best, node| {
            if (self.score(node), node) > (self.score(best), best) {
                node
            } else {
                best
            }
        }))
    }

    /// Returns a node's score for this shard. It must be the same in all versions.
    fn score(self, node: u64) -> u64 {
        mix(mix(node) ^ u64::from(self.0))
    }
}

/// The finalizer of SplitMix64: each bit of the input changes each bit of the output in half of all cases.
fn mix(number: u64) -> u64 {
    let number = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}
