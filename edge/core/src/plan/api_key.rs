//! API keys are known to an edge only by their hash.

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
/// Keys are found by their hash in a map: comparing takes the same time whatever part of a guessed
/// key is right, and whoever cannot compute the HMAC cannot steer which hashes are compared.
/// Each thread remembers the hashes of keys that came lately, but not the keys; see `Recent`.
pub struct ApiKeyHasher {
    pepper: hmac::Key,
    /// Tells hashers apart, so that no thread gives a hash under another pepper.
    number: u64,
}

/// Keys whose hashes a thread remembers; a power of two.
const RECENT_KEYS: usize = 256;

thread_local! {
    static RECENT: RefCell<Recent> = RefCell::new(Recent::new());
}

/// Hashes of keys that came lately. Without SHA instructions an HMAC costs a request as much as everything else its
/// plan does.
///
/// A key is found by its tag, a SipHash-2-4 of 128 bits under a secret of the thread: nobody without the secret can make
/// another key with the same tag, and no key is kept in memory.
struct Recent {
    tagger: SipHasher24,
    /// Whose hashes they are.
    hasher: u64,
    places: Box<[Option<(u128, KeyHash)>]>,
}

impl Recent {
    fn new() -> Self {
        Self {
            tagger: SipHasher24::new_with_keys(rand::random(), rand::random()),
            hasher: 0,
            places: vec![None; RECENT_KEYS].into(),
        }
    }

    fn hash(&mut self, hasher: &ApiKeyHasher, key: &[u8]) -> Option<KeyHash> {
        if self.hasher != hasher.number {
            self.places.fill(None);
            self.hasher = hasher.number;
        }
        let tag = self.tagger.hash(key).as_u128();
        let place = usize::try_from(tag % RECENT_KEYS as u128).ok()?;
        let place = self.places.get_mut(place)?;
        if let Some((known, hash)) = place
            && *known == tag
        {
            return Some(*hash);
        }
        let hash = hmac::sign(&hasher.pepper, key).as_ref().try_into().ok()?;
        *place = Some((tag, hash));
        Some(hash)
    }
}

impl ApiKeyHasher {
    /// Prepares the keyed state.
    #[must_use]
    pub fn new(pepper: &[u8]) -> Self {
        static NUMBERS: AtomicU64 = AtomicU64::new(1);
        Self {
            pepper: hmac::Key::new(hmac::HMAC_SHA256, pepper),
            number: NUMBERS.fetch_add(1, Ordering::Relaxed),
        }
    }

    /// The hash of `key`; `None` for one that is empty or too long to be a key.
    #[must_use]
    pub fn hash(&self, key: &[u8]) -> Option<KeyHash> {
        if key.is_empty() || key.len() > API_KEY_BYTES_MAX {
            return None;
        }
        RECENT.with_borrow_mut(|recent| recent.hash(self, key))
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
    fn a_remembered_hash_is_the_one_of_its_key_and_pepper() {
        let hashers = [ApiKeyHasher::new(b"one"), ApiKeyHasher::new(b"two")];
        let keys = 0..4 * RECENT_KEYS;
        let keys: Vec<String> = keys.map(|key| format!("key-{key}")).collect();
        for _ in 0..2 {
            for (hasher, pepper) in hashers.iter().zip(["one", "two"]) {
                let pepper = hmac::Key::new(hmac::HMAC_SHA256, pepper.as_bytes());
                // Twice each, and more keys than there are places.
                for key in keys.iter().flat_map(|key| [key, key]) {
                    let expected = hmac::sign(&pepper, key.as_bytes());
                    let hash = hasher.hash(key.as_bytes()).unwrap();
                    assert_eq!(hash, expected.as_ref(), "{key}");
                }
            }
        }
    }

    #[test]
    fn what_cannot_be_a_key_has_no_hash() {
        let hasher = ApiKeyHasher::new(b"pepper");
        assert_eq!(hasher.hash(b""), None);
        assert_eq!(hasher.hash(&[b'k'; API_KEY_BYTES_MAX + 1]), None);
        assert!(hasher.hash(&[b'k'; API_KEY_BYTES_MAX]).is_some());
    }

    #[test]
    fn a_malformed_hash_is_refused() {
        for text in ["", "00", &"g".repeat(64), &"0".repeat(63), &"0".repeat(65)] {
            assert_eq!(parse_key_hash(text), None, "{text}");
        }
        assert_eq!(parse_key_hash(&"Ff".repeat(32)), Some([255; 32]));
    }
}
