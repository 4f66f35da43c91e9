//! Bytes that count against a budget for as long as they exist.

use bytes::Bytes;

use super::{
    resource::Resource,
    shares::{ApiShares, Permit},
};

/// A body up to this size is not counted. The limits of connections and streams bound the number of such bodies.
pub const UNCOUNTED_BYTES_MAX: usize = 8 * 1024;

/// A cache whose entries count as [`Resource::CacheMemory`].
pub trait Evict: Send + Sync {
    /// Removes one in `divisor` of its entries, rounded up, preferring those that were used least recently.
    fn evict(&self, divisor: usize);

    /// Removes the entries that have expired, if its entries do expire.
    fn remove_expired(&self, _now_ms: u64) {}
}

struct Counted<T> {
    content: T,
    _permit: Permit,
}

impl<T: AsRef<[u8]>> AsRef<[u8]> for Counted<T> {
    fn as_ref(&self) -> &[u8] {
        self.content.as_ref()
    }
}

impl Permit {
    /// Returns `content` as bytes that keep the permit until their last clone or slice is dropped.
    pub fn attach(self, content: impl AsRef<[u8]> + Send + 'static) -> Bytes {
        Bytes::from_owner(Counted {
            content,
            _permit: self,
        })
    }
}

impl ApiShares {
    /// Charges the memory of a body that a step has produced. Bytes that are small, shared or already counted are left alone.
    #[inline]
    pub fn charge_bytes(&self, bytes: &mut Bytes) {
        // Bytes with an attached permit are never unique.
        if bytes.len() > UNCOUNTED_BYTES_MAX && bytes.is_unique() {
            *bytes = self
                .charge(Resource::Memory, bytes.len())
                .attach(std::mem::take(bytes));
        }
    }
}
