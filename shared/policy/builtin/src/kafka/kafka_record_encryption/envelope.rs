//! Version 2 of Kroxylicious's format for encrypted values. Lengths are varints.
//!
//! ```text
//! value      prefix | nonce | ciphertext | tag
//! prefix     cipher | length | length of the name | name of the wrapping key | wrapped data key | kind of associated data
//! plaintext  zigzag length | value | no headers
//! ```

use std::{
    ops::Range,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use prost::encoding::{decode_varint, encode_varint, encoded_len_varint};
use tidegate_policy::{KeyBytes, KeyError};

use super::error::EncryptionError;

const CIPHER_AES_256_GCM: u8 = 0;
const NO_ASSOCIATED_DATA: u8 = 0;
const NO_HEADERS: u8 = 3;
const TAG_BYTES: usize = 16;
/// Vault's longest form, that of a 4096-bit RSA key, has about 700 bytes.
const WRAPPED_BYTES_MAX: usize = 1024;

/// The start of a value, which identifies its data key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Prefix<'v> {
    pub(super) bytes: &'v [u8],
    pub(super) name: &'v str,
    pub(super) wrapped: &'v str,
}

impl<'v> Prefix<'v> {
    pub(super) fn parse(value: &'v [u8]) -> Option<Self> {
        let (key, rest) = split_counted(value.strip_prefix(&[CIPHER_AES_256_GCM])?)?;
        let (name, wrapped) =
            split_counted(key).filter(|(_, wrapped)| wrapped.len() <= WRAPPED_BYTES_MAX)?;
        let rest = rest.strip_prefix(&[NO_ASSOCIATED_DATA])?;
        Some(Self {
            bytes: &value[..value.len() - rest.len()],
            name: str::from_utf8(name).ok()?,
            wrapped: str::from_utf8(wrapped).ok()?,
        })
    }

    pub(super) fn encode(name: &str, wrapped: &str) -> Vec<u8> {
        let mut bytes = vec![CIPHER_AES_256_GCM];
        let length = encoded_len_varint(name.len() as u64) + name.len() + wrapped.len();
        encode_varint(length as u64, &mut bytes);
        encode_varint(name.len() as u64, &mut bytes);
        bytes.extend(name.bytes().chain(wrapped.bytes()));
        bytes.push(NO_ASSOCIATED_DATA);
        bytes
    }
}

fn split_counted(mut bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let length = usize::try_from(decode_varint(&mut bytes).ok()?).ok()?;
    bytes.split_at_checked(length)
}

/// An expanded data key, with the prefix of its values.
#[derive(Debug)]
pub(super) struct DataKey {
    cipher: LessSafeKey,
    prefix: Vec<u8>,
    /// Also the next nonce. An unwrapped copy of a key never encrypts, so no nonce repeats.
    encrypted: AtomicU64,
}

impl DataKey {
    pub(super) fn new(bytes: &KeyBytes, prefix: Vec<u8>) -> Result<Self, KeyError> {
        let key = UnboundKey::new(&AES_256_GCM, bytes.as_slice())
            .map_err(|_unspecified| KeyError::InvalidDataKey)?;
        Ok(Self {
            cipher: LessSafeKey::new(key),
            prefix,
            encrypted: AtomicU64::new(0),
        })
    }

    /// Returns how many values it has encrypted.
    pub(super) fn uses(&self) -> u64 {
        self.encrypted.load(Relaxed)
    }

    pub(super) fn is_key_of(&self, value: &[u8]) -> bool {
        value.starts_with(&self.prefix)
    }

    /// Overwrites `out` with the encrypted value. Fails as in an outage if the key has already encrypted `uses_max` values.
    pub(super) fn encrypt(
        &self,
        value: &[u8],
        uses_max: u64,
        out: &mut Vec<u8>,
    ) -> Result<(), EncryptionError> {
        let number = self.encrypted.fetch_add(1, Relaxed);
        if number >= uses_max {
            return Err(KeyError::Unavailable("its data key is used up".to_owned()).into());
        }
        let mut nonce = [0; NONCE_LEN];
        nonce[4..].copy_from_slice(&number.to_be_bytes());
        let (start, length) = (self.prefix.len() + NONCE_LEN, value.len() as u64 * 2);
        out.clear();
        // With the exact capacity, `Bytes` needs no allocation of its own.
        out.reserve_exact(start + encoded_len_varint(length) + value.len() + 1 + TAG_BYTES);
        out.extend_from_slice(&self.prefix);
        out.extend_from_slice(&nonce);
        encode_varint(length, out);
        out.extend_from_slice(value);
        out.push(NO_HEADERS);
        let nonce = Nonce::assume_unique_for_key(nonce);
        let tag = self
            .cipher
            .seal_in_place_separate_tag(nonce, Aad::empty(), &mut out[start..])
            .map_err(|_unspecified| EncryptionError::Malformed)?;
        out.extend_from_slice(tag.as_ref());
        Ok(())
    }

    /// Decrypts a value that has its prefix. Overwrites `out`, and returns where the value is in it.
    pub(super) fn decrypt(&self, value: &[u8], out: &mut Vec<u8>) -> Option<Range<usize>> {
        let (nonce, sealed) = value
            .get(self.prefix.len()..)?
            .split_first_chunk::<NONCE_LEN>()?;
        let (ciphertext, tag) = sealed.split_last_chunk::<TAG_BYTES>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        out.resize(ciphertext.len(), 0);
        self.cipher
            .open_separate_gather(nonce, Aad::empty(), ciphertext, tag, out)
            .ok()?;
        let mut value = out.strip_suffix(&[NO_HEADERS])?;
        let end = value.len();
        if decode_varint(&mut value).ok()? != value.len() as u64 * 2 {
            return None;
        }
        Some(end - value.len()..end)
    }
}
