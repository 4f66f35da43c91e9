//! The names of counters and of those who share or hold them.

use std::fmt;

use siphasher::sip128::SipHasher13;

/// Names one counter everywhere: the 128-bit hash of its key.
///
/// Keys are of any length and may hold what clients sent; what travels and is kept has 16 bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CounterId(pub u128);

impl fmt::Debug for CounterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl fmt::Display for CounterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// Names counters under a secret that all edges of an environment and the owners of its counters have.
///
/// Which shard and which place in memory a counter gets follows from its name. Clients often choose a part of the key:
/// without the secret, none can find keys that crowd out the counter of another.
#[derive(Clone, Copy, Default)]
pub struct Names {
    keys: (u64, u64),
}

impl Names {
    /// Begins with a secret of any length. The same names on every machine and in every version.
    #[must_use]
    pub fn new(secret: &[u8]) -> Self {
        Self {
            keys: SipHasher13::new().hash(secret).as_u64(),
        }
    }

    /// Names the counter of a key.
    #[must_use]
    pub fn of(&self, key: &str) -> CounterId {
        let hasher = SipHasher13::new_with_keys(self.keys.0, self.keys.1);
        CounterId(hasher.hash(key.as_bytes()).as_u128())
    }
}

impl fmt::Debug for Names {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Names").finish_non_exhaustive()
    }
}

/// Names one life of an edge: a process that starts again comes with another one, because it no longer knows
/// which tokens it had.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EdgeId(pub u64);

/// Names those who share a bound on the number of counters, such as an environment: a flood of keys at one of
/// them leaves the others alone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TenantId(pub u64);

/// Names a part of a tenant, such as an API, that may use only a part of the tenant's room.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupId(pub u64);
