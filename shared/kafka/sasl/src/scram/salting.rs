//! Salted passwords. Derivation takes milliseconds, and the result is stable until the user's
//! account changes.

use std::{fmt, num::NonZeroU32};

use aws_lc_rs::pbkdf2;

use super::Hash;

/// Inputs for deriving a salted password.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct SaltParams {
    pub(super) hash: Hash,
    pub(super) password: Box<str>,
    pub(super) salt: Box<[u8]>,
    pub(super) iterations: u32,
}

/// A derived password. It is enough to impersonate the user.
#[derive(Clone)]
pub struct SaltedPassword(Box<[u8]>);

impl SaltParams {
    /// Runs PBKDF2, which takes milliseconds, depending on the server's iteration count.
    #[must_use]
    pub fn derive(&self) -> SaltedPassword {
        self.hash
            .salted(&self.password, &self.salt, self.iterations)
    }
}

impl fmt::Debug for SaltParams {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("SaltParams")
            .field("hash", &self.hash)
            .field("iterations", &self.iterations)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for SaltedPassword {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("SaltedPassword(redacted)")
    }
}

impl SaltedPassword {
    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }
}

impl Hash {
    /// Runs PBKDF2 with `iterations` rounds.
    pub(super) fn salted(self, password: &str, salt: &[u8], iterations: u32) -> SaltedPassword {
        let algorithm = match self {
            Self::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
            Self::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
        };
        let mut salted = vec![0; self.length()];
        let iterations = NonZeroU32::new(iterations).unwrap_or(NonZeroU32::MIN);
        pbkdf2::derive(
            algorithm,
            iterations,
            salt,
            password.as_bytes(),
            &mut salted,
        );
        SaltedPassword(salted.into())
    }
}
