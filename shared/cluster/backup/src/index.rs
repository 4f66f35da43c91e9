//! The signed list of chunks that makes them a backup.

use bytes::Bytes;
use prost::Message as _;
use tidegate_view::{
    BACKUP_CONTEXT, Keyset, KeysetError, Malformed, RootPin, SignError, SignedKeyset, Signer,
    TrustedKeyset, VerifyError,
};

use crate::Hash;

/// Format version. Other versions are rejected.
const FORMAT: u32 = 1;
/// Maximum chunks: the largest state split into the smallest chunks.
const CHUNKS_MAX: usize = 1_000_000;

/// The content and origin of a backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Index {
    /// Cluster it is of.
    pub cluster_id: String,
    /// Epoch of the cluster.
    pub epoch: u64,
    /// Log index whose state it is.
    pub revision: u64,
    /// Feature level of the cluster: an older release cannot read it.
    pub feature_level: u32,
    /// When it was made, milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// Digest of the whole state, as replicas compare it.
    pub digest: Hash,
    /// Lowest ID that no node of the cluster ever had.
    pub next_node_id: u64,
    /// IDs of all chunks, in order.
    pub chunks: Vec<Hash>,
    /// Signed keysets of the cluster from the first on, encoded.
    pub keysets: Vec<Bytes>,
}

/// An index as it is stored: exact bytes, and a signature over [`BACKUP_CONTEXT`] followed by them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignedIndex {
    /// Encoded [`Index`].
    pub index: Bytes,
    /// Ed25519 signature, 64 bytes.
    pub signature: Vec<u8>,
    /// Key that signed.
    pub key_id: String,
}

/// Why an index failed verification.
#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    /// Not an index, or one of a newer release.
    #[error("the index of the backup is corrupt: {0}")]
    Malformed(String),
    /// The keyset chain does not verify against the pinned roots.
    #[error("the backup is of another cluster, or its keys were tampered with")]
    Keyset(#[from] KeysetError),
    /// The signature is invalid.
    #[error("the backup was not signed by its cluster")]
    Signature(#[from] VerifyError),
}

impl From<Malformed> for IndexError {
    fn from(error: Malformed) -> Self {
        Self::Malformed(error.to_string())
    }
}

impl SignedIndex {
    /// Signs an index.
    ///
    /// # Errors
    /// When the signer fails.
    pub fn sign(index: &Index, signer: &dyn Signer) -> Result<Self, SignError> {
        let bytes = index.encode();
        let signature = signer.sign(BACKUP_CONTEXT, &bytes)?;
        Ok(Self {
            index: bytes.into(),
            signature,
            key_id: signer.key_id().to_owned(),
        })
    }

    /// Verifies the signature and returns the index with the pin of the cluster's roots.
    ///
    /// Without a `pin`, the backup's own roots are used. That proves integrity only: the caller
    /// must compare the returned pin to establish its origin.
    ///
    /// # Errors
    /// Fails if the index is corrupt or was not signed by its cluster.
    pub fn verify(&self, pin: Option<&RootPin>) -> Result<(Index, RootPin), IndexError> {
        let index = Index::decode(&self.index)?;
        let keysets: Vec<SignedKeyset> = index
            .keysets
            .iter()
            .map(|bytes| SignedKeyset::decode(bytes))
            .collect::<Result<_, _>>()?;
        let first = keysets.first().ok_or(KeysetError::Empty)?;
        let own = Keyset::decode(&first.keyset)?.pin();
        let pin = *pin.unwrap_or(&own);
        let trusted = TrustedKeyset::establish(&pin, &keysets)?;
        trusted.verify_bytes(
            BACKUP_CONTEXT,
            &self.index,
            &self.key_id,
            &self.signature,
            index.created_ms,
        )?;
        if trusted.keyset().trust_domain != index.cluster_id {
            return Err(IndexError::Malformed("keys of another cluster".to_owned()));
        }
        Ok((index, pin))
    }
}

impl Index {
    fn encode(&self) -> Vec<u8> {
        IndexWire {
            format: FORMAT,
            cluster_id: self.cluster_id.clone(),
            epoch: self.epoch,
            revision: self.revision,
            feature_level: self.feature_level,
            created_ms: self.created_ms,
            digest: self.digest.to_vec(),
            next_node_id: self.next_node_id,
            chunks: self.chunks.concat(),
            keysets: self.keysets.clone(),
        }
        .encode_to_vec()
    }

    fn decode(bytes: &Bytes) -> Result<Self, IndexError> {
        let malformed = |detail: &str| IndexError::Malformed(detail.to_owned());
        let wire = IndexWire::decode(bytes.clone())
            .map_err(|error| IndexError::Malformed(error.to_string()))?;
        if wire.format != FORMAT {
            return Err(malformed("its format is unknown to this release"));
        }
        let (chunks, rest) = wire.chunks.as_chunks::<32>();
        if !rest.is_empty() || chunks.len() > CHUNKS_MAX {
            return Err(malformed("invalid chunk list"));
        }
        Ok(Self {
            cluster_id: wire.cluster_id,
            epoch: wire.epoch,
            revision: wire.revision,
            feature_level: wire.feature_level,
            created_ms: wire.created_ms,
            digest: wire
                .digest
                .try_into()
                .map_err(|_wrong_length| malformed("invalid digest"))?,
            next_node_id: wire.next_node_id,
            chunks: chunks.to_vec(),
            keysets: wire.keysets,
        })
    }
}

#[derive(Clone, PartialEq, Eq, prost::Message)]
struct IndexWire {
    #[prost(uint32, tag = "1")]
    format: u32,
    #[prost(string, tag = "2")]
    cluster_id: String,
    #[prost(uint64, tag = "3")]
    epoch: u64,
    #[prost(uint64, tag = "4")]
    revision: u64,
    #[prost(uint32, tag = "5")]
    feature_level: u32,
    #[prost(uint64, tag = "6")]
    created_ms: u64,
    #[prost(bytes = "vec", tag = "7")]
    digest: Vec<u8>,
    #[prost(bytes = "vec", tag = "8")]
    chunks: Vec<u8>,
    #[prost(bytes = "bytes", repeated, tag = "9")]
    keysets: Vec<Bytes>,
    #[prost(uint64, tag = "10")]
    next_node_id: u64,
}

#[cfg(test)]
pub(crate) mod tests {
    use tidegate_view::{FileSigner, OnlineKey, PublicKey};

    use super::*;

    fn signer() -> FileSigner {
        FileSigner::from_pkcs8(&FileSigner::generate().unwrap()).unwrap()
    }

    /// A signed index of a cluster of its own.
    pub(crate) fn signed(chunks: Vec<Hash>) -> SignedIndex {
        let (root, online) = (signer(), signer());
        let keyset = Keyset {
            version: 1,
            epoch: 1,
            trust_domain: "c".to_owned(),
            roots: vec![PublicKey {
                id: root.key_id().to_owned(),
                public_key: root.public_key(),
            }],
            root_threshold: 1,
            online_keys: vec![OnlineKey {
                id: online.key_id().to_owned(),
                public_key: online.public_key(),
                not_after_ms: 0,
            }],
            revoked: Vec::new(),
        };
        let keyset = SignedKeyset::sign(&keyset, &[&root]).unwrap();
        let index = Index {
            cluster_id: "c".to_owned(),
            epoch: 1,
            revision: 7,
            feature_level: 2,
            created_ms: 1,
            digest: [1; 32],
            next_node_id: 4,
            chunks,
            keysets: vec![keyset.encode().into()],
        };
        SignedIndex::sign(&index, &online).unwrap()
    }

    #[test]
    fn verifies_only_own_cluster_signature() {
        let ours = signed(vec![[3; 32], [4; 32]]);
        let (index, pin) = ours.verify(None).unwrap();
        assert_eq!((index.revision, index.chunks.len()), (7, 2));
        assert_eq!(ours.verify(Some(&pin)).unwrap().0, index);

        let theirs = signed(vec![[3; 32]]);
        assert!(matches!(
            theirs.verify(Some(&pin)),
            Err(IndexError::Keyset(_))
        ));
        let forged = SignedIndex {
            signature: theirs.signature,
            ..ours.clone()
        };
        assert!(matches!(forged.verify(None), Err(IndexError::Signature(_))));
        let mut changed = ours.index.to_vec();
        let position = changed.windows(32).position(|window| window == [3; 32]);
        changed[position.unwrap()] ^= 1;
        let tampered = SignedIndex {
            index: changed.into(),
            ..ours
        };
        assert!(matches!(
            tampered.verify(None),
            Err(IndexError::Signature(_))
        ));
    }
}
