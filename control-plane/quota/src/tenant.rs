//! What sets the counters of one environment apart from those of others.

use tidegate_quota::{CounterId, Names, TenantId};
use tidegate_state::EnvironmentRecord;

/// The part of a counter's name that says its shard: the same for an edge and its owner.
const SHARD_BITS: u128 = 0xfff << 116;

/// Digits that stand for a counter.
const ID_DIGITS: usize = 32;

/// An environment as a user of counters.
///
/// Operators see names of counters, and edges are believed what they say. The books therefore know each counter under its name
/// masked by a secret of the environment: edges of another one meet it under no name that they can say.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tenant {
    pub(crate) id: TenantId,
    mask: u128,
    names: Names,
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
            names: Names::new(&environment.api_key_pepper),
        }
    }

    /// The counter that an operator means, as the books know it: by its key, or by the id that a list showed.
    pub(crate) fn find(&self, text: &str) -> CounterId {
        let id = (text.len() == ID_DIGITS)
            .then(|| u128::from_str_radix(text, 16).ok())
            .flatten();
        id.map_or_else(|| self.mask(self.names.of(text)), CounterId)
    }

    /// From the name that edges use to that of the books, and back.
    pub(crate) fn mask(&self, counter: CounterId) -> CounterId {
        CounterId(counter.0 ^ self.mask)
    }
}

#[cfg(test)]
mod tests {
    use tidegate_quota::shard::Shard;

    use super::*;

    #[test]
    fn environments_have_counters_of_their_own_in_the_same_shards() {
        let tenant = |pepper: u8| {
            Tenant::of(&EnvironmentRecord {
                id: "e".to_owned(),
                api_key_pepper: vec![pepper; 32].into(),
            })
        };
        let (one, other) = (tenant(1), tenant(2));
        assert_ne!(one.id, other.id);
        for key in ["a", "b", "c"] {
            let counter = one.names.of(key);
            assert_ne!(one.find(key), other.find(key));
            assert_ne!(one.mask(counter), other.mask(counter));
            assert_eq!(Shard::of(one.mask(counter)), Shard::of(counter));
            assert_eq!(one.mask(one.mask(counter)), counter);
        }
    }
}
