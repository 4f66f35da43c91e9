//! The values of one version of a secret, in memory that is locked, excluded from core dumps and zeroed on drop.

use std::{fmt, io, ops::Range};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use memmap2::{Advice, MmapMut};
use zeroize::{Zeroize as _, Zeroizing};

/// Maximum size of the keys and values of a secret together, which is also the limit of Kubernetes.
pub const SECRET_BYTES_MAX: usize = 1024 * 1024;

/// The keys and values of a secret. Each has its own mapping of whole pages.
pub struct SecretData {
    memory: MmapMut,
    /// Sorted by key.
    entries: Box<[(Box<str>, Range<usize>)]>,
    is_locked: bool,
}

/// Why a secret cannot be held.
#[derive(Debug, thiserror::Error)]
pub enum SecretDataError {
    /// It exceeds [`SECRET_BYTES_MAX`].
    #[error("the secret is larger than {SECRET_BYTES_MAX} bytes")]
    TooLarge,
    /// The system gives no memory for it.
    #[error("cannot map memory for the secret: {0}")]
    Memory(#[from] io::Error),
}

impl SecretData {
    /// Copies the values; the caller zeroes its own. A value that is not UTF-8 is held as Base64, which is how
    /// definitions write key stores.
    ///
    /// # Errors
    /// The secret is too large, or there is no memory.
    pub fn new<'a>(
        entries: impl IntoIterator<Item = (&'a str, &'a [u8])>,
    ) -> Result<Self, SecretDataError> {
        let mut entries: Vec<_> = entries.into_iter().collect();
        let sizes = entries.iter().map(|(key, value)| key.len() + value.len());
        if sizes.sum::<usize>() > SECRET_BYTES_MAX {
            return Err(SecretDataError::TooLarge);
        }
        entries.sort_by_key(|(key, _)| *key);
        let text = |value: &[u8]| match str::from_utf8(value) {
            Ok(text) => Zeroizing::new(text.to_owned()),
            Err(_) => Zeroizing::new(BASE64_STANDARD.encode(value)),
        };
        let texts: Vec<_> = entries.iter().map(|(_, value)| text(value)).collect();
        let bytes: usize = texts.iter().map(|text| text.len()).sum();
        let mut memory = MmapMut::map_anon(bytes.max(1))?;
        memory.advise(Advice::DontDump)?;
        // Beyond RLIMIT_MEMLOCK a secret that may be swapped is better than an API that is down.
        let is_locked = memory.lock().is_ok();
        let mut end = 0;
        let entries = entries.iter().zip(&texts).map(|((key, _), text)| {
            let range = end..end + text.len();
            end = range.end;
            memory[range.clone()].copy_from_slice(text.as_bytes());
            (Box::from(*key), range)
        });
        Ok(Self {
            entries: entries.collect(),
            memory,
            is_locked,
        })
    }

    /// Returns the value of a key, which may be empty.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        let found = self.entries.binary_search_by(|(name, _)| (**name).cmp(key));
        let (_, range) = self.entries.get(found.ok()?)?;
        str::from_utf8(self.memory.get(range.clone())?).ok()
    }

    /// Iterates over the keys whose values are not empty, with those values.
    pub fn values(&self) -> impl Iterator<Item = (&str, &str)> {
        let entries = self.entries.iter();
        let entries = entries.filter(|(_, range)| !range.is_empty());
        entries.filter_map(|(key, _)| Some((&**key, self.get(key)?)))
    }

    /// Whether the memory is locked. It is not if the process has reached its `RLIMIT_MEMLOCK`.
    #[must_use]
    pub fn is_locked(&self) -> bool {
        self.is_locked
    }
}

impl PartialEq for SecretData {
    fn eq(&self, other: &Self) -> bool {
        self.entries == other.entries && *self.memory == *other.memory
    }
}

impl Drop for SecretData {
    fn drop(&mut self) {
        self.memory.zeroize();
    }
}

impl fmt::Debug for SecretData {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("SecretData").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holds_text_as_it_is_and_binary_values_as_base64() {
        let entries: [(_, &[u8]); 3] = [("z", b" a\n"), ("store", b"\xff\x00"), ("empty", b"")];
        let data = SecretData::new(entries).unwrap();
        let values: Vec<_> = data.values().collect();
        assert_eq!(values, [("store", "/wA="), ("z", " a\n")]);
        assert_eq!((data.get("empty"), data.get("other")), (Some(""), None));
        assert_eq!(format!("{data:?}"), "SecretData { .. }");
    }

    #[test]
    fn rejects_a_secret_over_the_limit() {
        let value = vec![b'a'; SECRET_BYTES_MAX];
        let error = SecretData::new([("k", &*value)]).unwrap_err();
        assert!(matches!(error, SecretDataError::TooLarge));
    }

    #[test]
    fn the_kernel_reports_the_memory_as_locked_and_not_dumped() {
        let data = SecretData::new([("k", &b"value"[..])]).unwrap();
        let address = data.get("k").unwrap().as_ptr().addr();
        let is_mapping = |line: &str| {
            let range = line.split(' ').next()?.split_once('-')?;
            let [start, end] = [range.0, range.1].map(|hex| usize::from_str_radix(hex, 16).ok());
            Some((start?..end?).contains(&address))
        };
        let mappings = std::fs::read_to_string("/proc/self/smaps").unwrap();
        let mut lines = mappings
            .lines()
            .skip_while(|line| is_mapping(line) != Some(true));
        let flags = lines.find(|line| line.starts_with("VmFlags:")).unwrap();
        assert!(flags.contains(" dd") && flags.contains(" lo"), "{flags}");
        assert!(data.is_locked());
    }
}
