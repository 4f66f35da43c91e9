//! Orders: configuration that one edge runs once, for a test, and that becomes part of no view.
//!
//! An order is as much configuration as a view is, so the keys that sign manifests sign it too. What a manifest has
//! its position for, an order has a challenge for: random bytes that the edge made for it. So it runs on that edge
//! alone, once, and not later, whatever the clocks say and whoever holds it back.

use std::ops::Deref;

use bytes::Bytes;
use prost::Message as _;

use crate::{Hash, Malformed, OBJECT_BYTES_MAX, ORDER_CONTEXT, SignError, Signer};

/// Largest order: one object and what it is tried with.
const ORDER_BYTES_MAX: usize = OBJECT_BYTES_MAX + 16 * 1024;

/// What one edge is to run once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    /// Cluster the edge belongs to.
    pub trust_domain: String,
    /// The edge.
    pub edge_id: String,
    /// What the edge gave out for this order.
    pub challenge: Hash,
    /// When it was signed, milliseconds since the Unix epoch.
    pub issued_ms: u64,
    /// What to run; its form is a matter of who signs and who runs it.
    pub content: Bytes,
}

/// An order as it travels: exact bytes, and a signature over [`ORDER_CONTEXT`] followed by them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedOrder {
    /// Encoded [`Order`].
    pub order: Bytes,
    /// Ed25519 signature, 64 bytes.
    pub signature: Vec<u8>,
    /// Key that signed.
    pub key_id: String,
}

/// An order whose signature, edge and challenge were checked. Made by
/// [`TrustedKeyset::verify_order`](crate::TrustedKeyset::verify_order) only; reads like an [`Order`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedOrder {
    order: Order,
}

impl Order {
    fn encode(&self) -> Vec<u8> {
        OrderWire {
            trust_domain: self.trust_domain.clone(),
            edge_id: self.edge_id.clone(),
            challenge: self.challenge.to_vec(),
            issued_ms: self.issued_ms,
            content: self.content.clone(),
        }
        .encode_to_vec()
    }

    pub(crate) fn decode(bytes: &Bytes) -> Result<Order, Malformed> {
        let malformed = |detail: &dyn ToString| Malformed::new("order", detail.to_string());
        if bytes.len() > ORDER_BYTES_MAX {
            return Err(malformed(&"longer than an object"));
        }
        let wire = OrderWire::decode(bytes.clone()).map_err(|error| malformed(&error))?;
        let challenge = Hash::try_from(wire.challenge.as_slice())
            .map_err(|_wrong_length| malformed(&"the challenge is not 32 bytes"))?;
        Ok(Order {
            trust_domain: wire.trust_domain,
            edge_id: wire.edge_id,
            challenge,
            issued_ms: wire.issued_ms,
            content: wire.content,
        })
    }
}

impl SignedOrder {
    /// Signs an order.
    ///
    /// # Errors
    /// When the signer fails.
    pub fn sign(order: &Order, signer: &dyn Signer) -> Result<SignedOrder, SignError> {
        let bytes = order.encode();
        let signature = signer.sign(ORDER_CONTEXT, &bytes)?;
        Ok(SignedOrder {
            order: bytes.into(),
            signature,
            key_id: signer.key_id().to_owned(),
        })
    }
}

impl VerifiedOrder {
    pub(crate) fn new(order: Order) -> VerifiedOrder {
        VerifiedOrder { order }
    }
}

impl Deref for VerifiedOrder {
    type Target = Order;

    fn deref(&self) -> &Order {
        &self.order
    }
}

#[derive(Clone, PartialEq, Eq, prost::Message)]
struct OrderWire {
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
