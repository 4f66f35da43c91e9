//! API key hashing. An edge knows keys only by their hash.

use std::{
    cell::RefCell,
    sync::atomic::{AtomicU64, Ordering},
};

use aws_lc_rs::hmac;
use siphasher::sip128::SipHasher24;

/// HMAC-SHA256 of a key.
pub type KeyHash = [u8; 32];

/// Longest key looked up; the control plane issues and accepts shorter ones.
pub const API_KEY_BYTES_MAX: usize = 256;

/// Hashes keys with the environment's pepper.
///
/// Keys are looked up by hash, so comparison time does not depend on how much of a guessed key is
/// right, and an attacker who cannot compute the HMAC cannot choose which hashes are compared. Each
/// thread caches the hashes of recent keys, but not the keys; see `HashCache`.
pub struct ApiKeyHasher {
    pepper: hmac::Key,
    /// Identifies the hasher, so that no thread returns a hash cached under another pepper.
    id: u64,
}

/// Size of each thread's hash cache; a power of two.
const CACHE_SLOTS: usize = 256;

thread_local! {
    static HASH_CACHE: RefCell<HashCache> = RefCell::new(HashCache::new());
}

/// Cache of recent key hashes. Without SHA instructions, an HMAC costs as much as everything else
/// that a plan does.
///
/// Entries are looked up by tag, a 128-bit SipHash-2-4 under a per-thread secret: without the
/// secret a colliding key cannot be constructed, and no key is kept in memory.
struct HashCache {
    tagger: SipHasher24,
    /// ID of the hasher that the entries belong to.
    hasher: u64,
    slots: Box<[Option<(u128, KeyHash)>]>,
}

impl HashCache {
    fn new() -> Self {
        Self {
            tagger: SipHasher24::new_with_keys(rand::random(), rand::random()),
            hasher: 0,
            slots: vec![None; CACHE_SLOTS].into(),
        }
    }

    fn hash(&mut self, hasher: &ApiKeyHasher, key: &[u8]) -> Option<KeyHash> {
        if self.hasher != hasher.id {
            self.slots.fill(None);
            self.hasher = hasher.id;
        }
        let tag = self.tagger.hash(key).as_u128();
        let slot = usize::try_from(tag % CACHE_SLOTS as u128).ok()?;
        let slot = self.slots.get_mut(slot)?;
        if let Some((cached_tag, hash)) = slot
            && *cached_tag == tag
        {
            return Some(*hash);
        }
        let hash = hmac::sign(&hasher.pepper, key).as_ref().try_into().ok()?;
        *slot = Some((tag, hash));
        Some(hash)
    }
}

impl ApiKeyHasher {
    /// Prepares the keyed state.
    #[must_use]
    pub fn new(pepper: &[u8]) -> Self {
        static NEXT_ID: AtomicU64 = AtomicU64::new(1);
        Self {
            pepper: hmac::Key::new(hmac::HMAC_SHA256, pepper),
            id: NEXT_ID.fetch_add(1, Ordering::Relaxed),
        }
    }

    /// The hash of `key`; `None` for one that is empty or too long to be a key.
    #[must_use]
    pub fn hash(&self, key: &[u8]) -> Option<KeyHash> {
        if key.is_empty() || key.len() > API_KEY_BYTES_MAX {
            return None;
        }
        HASH_CACHE.with_borrow_mut(|recent| recent.hash(self, key))
    }
}

impl std::fmt::Debug for ApiKeyHasher {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ApiKeyHasher(redacted)")
    }
}

/// Reads a hash written as 64 hexadecimal digits.
#[must_use]
pub fn parse_key_hash(text: &str) -> Option<KeyHash> {
    let digits: &[u8; 64] = text.as_bytes().try_into().ok()?;
    let mut hash = [0; 32];
    for (byte, pair) in hash.iter_mut().zip(digits.chunks_exact(2)) {
        *byte = nibble(pair[0])? << 4 | nibble(pair[1])?;
    }
    Some(hash)
}

fn nibble(digit: u8) -> Option<u8> {
    char::from(digit)
        .to_digit(16)
        .and_then(|value| u8::try_from(value).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_is_hmac_sha256() {
        // RFC 4231 §4.3, test case 2.
        let hash = ApiKeyHasher::new(b"Jefe").hash(b"what do ya want for nothing?");
        let expected = "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843";
        assert_eq!(hash, parse_key_hash(expected));
        assert!(hash.is_some());
    }

    #[test]
    fn cached_hash_matches_key_and_pepper() {
        let hashers = [ApiKeyHasher::new(b"one"), ApiKeyHasher::new(b"two")];
        let keys = 0..4 * CACHE_SLOTS;
        let keys: Vec<String> = keys.map(|key| format!("key-{key}")).collect();
        for _ in 0..2 {
            for (hasher, pepper) in hashers.iter().zip(["one", "two"]) {
                let pepper = hmac::Key::new(hmac::HMAC_SHA256, pepper.as_bytes());
                // Twice each, and more keys than there are slots.
                for key in keys.iter().flat_map(|key| [key, key]) {
                    let expected = hmac::sign(&pepper, key.as_bytes());
                    let hash = hasher.hash(key.as_bytes()).unwrap();
                    assert_eq!(hash, expected.as_ref(), "{key}");
                }
            }
        }
    }

    #[test]
    fn empty_or_oversized_key_has_no_hash() {
        let hasher = ApiKeyHasher::new(b"pepper");
        assert_eq!(hasher.hash(b""), None);
        assert_eq!(hasher.hash(&[b'k'; API_KEY_BYTES_MAX + 1]), None);
        assert!(hasher.hash(&[b'k'; API_KEY_BYTES_MAX]).is_some());
    }

    #[test]
    fn rejects_malformed_hash() {
        for text in ["", "00", &"g".repeat(64), &"0".repeat(63), &"0".repeat(65)] {
            assert_eq!(parse_key_hash(text), None, "{text}");
        }
        assert_eq!(parse_key_hash(&"Ff".repeat(32)), Some([255; 32]));
    }
}
