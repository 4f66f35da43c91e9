//! Isolates the counters of one environment from those of others.

use tidegate_quota::{CounterHasher, CounterId, TenantId};
use tidegate_state::EnvironmentRecord;

/// Bits of a counter ID that select its shard. They are not masked, so an edge and its owner agree
/// on them.
const SHARD_BITS: u128 = 0xfff << 116;

/// Length of a counter ID in hexadecimal digits.
const ID_DIGITS: usize = 32;

/// An environment as a tenant of counters.
///
/// Operators can see counter IDs, and edge reports are trusted. So owners store each counter under
/// its ID masked with a secret of the environment, and edges of another environment cannot address
/// it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tenant {
    pub(crate) id: TenantId,
    mask: u128,
    names: CounterHasher,
}

impl Tenant {
    pub(crate) fn of(environment: &EnvironmentRecord) -> Self {
        let secret = blake3::derive_key(
            "tidegate 2026-12-17 names of quota counters",
            &environment.api_key_pepper,
        );
        let [mask @ .., _, _, _, _, _, _, _, _, _, _, _, _, _, _, _, _] = secret;
        let [.., id0, id1, id2, id3, id4, id5, id6, id7] = secret;
        Self {
            id: TenantId(u64::from_be_bytes([id0, id1, id2, id3, id4, id5, id6, id7])),
            mask: u128::from_be_bytes(mask) & !SHARD_BITS,
            names: CounterHasher::new(&environment.api_key_pepper),
        }
    }

    /// Resolves a key, or an ID from a listing, to the masked counter ID.
    pub(crate) fn find(&self, text: &str) -> CounterId {
        let id = (text.len() == ID_DIGITS)
            .then(|| u128::from_str_radix(text, 16).ok())
            .flatten();
        id.map_or_else(|| self.mask(self.names.counter_id(text)), CounterId)
    }

    /// Converts between the ID that edges use and the masked one, in either direction.
    pub(crate) fn mask(&self, counter: CounterId) -> CounterId {
        CounterId(counter.0 ^ self.mask)
    }
}

#[cfg(test)]
mod tests {
    use tidegate_quota::shard::Shard;

    use super::*;

    #[test]
    fn environments_are_isolated_but_share_shards() {
        let tenant = |pepper: u8| {
            Tenant::of(&EnvironmentRecord {
                id: "e".into(),
                api_key_pepper: vec![pepper; 32].into(),
            })
        };
        let (one, other) = (tenant(1), tenant(2));
        assert_ne!(one.id, other.id);
        for key in ["a", "b", "c"] {
            let counter = one.names.counter_id(key);
            assert_ne!(one.find(key), other.find(key));
            assert_ne!(one.mask(counter), other.mask(counter));
            assert_eq!(Shard::of(one.mask(counter)), Shard::of(counter));
            assert_eq!(one.mask(one.mask(counter)), counter);
        }
    }
}
