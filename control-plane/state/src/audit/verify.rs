//! Checks the hash chain of the audit log.

use std::{fmt, str::FromStr};

use super::{Head, StoredRecord, chain, index_keys, record_key};
use crate::{ReadError, StateReader, Table};

/// The sequence and hash of one record, written `<sequence>:<hash>`. Kept outside the cluster, it
/// proves that the log up to it was not rewritten.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Anchor {
    sequence: u64,
    hash: blake3::Hash,
}

impl fmt::Display for Anchor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.sequence, self.hash)
    }
}

impl FromStr for Anchor {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (sequence, hash) = text.trim().split_once(':').ok_or(())?;
        Ok(Self {
            sequence: sequence.parse().map_err(drop)?,
            hash: hash.parse().map_err(drop)?,
        })
    }
}

/// Why a log does not verify, with the sequence of the record concerned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Damage {
    /// The record is not stored, or not listed under its API or application.
    #[error("record {0} was removed")]
    Missing(u64),
    /// The record does not have its hash.
    #[error("record {0} was edited")]
    Edited(u64),
    /// The chain is consistent, but is not the one that the anchor was taken from.
    #[error("record {0} differs from the anchor: it or an earlier one was rewritten")]
    Rewritten(u64),
    /// The anchor is older than every retained record.
    #[error("record {0} of the anchor is no longer retained")]
    Pruned(u64),
}

/// The result of [`verify`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verification {
    /// Sequence of the oldest retained record.
    pub first: u64,
    /// Number of intact records from that one on.
    pub verified: u64,
    /// The newest record, or the first damage. `Ok(None)` for an empty log.
    pub head: Result<Option<Anchor>, Damage>,
}

/// Recomputes the hashes of all retained records, and checks that the chain contains `anchor`.
///
/// # Errors
/// When the state cannot be read.
pub fn verify(reader: &dyn StateReader, anchor: Option<Anchor>) -> Result<Verification, ReadError> {
    let head = Head::read(reader)?;
    let (mut sequence, mut hash) = (head.pruned, head.pruned_hash.clone());
    let damage = loop {
        match anchor {
            Some(anchor) if anchor.sequence < head.pruned => {
                break Some(Damage::Pruned(anchor.sequence));
            }
            Some(anchor) if anchor.sequence == sequence && anchor.hash != *hash => {
                break Some(Damage::Rewritten(sequence));
            }
            _ if sequence >= head.last => break check_end(reader, &head, &hash, anchor)?,
            _ => {}
        }
        match check(reader, sequence + 1, &hash)? {
            Ok(next) => (sequence, hash) = (next.sequence, next.hash),
            Err(damage) => break Some(damage),
        }
    };
    let newest = blake3::Hash::from_slice(&hash)
        .ok()
        .map(|hash| Anchor { sequence, hash });
    Ok(Verification {
        first: head.pruned + 1,
        verified: sequence - head.pruned,
        head: damage.map_or(Ok(newest), Err),
    })
}

fn check(
    reader: &dyn StateReader,
    sequence: u64,
    previous: &[u8],
) -> Result<Result<StoredRecord, Damage>, ReadError> {
    let stored = match StoredRecord::read(reader, sequence)? {
        Ok(stored) if stored.hash[..] == chain(previous, sequence, &stored.content) => stored,
        Ok(_) => return Ok(Err(Damage::Edited(sequence))),
        Err(damage) => return Ok(Err(damage)),
    };
    for key in index_keys(&stored.record.entry, sequence) {
        if reader.get(Table::Index, &key)?.is_none() {
            return Ok(Err(Damage::Missing(sequence)));
        }
    }
    Ok(Ok(stored))
}

fn check_end(
    reader: &dyn StateReader,
    head: &Head,
    hash: &[u8],
    anchor: Option<Anchor>,
) -> Result<Option<Damage>, ReadError> {
    let next = head.last + 1;
    if head.last_hash != hash || reader.get(Table::Meta, &record_key(next))?.is_some() {
        return Ok(Some(Damage::Edited(head.last)));
    }
    Ok(anchor
        .filter(|anchor| anchor.sequence >= next)
        .map(|_| Damage::Missing(next)))
}
