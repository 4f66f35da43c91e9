//! API key hashing. An edge knows keys only by their hash.

use aws_lc_rs::hmac;

/// HMAC-SHA256 of a key.
pub type KeyHash = [u8; 32];

/// Longest key looked up; the control plane issues and accepts shorter ones.
pub const API_KEY_BYTES_MAX: usize = 256;

/// Hashes keys with the environment's pepper.
///
/// Keys are looked up by hash, so comparison time does not depend on how much of a guessed key is
/// right, and an attacker who cannot compute the HMAC cannot choose which hashes are compared.
pub struct ApiKeyHasher {
    pepper: hmac::Key,
    /// The peppers of rotations, oldest first.
    later: Vec<hmac::Key>,
}

impl ApiKeyHasher {
    /// Prepares the keyed state.
    #[must_use]
    pub fn new(pepper: &[u8]) -> Self {
        Self {
            pepper: hmac::Key::new(hmac::HMAC_SHA256, pepper),
            later: Vec::new(),
        }
    }

    /// Adds the peppers of rotations.
    #[must_use]
    pub fn with_later(mut self, peppers: &[Vec<u8>]) -> Self {
        self.later.extend(
            peppers
                .iter()
                .map(|pepper| hmac::Key::new(hmac::HMAC_SHA256, pepper)),
        );
        self
    }

    /// The hash of `key` under the first pepper; `None` for one that is empty or too long to be a key.
    #[must_use]
    pub fn hash(&self, key: &[u8]) -> Option<KeyHash> {
        hash_with(&self.pepper, key)
    }

    /// Like [`Self::hash`], unless the key is known under a later pepper.
    pub fn find(&self, key: &[u8], is_known: impl Fn(&KeyHash) -> bool) -> Option<KeyHash> {
        let mut later = self
            .later
            .iter()
            .rev()
            .filter_map(|pepper| hash_with(pepper, key));
        later.find(is_known).or_else(|| self.hash(key))
    }
}

fn hash_with(pepper: &hmac::Key, key: &[u8]) -> Option<KeyHash> {
    if key.is_empty() || key.len() > API_KEY_BYTES_MAX {
        return None;
    }
    hmac::sign(pepper, key).as_ref().try_into().ok()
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
    for (byte, pair) in hash.iter_mut().zip(digits.as_chunks::<2>().0) {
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
    fn a_key_of_any_generation_is_found() {
        let hasher = ApiKeyHasher::new(b"0").with_later(&[b"1".to_vec(), b"2".to_vec()]);
        for pepper in [b"0", b"1", b"2"] {
            let stored = ApiKeyHasher::new(pepper).hash(b"key");
            assert_eq!(hasher.find(b"key", |hash| Some(*hash) == stored), stored);
        }
    }

    #[test]
    fn the_hash_is_hmac_sha256() {
        // RFC 4231 §4.3, test case 2.
        let hash = ApiKeyHasher::new(b"Jefe").hash(b"what do ya want for nothing?");
        let expected = "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843";
        assert_eq!(hash, parse_key_hash(expected));
        assert!(hash.is_some());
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
