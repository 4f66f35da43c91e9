//! `cluster.key`: the one secret that nodes share outside of the state, and the authorities a node without a state
//! needs to talk to the others.

use std::{path::Path, sync::Arc, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use prost::Message as _;
use serde::{Deserialize, Serialize};
use tidegate_state::{AuthorityRecord, op::PutAuthority};
use tidegate_view::{FileSigner, SignError, Signer};

use super::{KeyError, SealedKeys};
use crate::private_file::{self, FileError};

/// Pause between looks at a file that another node makes.
const PAUSE: Duration = Duration::from_millis(200);
/// How long a node waits for the file that the bootstrapping node makes.
const WAIT: Duration = Duration::from_secs(120);
/// Looks between two log lines while waiting.
const LOOKS_PER_LINE: u32 = 50;

/// Why a node has no cluster key.
#[derive(Debug, thiserror::Error)]
pub enum ClusterFileError {
    #[error(transparent)]
    File(#[from] FileError),
    #[error("{0} is not the key file of a cluster")]
    Malformed(String),
    #[error(
        "{0} does not exist: start one node with --bootstrap, or copy the file of another node"
    )]
    Missing(String),
    #[error(
        "{0} does not exist, and the data of this node needs it: copy the key file of the cluster there, or name it with \
         --cluster-key"
    )]
    MissingForData(String),
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error("cannot make the cluster key")]
    Make(#[from] SignError),
}

/// The content of the file.
pub struct ClusterFile {
    /// Derives secrets; what it signs is never shown to anybody, and it never changes.
    pub key: Arc<dyn Signer>,
    /// Authorities as they were when the file was read, oldest first; see [`newer`].
    pub authorities: Vec<AuthorityRecord>,
    text: String,
}

impl std::fmt::Debug for ClusterFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClusterFile").finish_non_exhaustive()
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Content {
    /// PKCS#8 of an Ed25519 key.
    key: String,
    /// Encoded records.
    authorities: Vec<String>,
}

impl ClusterFile {
    /// Generates a cluster key, and the first CA with `first`.
    ///
    /// # Errors
    /// Fails if the key cannot be generated, or if `first` fails.
    pub fn make(
        first: impl FnOnce(&SealedKeys) -> Result<AuthorityRecord, ClusterFileError>,
    ) -> Result<Self, ClusterFileError> {
        let pkcs8 = FileSigner::generate()?;
        let key = FileSigner::from_pkcs8(&pkcs8)?;
        let first = first(&SealedKeys::new(&key)?)?;
        Ok(Self::of(&pkcs8, key, vec![first]))
    }

    fn of(pkcs8: &[u8], key: FileSigner, authorities: Vec<AuthorityRecord>) -> Self {
        let content = Content {
            key: STANDARD.encode(pkcs8),
            authorities: authorities
                .iter()
                .map(|record| STANDARD.encode(record.encode_to_vec()))
                .collect(),
        };
        Self {
            key: Arc::new(key),
            authorities,
            // Strings always have a JSON form.
            text: serde_json::to_string(&content).unwrap_or_default(),
        }
    }

    /// The text of a file for a node that joins now.
    pub(crate) fn for_newcomer(
        &self,
        authorities: &[AuthorityRecord],
    ) -> Result<String, ClusterFileError> {
        let mut content = parse(&self.text).ok_or_else(|| malformed(Path::new("the own file")))?;
        content.authorities = authorities
            .iter()
            .map(|record| STANDARD.encode(record.encode_to_vec()))
            .collect();
        Ok(serde_json::to_string(&content).unwrap_or_default())
    }

    /// Brings the authorities in the file at `path` up to date, so that a node that was off for long can start with it,
    /// or with a copy. A file that was taken away stays away.
    pub(crate) fn renew(
        &self,
        path: &Path,
        authorities: &[AuthorityRecord],
    ) -> Result<(), ClusterFileError> {
        let is_older = |file: &Self| number(&file.authorities) < number(authorities);
        if Self::read(path)?.is_some_and(|file| is_older(&file)) {
            let text = self.for_newcomer(authorities)?;
            private_file::write(path, text.as_bytes())?;
        }
        Ok(())
    }

    /// Reads a file; returns `None` if it does not exist.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is malformed.
    pub fn read(path: &Path) -> Result<Option<Self>, ClusterFileError> {
        match private_file::read(path)? {
            None => Ok(None),
            Some(bytes) => Self::decode(&bytes)
                .map(Some)
                .ok_or_else(|| malformed(path)),
        }
    }

    /// Reads the content of a file; `None` if it is something else.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let content = parse(std::str::from_utf8(bytes).ok()?)?;
        let pkcs8 = STANDARD.decode(&content.key).ok()?;
        let key = FileSigner::from_pkcs8(&pkcs8).ok()?;
        let authorities = content.authorities.iter().map(|record| {
            let bytes = STANDARD.decode(record).ok()?;
            AuthorityRecord::decode(bytes.as_slice()).ok()
        });
        let authorities = authorities.collect::<Option<Vec<_>>>()?;
        (!authorities.is_empty()).then(|| Self::of(&pkcs8, key, authorities))
    }

    /// Reads a file, waiting for the bootstrapping node to create it.
    ///
    /// # Errors
    /// Fails if the file cannot be read, is malformed, or does not appear in time.
    pub async fn wait_for(path: &Path) -> Result<Self, ClusterFileError> {
        let waiting = async {
            let mut looks: u32 = 0;
            loop {
                if let Some(file) = Self::read(path)? {
                    return Ok(file);
                }
                if looks.is_multiple_of(LOOKS_PER_LINE) {
                    tracing::info!(path = %path.display(), "waiting for the cluster key");
                }
                looks += 1;
                tokio::time::sleep(PAUSE).await;
            }
        };
        match tokio::time::timeout(WAIT, waiting).await {
            Ok(file) => file,
            Err(_elapsed) => Err(ClusterFileError::Missing(path.display().to_string())),
        }
    }

    /// Writes the file with owner-only permissions.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, path: &Path) -> Result<(), ClusterFileError> {
        Ok(private_file::write(path, self.text.as_bytes())?)
    }
}

/// The number of the newest authority; they are counted from 1.
fn number(authorities: &[AuthorityRecord]) -> u64 {
    authorities.last().map_or(0, |newest| newest.number)
}

/// The list of authorities that knows more: a node that was off for long may have a newer one in its file, from a node
/// that runs, than in its state.
pub(crate) fn newer(state: Vec<AuthorityRecord>, file: &[AuthorityRecord]) -> Vec<AuthorityRecord> {
    if number(&state) < number(file) {
        file.to_vec()
    } else {
        state
    }
}

/// What brings a state up to the authorities of a file that knows more: a backup may be older than they are. Else the nodes that
/// join later would issue by one that this node trusts no longer.
pub fn missing(state: &[AuthorityRecord], file: &[AuthorityRecord]) -> Vec<PutAuthority> {
    let known = number(state);
    // What does not follow would be refused, and all that is proposed with it.
    let follows = file.first().is_some_and(|first| first.number <= known + 1);
    let missing = file
        .iter()
        .filter(|record| follows && record.number > known);
    let key = file
        .last()
        .map_or_else(Bytes::new, |newest| newest.key.clone());
    let until_ms = |number: u64| {
        let found = file.iter().find(|record| record.number == number);
        found.and_then(|record| record.trusted_until_ms)
    };
    let missing = missing.map(|record| PutAuthority {
        predecessor_until_ms: until_ms(record.number - 1).unwrap_or_default(),
        record: AuthorityRecord {
            // None comes without a key, and only the newest keeps it.
            key: key.clone(),
            trusted_until_ms: None,
            ..record.clone()
        },
    });
    missing.collect()
}

fn parse(text: &str) -> Option<Content> {
    serde_json::from_str(text).ok()
}

fn malformed(path: &Path) -> ClusterFileError {
    ClusterFileError::Malformed(path.display().to_string())
}

#[cfg(test)]
mod tests {
    use tidegate_state::{MemoryState, Reply, Txn, apply, query};

    use super::*;

    #[test]
    fn a_state_of_a_backup_learns_of_later_authorities() {
        let authority = |number: u64, key: &'static [u8], trusted_until_ms| AuthorityRecord {
            number,
            certificate: Bytes::from_static(b"certificate"),
            cross_certificate: Bytes::from_static(b"bridge"),
            key: Bytes::from_static(key),
            trusted_until_ms,
        };
        let mut state = MemoryState::new();
        let mut put = |index, ops: Vec<PutAuthority>| {
            let txn = Txn {
                ops: ops.into_iter().map(Into::into).collect(),
                ..Txn::default()
            };
            let applied = apply(&state, index, &txn).unwrap();
            assert!(
                matches!(applied.reply, Reply::Done { .. }),
                "{:?}",
                applied.reply
            );
            state.commit(applied.writes);
            query::authorities(&state).unwrap()
        };
        let before = put(1, missing(&[], &[authority(1, b"one", None)]));
        let file = [
            authority(1, b"", Some(5)),
            authority(2, b"", Some(7)),
            authority(3, b"three", None),
        ];
        let after = put(2, missing(&before, &file));
        assert_eq!(after, file);
        assert!(missing(&after, &file).is_empty());
        assert!(
            missing(&before, &file[2..]).is_empty(),
            "it does not follow"
        );
    }

    #[test]
    fn nodes_with_the_same_file_have_the_same_key() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("cluster.key");
        assert!(ClusterFile::read(&path).unwrap().is_none());
        let authority = AuthorityRecord {
            number: 1,
            ..AuthorityRecord::default()
        };
        let made = ClusterFile::make(|_keys| Ok(authority.clone())).unwrap();
        made.write(&path).unwrap();
        let read = ClusterFile::read(&path).unwrap().unwrap();
        assert_eq!(read.key.public_key(), made.key.public_key());
        assert_eq!(read.authorities, [authority]);

        let newer = AuthorityRecord {
            number: 2,
            ..AuthorityRecord::default()
        };
        let text = made.for_newcomer(std::slice::from_ref(&newer)).unwrap();
        private_file::write(&path, text.as_bytes()).unwrap();
        let joined = ClusterFile::read(&path).unwrap().unwrap();
        assert_eq!(joined.key.public_key(), made.key.public_key());
        assert_eq!(joined.authorities, [newer]);
    }

    #[test]
    fn the_file_follows_the_authorities_and_never_goes_back() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("cluster.key");
        let authority = |number| AuthorityRecord {
            number,
            ..AuthorityRecord::default()
        };
        let made = ClusterFile::make(|_keys| Ok(authority(1))).unwrap();
        made.renew(&path, &[authority(1), authority(2)]).unwrap();
        assert!(!path.exists(), "it was taken away");
        made.write(&path).unwrap();
        for (known, expected) in [(2, 2), (3, 3), (1, 3)] {
            made.renew(&path, &[authority(known)]).unwrap();
            let file = ClusterFile::read(&path).unwrap().unwrap();
            assert_eq!(file.authorities, [authority(expected)]);
            assert_eq!(file.key.public_key(), made.key.public_key());
        }
        let (one, two) = (vec![authority(1)], vec![authority(2)]);
        assert_eq!(newer(one.clone(), &two), two);
        assert_eq!(newer(two.clone(), &one), two);
        assert_eq!(newer(Vec::new(), &one), one);
    }

    #[test]
    fn a_file_that_is_something_else_is_named_and_kept() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("cluster.key");
        private_file::write(&path, b"{}").unwrap();
        let error = ClusterFile::read(&path).unwrap_err().to_string();
        assert!(error.contains("cluster.key"), "{error}");
    }
}
