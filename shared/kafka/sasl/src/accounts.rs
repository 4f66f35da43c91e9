//! API keys as accounts: which user and password a key stands for, and what servers need to check them by SCRAM.
//!
//! A key is a password, its user is the MD5 of the key in hexadecimal; a key of the form `user:password` is what it says.
//! Keys themselves are not kept. What SCRAM needs is derived when a key is made, sealed under a secret of the environment and
//! opened where clients log in. The salt follows from the user's name, so that unknown users have one like all others.

use std::fmt;

use aws_lc_rs::hmac;
use base64::{Engine as _, engine::general_purpose::STANDARD_NO_PAD};
use md5::{Digest as _, Md5};
use tidegate_sealing::{OpenError, Place, SealError, SealingKey};

use crate::scram::{self, Hash, ITERATIONS, Keys};

/// Stands where a sealed value names its API: no API has such an id.
const SEALED_FOR: &str = "\u{1}scram";

/// The user and password that an API key stands for.
#[must_use]
pub fn user_and_password(key: &str) -> (String, &str) {
    match key.split_once(':') {
        Some((user, password)) if !user.is_empty() && !password.is_empty() => {
            (user.to_owned(), password)
        }
        _ => (user_of(key), key),
    }
}

/// The keys that a user with a password may mean, the likelier first.
#[must_use]
pub fn keys(user: &str, password: &str) -> [Option<String>; 2] {
    let is_hash = user.eq_ignore_ascii_case(&user_of(password));
    [
        is_hash.then(|| password.to_owned()),
        Some(format!("{user}:{password}")),
    ]
}

fn user_of(key: &str) -> String {
    let digest = Md5::digest(key.as_bytes());
    digest.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// What a server keeps of one key.
#[derive(Clone, PartialEq, Eq)]
pub struct KeyAccount {
    /// The user's name.
    pub user: String,
    sha256: Keys,
    sha512: Keys,
}

impl fmt::Debug for KeyAccount {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("KeyAccount(redacted)")
    }
}

/// Makes, seals and opens accounts of one environment.
pub struct Accounts {
    salts: hmac::Key,
    sealing: SealingKey,
}

impl fmt::Debug for Accounts {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Accounts(redacted)")
    }
}

impl Accounts {
    /// Prepares the secret under which the environment's API keys are hashed.
    #[must_use]
    #[expect(clippy::expect_used, reason = "HMAC-SHA256 has the length of a key")]
    pub fn new(pepper: &[u8]) -> Self {
        let secret = hmac::Key::new(hmac::HMAC_SHA256, pepper);
        let derived = |purpose: &[u8]| hmac::sign(&secret, purpose);
        let sealing = SealingKey::new(derived(b"tidegate SCRAM keys of API keys").as_ref());
        Self {
            salts: hmac::Key::new(hmac::HMAC_SHA256, derived(b"tidegate SCRAM salts").as_ref()),
            sealing: sealing.expect("a key of 32 bytes"),
        }
    }

    /// Derives and seals what SCRAM needs of `key`, whose hash names it. Takes milliseconds.
    ///
    /// # Errors
    /// See [`SealingKey::seal`].
    pub fn seal(&self, key: &str, hash: &str) -> Result<String, SealError> {
        let (user, password) = user_and_password(key);
        let keys = |hash| Keys::derive(hash, password, &self.salt(hash, &user), ITERATIONS);
        let (sha256, sha512) = (keys(Hash::Sha256), keys(Hash::Sha512));
        let parts = [
            &sha256.stored,
            &sha256.server,
            &sha512.stored,
            &sha512.server,
        ];
        let parts = parts.map(|part| &**part).concat();
        let text = format!("{} {user}", STANDARD_NO_PAD.encode(parts));
        self.sealing.seal(place(hash), &text)
    }

    /// Opens what [`Self::seal`] gave for the key of this hash.
    ///
    /// # Errors
    /// It is nothing that was sealed for it in this environment.
    pub fn open(&self, sealed: &str, hash: &str) -> Result<KeyAccount, OpenError> {
        let text = self.sealing.open(place(hash), sealed)?;
        read(&text).ok_or(OpenError::Foreign)
    }

    /// What is known of a user when SCRAM begins: the same for one without an account.
    #[must_use]
    pub fn account(&self, hash: Hash, user: &str, known: Option<&KeyAccount>) -> scram::Account {
        let keys = known.map(|known| match hash {
            Hash::Sha256 => &known.sha256,
            Hash::Sha512 => &known.sha512,
        });
        scram::Account {
            salt: self.salt(hash, user),
            iterations: ITERATIONS,
            keys: keys.cloned(),
        }
    }

    fn salt(&self, hash: Hash, user: &str) -> Vec<u8> {
        let length = [u8::try_from(hash.length()).unwrap_or(u8::MAX)];
        let salt = hmac::sign(&self.salts, &[&length, user.as_bytes()].concat());
        salt.as_ref().to_vec()
    }
}

fn place(hash: &str) -> Place<'_> {
    Place {
        api: SEALED_FOR,
        property: hash,
    }
}

fn read(text: &str) -> Option<KeyAccount> {
    let (keys, user) = text.split_once(' ')?;
    let keys = STANDARD_NO_PAD.decode(keys).ok()?;
    let (sha256, sha512) = keys.split_at_checked(2 * Hash::Sha256.length())?;
    let pair = |hash: Hash, keys: &[u8]| {
        let (stored, server) = keys.split_at_checked(hash.length())?;
        (server.len() == hash.length()).then(|| Keys {
            stored: stored.into(),
            server: server.into(),
        })
    };
    Some(KeyAccount {
        user: user.to_owned(),
        sha256: pair(Hash::Sha256, sha256)?,
        sha512: pair(Hash::Sha512, sha512)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_stands_for_a_user_and_a_password() {
        let abc = "900150983cd24fb0d6963f7d28e17f72";
        assert_eq!(user_and_password("abc"), (abc.to_owned(), "abc"));
        assert_eq!(
            user_and_password("alice:se:cret"),
            ("alice".to_owned(), "se:cret")
        );
        assert_eq!(user_and_password(":secret").1, ":secret");
        assert_eq!(keys(abc, "abc")[0].as_deref(), Some("abc"));
        assert_eq!(
            keys("alice", "secret"),
            [None, Some("alice:secret".to_owned())]
        );
    }

    #[test]
    fn an_account_opens_in_its_environment_for_its_key_only() {
        let accounts = Accounts::new(b"pepper");
        let sealed = accounts.seal("alice:secret", "hash").unwrap();
        let opened = accounts.open(&sealed, "hash").unwrap();
        assert_eq!(opened.user, "alice");
        assert!(accounts.open(&sealed, "other").is_err());
        assert!(Accounts::new(b"other").open(&sealed, "hash").is_err());
        let salt = accounts.account(Hash::Sha512, "alice", Some(&opened)).salt;
        let expected = Keys::derive(Hash::Sha512, "secret", &salt, ITERATIONS);
        assert_eq!(opened.sha512, expected);
    }

    #[test]
    fn an_unknown_user_has_a_salt_like_all_others() {
        let accounts = Accounts::new(b"pepper");
        let salt = |user| accounts.account(Hash::Sha256, user, None).salt;
        assert_eq!(salt("bob"), salt("bob"));
        assert_ne!(salt("bob"), salt("alice"));
        assert_ne!(
            salt("bob"),
            accounts.account(Hash::Sha512, "bob", None).salt
        );
    }
}
