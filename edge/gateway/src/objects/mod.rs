//! The objects of the newest view, decoded.
//!
//! Views follow one another by few changes, and only what changed is decoded. All else stays the same `Arc`, by which
//! compilers see what they can take over.

mod decoded;
mod fallback;
mod store;

pub(crate) use self::{fallback::Fallbacks, store::Objects};
