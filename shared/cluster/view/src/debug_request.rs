//! Debug requests: configuration that one edge runs once, for a test, outside any view.
//!
//! They are configuration like a view, so the manifest keys sign them too. Instead of a position
//! they carry a challenge: random bytes that the edge generated. A request therefore runs only on
//! that edge, once, and cannot be delayed, regardless of clocks.

use std::ops::Deref;

use bytes::Bytes;
use prost::Message as _;

use crate::{DEBUG_REQUEST_CONTEXT, Hash, Malformed, OBJECT_BYTES_MAX, SignError, Signer};

/// Maximum request size: one object plus its test input.
const REQUEST_BYTES_MAX: usize = OBJECT_BYTES_MAX + 16 * 1024;

/// A request for one edge to run something once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DebugRequest {
    /// Cluster the edge belongs to.
    pub trust_domain: String,
    /// The edge.
    pub edge_id: String,
    /// The challenge that the edge issued for this request.
    pub challenge: Hash,
    /// When it was signed, milliseconds since the Unix epoch.
    pub issued_ms: u64,
    /// What to run. The format is up to the signer and the runner.
    pub content: Bytes,
}

/// A debug request in wire form: exact bytes, and a signature over [`DEBUG_REQUEST_CONTEXT`]
/// followed by them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedDebugRequest {
    /// Encoded [`DebugRequest`].
    pub request: Bytes,
    /// Ed25519 signature, 64 bytes.
    pub signature: Vec<u8>,
    /// Key that signed.
    pub key_id: String,
}

/// A debug request whose signature, edge and challenge were verified. Created only by
/// [`TrustedKeyset::verify_debug_request`](crate::TrustedKeyset::verify_debug_request); derefs to a
/// [`DebugRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedDebugRequest {
    request: DebugRequest,
}

impl DebugRequest {
    fn encode(&self) -> Vec<u8> {
        DebugRequestWire {
            trust_domain: self.trust_domain.clone(),
            edge_id: self.edge_id.clone(),
            challenge: self.challenge.to_vec(),
            issued_ms: self.issued_ms,
            content: self.content.clone(),
        }
        .encode_to_vec()
    }

    pub(crate) fn decode(bytes: &Bytes) -> Result<DebugRequest, Malformed> {
        let malformed = |detail: &dyn ToString| Malformed::new("order", detail.to_string());
        if bytes.len() > REQUEST_BYTES_MAX {
            return Err(malformed(&"longer than an object"));
        }
        let wire = DebugRequestWire::decode(bytes.clone()).map_err(|error| malformed(&error))?;
        let challenge = Hash::try_from(wire.challenge.as_slice())
            .map_err(|_wrong_length| malformed(&"the challenge is not 32 bytes"))?;
        Ok(DebugRequest {
            trust_domain: wire.trust_domain,
            edge_id: wire.edge_id,
            challenge,
            issued_ms: wire.issued_ms,
            content: wire.content,
        })
    }
}

impl SignedDebugRequest {
    /// Signs a debug request.
    ///
    /// # Errors
    /// When the signer fails.
    pub fn sign(
        request: &DebugRequest,
        signer: &dyn Signer,
    ) -> Result<SignedDebugRequest, SignError> {
        let bytes = request.encode();
        let signature = signer.sign(DEBUG_REQUEST_CONTEXT, &bytes)?;
        Ok(SignedDebugRequest {
            request: bytes.into(),
            signature,
            key_id: signer.key_id().to_owned(),
        })
    }
}

impl VerifiedDebugRequest {
    pub(crate) fn new(request: DebugRequest) -> VerifiedDebugRequest {
        VerifiedDebugRequest { request }
    }
}

impl Deref for VerifiedDebugRequest {
    type Target = DebugRequest;

    fn deref(&self) -> &DebugRequest {
        &self.request
    }
}

#[derive(Clone, PartialEq, Eq, prost::Message)]
struct DebugRequestWire {
    #[prost(string, tag = "1")]
    trust_domain: String,
    #[prost(string, tag = "2")]
    edge_id: String,
    #[prost(bytes = "vec", tag = "3")]
    challenge: Vec<u8>,
    #[prost(uint64, tag = "4")]
    issued_ms: u64,
    #[prost(bytes = "bytes", tag = "5")]
    content: Bytes,
}
