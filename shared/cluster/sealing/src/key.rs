//! Seals and opens values with one key.

use aws_lc_rs::aead::{AES_256_GCM_SIV, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

use crate::error::{OpenError, SealError};

/// Length of a key, in bytes.
pub const KEY_BYTES: usize = 32;

const PREFIX: &str = "tidegate:v1:";
/// Hexadecimal digits of a key id: enough to tell the few keys of one installation apart.
const KEY_ID_DIGITS: usize = 8;

/// The place a value is sealed for.
#[derive(Debug, Clone, Copy)]
pub struct Place<'a> {
    /// Id of the API.
    pub api: &'a str,
    /// Key of the property.
    pub property: &'a str,
}

/// A key of an environment.
pub struct SealingKey {
    key: LessSafeKey,
    id: String,
}

impl std::fmt::Debug for SealingKey {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("SealingKey")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}

impl SealingKey {
    /// Prepares a key of [`KEY_BYTES`] random bytes; `None` for any other length.
    #[must_use]
    pub fn new(secret: &[u8]) -> Option<Self> {
        let key = UnboundKey::new(&AES_256_GCM_SIV, secret).ok()?;
        let digest = blake3::derive_key("tidegate 2026 id of a sealing key", secret);
        let mut id = blake3::Hash::from_bytes(digest).to_hex().to_string();
        id.truncate(KEY_ID_DIGITS);
        Some(Self {
            key: LessSafeKey::new(key),
            id,
        })
    }

    /// Seals `value` for one place. The same value at the same place gives the same text.
    ///
    /// # Errors
    /// When the cipher fails, which it does for values of many gigabytes only.
    pub fn seal(&self, place: Place<'_>, value: &str) -> Result<String, SealError> {
        let context = place.context();
        let mut text = value.as_bytes().to_vec();
        self.key
            .seal_in_place_append_tag(nonce(&context), Aad::from(&context), &mut text)
            .map_err(|_unspecified| SealError)?;
        Ok(format!(
            "{PREFIX}{}:{}",
            self.id,
            URL_SAFE_NO_PAD.encode(text)
        ))
    }

    /// Opens what [`Self::seal`] gave for the same place.
    ///
    /// # Errors
    /// Says why the value is none that this key opens here.
    pub fn open(&self, place: Place<'_>, sealed: &str) -> Result<String, OpenError> {
        let (id, text) = parts(sealed).ok_or(OpenError::Foreign)?;
        if id != self.id {
            return Err(OpenError::OtherKey);
        }
        let context = place.context();
        let mut text = URL_SAFE_NO_PAD
            .decode(text)
            .map_err(|_malformed| OpenError::OtherPlace)?;
        let clear = self
            .key
            .open_in_place(nonce(&context), Aad::from(&context), &mut text)
            .map_err(|_unspecified| OpenError::OtherPlace)?;
        String::from_utf8(clear.to_vec()).map_err(|_not_text| OpenError::OtherPlace)
    }
}

impl Place<'_> {
    /// Both names with the length of the first, so that no two places read the same.
    fn context(self) -> Vec<u8> {
        let length = self.api.len().to_be_bytes();
        [&length, self.api.as_bytes(), self.property.as_bytes()].concat()
    }
}

/// True if `text` has the form of a sealed value, whoever sealed it.
#[must_use]
pub fn is_sealed(text: &str) -> bool {
    parts(text).is_some()
}

fn parts(sealed: &str) -> Option<(&str, &str)> {
    let (id, text) = sealed.strip_prefix(PREFIX)?.split_once(':')?;
    (id.len() == KEY_ID_DIGITS && !text.is_empty()).then_some((id, text))
}

/// One nonce per place. The cipher stands that (RFC 8452 §9): it shows no more than whether two texts are equal.
fn nonce(context: &[u8]) -> Nonce {
    let mut bytes = [0; NONCE_LEN];
    let digest = blake3::hash(context);
    for (byte, digest) in bytes.iter_mut().zip(digest.as_bytes()) {
        *byte = *digest;
    }
    Nonce::assume_unique_for_key(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLACE: Place<'static> = Place {
        api: "orders",
        property: "token",
    };

    fn key(fill: u8) -> SealingKey {
        SealingKey::new(&[fill; KEY_BYTES]).unwrap()
    }

    #[test]
    fn a_value_opens_where_it_was_sealed_and_nowhere_else() {
        let sealed = key(1).seal(PLACE, "s3cret ü").unwrap();
        assert!(is_sealed(&sealed) && !sealed.contains("s3cret"), "{sealed}");
        assert_eq!(key(1).open(PLACE, &sealed).as_deref(), Ok("s3cret ü"));
        assert_eq!(key(2).open(PLACE, &sealed), Err(OpenError::OtherKey));
        for (api, property) in [("other", "token"), ("orders", "other"), ("order", "stoken")] {
            let place = Place { api, property };
            assert_eq!(key(1).open(place, &sealed), Err(OpenError::OtherPlace));
        }
    }

    #[test]
    fn sealing_again_changes_nothing_and_hides_equal_values_of_different_places() {
        let sealed = key(1).seal(PLACE, "a").unwrap();
        assert_eq!(key(1).seal(PLACE, "a").unwrap(), sealed);
        let elsewhere = Place {
            property: "other",
            ..PLACE
        };
        assert_ne!(key(1).seal(elsewhere, "a").unwrap(), sealed);
        assert_ne!(key(1).seal(PLACE, "b").unwrap(), sealed);
    }

    #[test]
    fn a_changed_character_is_noticed() {
        let sealed = key(1).seal(PLACE, "value").unwrap();
        let start = sealed.rfind(':').unwrap() + 1;
        for at in start..sealed.len() {
            let mut changed = sealed.clone().into_bytes();
            changed[at] = if changed[at] == b'A' { b'Q' } else { b'A' };
            let changed = String::from_utf8(changed).unwrap();
            assert_eq!(
                key(1).open(PLACE, &changed),
                Err(OpenError::OtherPlace),
                "{at}"
            );
        }
    }

    #[test]
    fn other_texts_are_foreign() {
        for text in [
            "",
            "clear",
            "tidegate:v1:",
            "tidegate:v1:12345678:",
            "kBZLq+0hXw5pWcOdfb1OtA==",
        ] {
            assert_eq!(key(1).open(PLACE, text), Err(OpenError::Foreign), "{text}");
            assert!(!is_sealed(text));
        }
        assert!(SealingKey::new(&[0; 16]).is_none());
    }
}
