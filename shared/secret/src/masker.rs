//! Finds secret values in text without holding them.
//!
//! A value is recognised by a keyed hash of its first 24 bytes, and masked to its full length. So a value that was cut
//! short is still masked, and masking tells nothing about later bytes to a client that chooses the text.

use std::{
    borrow::Cow,
    collections::HashMap,
    hash::{BuildHasher as _, RandomState},
    sync::LazyLock,
};

use serde_json::Value;

use crate::encodings::encodings;

/// What replaces a value.
pub const MASK: &str = "*****";

/// Shorter values would match everywhere, and are not masked.
const HEAD_BYTES_MIN: usize = 4;
const HEAD_BYTES_MAX: usize = 24;
const BUCKET_BITS: u32 = 20;

static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// Recognises one encoding of one value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint {
    bucket: usize,
    head_hash: u64,
    bytes: usize,
}

impl Fingerprint {
    /// Returns the fingerprints of a value: as it is, and JSON-, URL-, Base64- and hex-encoded.
    #[must_use]
    pub fn all_of(value: &str) -> Vec<Self> {
        if value.trim().len() < HEAD_BYTES_MIN {
            return Vec::new();
        }
        let forms = encodings(value);
        let fingerprints = forms.iter().filter_map(|form| {
            let form = form.as_bytes();
            Some(Self {
                bucket: bucket(form)?,
                head_hash: HASHER.hash_one(&form[..form.len().min(HEAD_BYTES_MAX)]),
                bytes: form.len(),
            })
        });
        let mut fingerprints: Vec<_> = fingerprints.collect();
        fingerprints.dedup();
        fingerprints
    }
}

/// Hashes the first bytes of `text` with one multiplication; `None` if it is too short for a value.
fn bucket(text: &[u8]) -> Option<usize> {
    let prefix = u32::from_le_bytes(*text.first_chunk::<HEAD_BYTES_MIN>()?);
    Some((prefix.wrapping_mul(0x9E37_79B1) >> (u32::BITS - BUCKET_BITS)) as usize)
}

/// Masks a set of values. Its cost is linear in the text, whatever the number of values.
#[derive(Debug)]
pub struct Masker {
    /// By bucket, a bit for each length of a head in it. The length is a power of two.
    head_lengths: Box<[u32]>,
    /// The length of the value, by the hash of its head.
    lengths: HashMap<u64, usize>,
}

impl FromIterator<Fingerprint> for Masker {
    fn from_iter<I: IntoIterator<Item = Fingerprint>>(fingerprints: I) -> Self {
        let fingerprints: Vec<_> = fingerprints.into_iter().collect();
        let buckets = (fingerprints.len() * 32).next_power_of_two();
        let mut head_lengths = vec![0; buckets.min(1 << BUCKET_BITS)].into_boxed_slice();
        let mut lengths = HashMap::new();
        for fingerprint in fingerprints {
            let bucket = fingerprint.bucket & (head_lengths.len() - 1);
            head_lengths[bucket] |= 1 << fingerprint.bytes.min(HEAD_BYTES_MAX);
            let length = lengths.entry(fingerprint.head_hash).or_default();
            *length = fingerprint.bytes.max(*length);
        }
        Self {
            head_lengths,
            lengths,
        }
    }
}

impl Masker {
    /// Replaces each value, and each run of overlapping values, by [`MASK`].
    #[must_use]
    pub fn mask<'t>(&self, text: &'t str) -> Cow<'t, str> {
        let mut masked = String::new();
        let mut copied_to = 0;
        for start in 0..text.len() {
            let Some(length) = self.length_at(&text.as_bytes()[start..]) else {
                continue;
            };
            if start >= copied_to {
                masked.push_str(&text[copied_to..text.floor_char_boundary(start)]);
                masked.push_str(MASK);
            }
            copied_to = copied_to.max(text.ceil_char_boundary(start + length));
        }
        if masked.is_empty() {
            return Cow::Borrowed(text);
        }
        Cow::Owned(masked + &text[copied_to..])
    }

    /// Masks the strings of a JSON document, which stays valid. Other text is masked as a whole.
    #[must_use]
    pub fn mask_json<'t>(&self, json: &'t str) -> Cow<'t, str> {
        let masked = self.mask(json);
        if matches!(masked, Cow::Owned(_))
            && let Ok(mut document) = serde_json::from_str(json)
        {
            self.mask_strings(&mut document);
            return Cow::Owned(document.to_string());
        }
        masked
    }

    /// Masks a text in place.
    pub fn mask_in_place(&self, text: &mut String) {
        if let Cow::Owned(masked) = self.mask(text) {
            *text = masked;
        }
    }

    /// Masks the strings of a parsed document. Field names are left as they are.
    pub fn mask_strings(&self, document: &mut Value) {
        match document {
            Value::String(text) => self.mask_in_place(text),
            Value::Array(items) => items.iter_mut().for_each(|item| self.mask_strings(item)),
            Value::Object(fields) => fields.values_mut().for_each(|item| self.mask_strings(item)),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    /// Returns the length of the longest value that `text` starts with.
    fn length_at(&self, text: &[u8]) -> Option<usize> {
        let head_lengths = self.head_lengths[bucket(text)? & (self.head_lengths.len() - 1)];
        if head_lengths == 0 {
            return None;
        }
        let heads = (HEAD_BYTES_MIN..=HEAD_BYTES_MAX.min(text.len())).rev();
        let mut heads = heads.filter(|length| head_lengths & (1 << length) != 0);
        heads.find_map(|length| self.lengths.get(&HASHER.hash_one(&text[..length])).copied())
    }
}

#[cfg(test)]
mod tests {
    use base64::{Engine as _, prelude::BASE64_STANDARD};

    use super::*;

    fn masker(values: &[&str]) -> Masker {
        let fingerprints = values.iter().flat_map(|value| Fingerprint::all_of(value));
        fingerprints.collect()
    }

    #[test]
    fn masks_values_and_their_encodings() {
        let masker = masker(&["p\"ss wörd/~1", "abc"]);
        for (text, expected) in [
            ("é p\"ss wörd/~1é", "é *****é"),
            (r#"a="p\"ss wörd/~1""#, r#"a="*****""#),
            ("?k=p%22ss%20w%C3%B6rd%2F~1&b", "?k=*****&b"),
            ("?k=p%22ss+w%C3%B6rd%2F%7E1&b", "?k=*****&b"),
            ("abc is too short", "abc is too short"),
            ("", ""),
        ] {
            assert_eq!(masker.mask(text), expected);
        }
    }

    #[test]
    fn masks_a_password_in_basic_credentials_after_any_user_name() {
        let masker = masker(&["correct-horse"]);
        for user in ["a", "ab", "abc"] {
            let encoded = BASE64_STANDARD.encode(format!("{user}:correct-horse"));
            let masked = masker.mask(&encoded);
            let shown = masked.replace(MASK, "");
            assert!(shown.trim_end_matches('=').len() <= 7, "{masked}");
        }
    }

    #[test]
    fn masks_overlapping_values_and_a_value_that_is_cut_short() {
        let long = "0123456789abcdefghijklmnopqrstuvwxyz";
        let masker = masker(&["hunter2", "hunter22", "r2d2c3po", long]);
        assert_eq!(masker.mask("<hunter22> <hunter2d2c3po>"), "<*****> <*****>");
        assert_eq!(
            masker.mask(&format!("{long}, {}", &long[..30])),
            "*****, *****"
        );
    }

    #[test]
    fn json_stays_valid_when_a_value_is_also_a_number_or_a_field_name() {
        let masker = masker(&["5432", "port"]);
        let masked = masker.mask_json(r#"{"port":5432,"url":["db:5432"]}"#);
        assert_eq!(masked, r#"{"port":5432,"url":["db:*****"]}"#);
    }

    #[test]
    fn masks_a_value_in_a_json_body_in_a_json_line() {
        let line = |value: &str| {
            serde_json::json!({"body": serde_json::json!([value]).to_string()}).to_string()
        };
        assert_eq!(
            masker(&["p\"ss\\word"]).mask_json(&line("p\"ss\\word")),
            line(MASK)
        );
    }

    #[test]
    fn masks_nothing_without_values() {
        assert!(matches!(masker(&[]).mask("some text"), Cow::Borrowed(_)));
    }
}
