//! Kafka's protocol without sockets: frames and their heads, messages of every version, record batches.
//!
//! A gateway reads what strangers send, changes a few fields of a few messages and passes the rest on. So messages are
//! [`Struct`]s that follow a [`Layout`]: one table of all messages ([`schema`]) says what each field stands for, and one
//! function can rename the topics of all of them. Records and other long values stay slices of the frame they came in.
//!
//! Messages that Tidegate itself exchanges with a broker or a client are typed, those of the `kafka-protocol` crate, through
//! [`typed`]. That crate reserves memory for as many elements as a message claims to have, which is why nothing that
//! comes from outside reaches it unchecked, and it ends at Kafka 4.1.
#![warn(missing_docs)]

pub mod api_key;
mod fetch;
mod frame;
mod peek;
mod read;
pub mod records;
mod refusal;
pub mod schema;
mod sniff;
pub mod typed;
mod value;
mod write;

#[cfg(test)]
mod tests;

pub use api_key::ApiKey;
pub use fetch::{FetchCursor, FetchHead};
pub use frame::{Frame, RequestHead, correlation, request, response, response_body};
pub use peek::peek_response;
pub use read::{ReadError, TEXT_BYTES_MAX};
pub use refusal::{refusal, refused};
pub use schema::{Direction, Field, Layout, Meaning, Shape, layout};
pub use sniff::{Foreign, foreign};
pub use value::{Struct, Value};

/// Kafka's strings, as slices of the frame they came in.
pub use kafka_protocol::protocol::StrBytes as Text;
