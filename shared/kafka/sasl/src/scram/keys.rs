//! The hash functions, keys and nonces of SCRAM.

use std::fmt;

use aws_lc_rs::{constant_time::verify_slices_are_equal, digest, hmac};
use base64::{Engine as _, engine::general_purpose::STANDARD};

use crate::Malformed;

pub(super) const MALFORMED: Malformed = Malformed("SCRAM");

/// Kafka's minimum iteration count, also used for accounts created here (RFC 7677 §4).
pub const ITERATIONS: u32 = 4096;

/// Random bytes in one side's part of the nonce.
pub const NONCE_BYTES: usize = 24;

/// The hash of a mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Hash {
    /// SHA-256.
    Sha256,
    /// SHA-512.
    Sha512,
}

impl Hash {
    /// Length of its output, in bytes.
    #[must_use]
    pub const fn length(self) -> usize {
        match self {
            Self::Sha256 => 32,
            Self::Sha512 => 64,
        }
    }

    pub(super) fn of(self, content: &[u8]) -> digest::Digest {
        let algorithm = match self {
            Self::Sha256 => &digest::SHA256,
            Self::Sha512 => &digest::SHA512,
        };
        digest::digest(algorithm, content)
    }

    pub(super) fn sign(self, key: &[u8], content: &[u8]) -> hmac::Tag {
        let algorithm = match self {
            Self::Sha256 => hmac::HMAC_SHA256,
            Self::Sha512 => hmac::HMAC_SHA512,
        };
        hmac::sign(&hmac::Key::new(algorithm, key), content)
    }
}

/// Server-side keys of a password. They alone allow no login, but together with an observed
/// exchange they allow impersonating the client.
#[derive(Clone, PartialEq, Eq)]
pub struct Keys {
    /// `StoredKey`, which verifies the client's proof.
    pub stored: Box<[u8]>,
    /// `ServerKey`, which signs the server's final message.
    pub server: Box<[u8]>,
}

impl fmt::Debug for Keys {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Keys(redacted)")
    }
}

impl Keys {
    /// Derives the keys of a password.
    #[must_use]
    pub fn derive(hash: Hash, password: &str, salt: &[u8], iterations: u32) -> Self {
        let salted = hash.salted(password, salt, iterations);
        let client = hash.sign(salted.bytes(), b"Client Key");
        Self {
            stored: hash.of(client.as_ref()).as_ref().into(),
            server: hash.sign(salted.bytes(), b"Server Key").as_ref().into(),
        }
    }
}

/// One side's part of the nonce, from random bytes.
pub(super) fn nonce(random: &[u8; NONCE_BYTES]) -> String {
    STANDARD.encode(random)
}

/// XORs two byte strings.
pub(super) fn xor(one: &[u8], other: &[u8]) -> Vec<u8> {
    one.iter()
        .zip(other)
        .map(|(one, other)| one ^ other)
        .collect()
}

pub(super) fn are_equal(one: &[u8], other: &[u8]) -> bool {
    verify_slices_are_equal(one, other).is_ok()
}
