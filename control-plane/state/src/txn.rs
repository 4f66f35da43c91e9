//! Transactions: the commands that clients propose and the log stores.

use bytes::Bytes;
use prost::Message;

use crate::{EnvironmentId, Op, digest::hash_part, op::OpEnvelope, resource_kind::ResourceKind};

/// Maximum encoded transaction size in bytes: a 4 MiB definition, its published object, and
/// headroom.
///
/// Only proposers enforce it. A replica applies whatever is in the log.
pub const TXN_BYTES_MAX: usize = 16 * 1024 * 1024;

/// An atomic change: all operations apply, or none.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Txn {
    /// A second transaction with the same key does nothing and gets the first one's reply. Empty: no protection.
    pub idempotency_key: String,
    /// Digest of the client's request. A key reused with another digest is rejected. If empty, the
    /// preconditions and operations are hashed instead.
    pub request_digest: Bytes,
    /// Opaque response for the proposer's client. A duplicate gets the original's.
    pub response: Bytes,
    /// The caller, recorded on everything that changes.
    pub actor: String,
    /// Time of the proposer, milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// Feature level a replica needs to apply this; 0 reads as 1.
    pub min_level: u32,
    /// Checked before any operation; one that does not hold makes the whole transaction a conflict.
    pub preconditions: Vec<Precondition>,
    /// Applied in order; later ones see earlier ones.
    pub ops: Vec<Op>,
    /// Whether a node whose disk is nearly full admits it, as it does a withdrawal of access. Applying ignores this, so
    /// it needs no feature level.
    pub uses_reserve: bool,
}

/// Requires that a resource still has the revision that the proposer read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Precondition {
    /// Kind of the resource.
    pub kind: ResourceKind,
    /// Its environment; ignored for kinds that have none.
    pub environment: EnvironmentId,
    /// Its ID; `<api>/<number>` for a deployment, `<kind>/<id>` for a live object, an asset and a
    /// feed, empty for claims, the cluster and the owners of quotas.
    pub id: String,
    /// Revision it must have; 0 when it must not exist.
    pub revision: u64,
}

/// Why a transaction or reply cannot be decoded. Fatal for a log entry, since skipping it would
/// diverge.
#[derive(Debug, thiserror::Error)]
pub enum DecodeError {
    /// Not the expected protobuf message.
    #[error("malformed message")]
    Malformed(#[from] prost::DecodeError),
    /// An operation of a newer release.
    #[error("operation {position} is unknown to this release")]
    UnknownOp {
        /// Position in the transaction, from 0.
        position: usize,
    },
    /// A resource kind of a newer release.
    #[error("resource kind {number} is unknown to this release")]
    UnknownKind {
        /// Number found.
        number: i32,
    },
    /// A reply of a newer release.
    #[error("reply is unknown to this release")]
    UnknownReply,
}

impl Txn {
    /// Encodes the transaction for the log; see [`TXN_BYTES_MAX`].
    pub fn encode(&self) -> Vec<u8> {
        let wire = TxnWire {
            idempotency_key: self.idempotency_key.clone(),
            actor: self.actor.clone(),
            time_ms: self.time_ms,
            min_level: self.min_level,
            preconditions: self
                .preconditions
                .iter()
                .map(Precondition::to_wire)
                .collect(),
            ops: self
                .ops
                .iter()
                .cloned()
                .map(|op| OpEnvelope { kind: Some(op) })
                .collect(),
            request_digest: self.request_digest.clone(),
            response: self.response.clone(),
            uses_reserve: self.uses_reserve,
        };
        wire.encode_to_vec()
    }

    /// Decodes a transaction. Unknown fields are ignored; unknown operations are an error.
    ///
    /// # Errors
    /// When the bytes are malformed or hold something a newer release added.
    pub fn decode(bytes: &[u8]) -> Result<Txn, DecodeError> {
        // Decoding from `Bytes` would share the buffer; a small op must not pin a large log entry.
        let wire = TxnWire::decode(bytes)?;
        let ops = wire
            .ops
            .into_iter()
            .enumerate()
            .map(|(position, op)| op.kind.ok_or(DecodeError::UnknownOp { position }))
            .collect::<Result<_, _>>()?;
        let preconditions = wire
            .preconditions
            .into_iter()
            .map(Precondition::from_wire)
            .collect::<Result<_, _>>()?;
        Ok(Txn {
            idempotency_key: wire.idempotency_key,
            request_digest: wire.request_digest,
            response: wire.response,
            actor: wire.actor,
            time_ms: wire.time_ms,
            min_level: wire.min_level,
            uses_reserve: wire.uses_reserve,
            preconditions,
            ops,
        })
    }

    /// Returns the digest bound to the idempotency key: of the client's request digest, or else of
    /// the content.
    pub(crate) fn body_digest(&self) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new();
        hash_part(&mut hasher, self.actor.as_bytes());
        if !self.request_digest.is_empty() {
            hash_part(&mut hasher, &self.request_digest);
            return *hasher.finalize().as_bytes();
        }
        hash_part(&mut hasher, &[]);
        for precondition in &self.preconditions {
            hash_part(&mut hasher, &precondition.to_wire().encode_to_vec());
        }
        for op in &self.ops {
            hash_part(
                &mut hasher,
                &OpEnvelope {
                    kind: Some(op.clone()),
                }
                .encode_to_vec(),
            );
        }
        *hasher.finalize().as_bytes()
    }
}

impl Precondition {
    fn to_wire(&self) -> PreconditionWire {
        PreconditionWire {
            kind: self.kind.into(),
            environment: self.environment.clone(),
            id: self.id.clone(),
            revision: self.revision,
        }
    }

    fn from_wire(wire: PreconditionWire) -> Result<Precondition, DecodeError> {
        let kind = ResourceKind::try_from(wire.kind)
            .map_err(|prost::UnknownEnumValue(number)| DecodeError::UnknownKind { number })?;
        Ok(Precondition {
            kind,
            environment: wire.environment,
            id: wire.id,
            revision: wire.revision,
        })
    }
}

#[derive(Clone, PartialEq, prost::Message)]
struct TxnWire {
    #[prost(string, tag = "1")]
    idempotency_key: String,
    #[prost(string, tag = "2")]
    actor: String,
    #[prost(uint64, tag = "3")]
    time_ms: u64,
    #[prost(uint32, tag = "4")]
    min_level: u32,
    #[prost(message, repeated, tag = "5")]
    preconditions: Vec<PreconditionWire>,
    #[prost(message, repeated, tag = "6")]
    ops: Vec<OpEnvelope>,
    #[prost(bytes = "bytes", tag = "7")]
    request_digest: Bytes,
    #[prost(bytes = "bytes", tag = "8")]
    response: Bytes,
    #[prost(bool, tag = "9")]
    uses_reserve: bool,
}

#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
struct PreconditionWire {
    #[prost(int32, tag = "1")]
    kind: i32,
    #[prost(string, tag = "2")]
    environment: EnvironmentId,
    #[prost(string, tag = "3")]
    id: String,
    #[prost(uint64, tag = "4")]
    revision: u64,
}
