//! Sealed values: what definitions hold instead of the clear text of encrypted properties.
//!
//! `tidegate:v1:<key id>:<base64url>` is AES-256-GCM-SIV (RFC 8452) under a key of the environment, bound to one
//! property of one API: a value that is copied to another place does not open there. Sealing is deterministic, so that
//! applying a document twice changes nothing. Whoever reads sealed values learns their length and whether one property
//! had the same value before, and nothing else.
//!
//! Where the key comes from is no concern of this crate.

#![warn(missing_docs)]

mod error;
mod key;

pub use error::{OpenError, SealError};
pub use key::{KEY_BYTES, Place, SealingKey, is_sealed};
