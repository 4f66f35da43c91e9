//! Decoded objects of the newest view.
//!
//! Consecutive views differ little, so only changed objects are decoded. Unchanged ones keep their
//! `Arc`, which tells compilers what they can reuse.

mod decoded;
mod fallback;
mod store;
mod users;

pub(crate) use self::{fallback::Fallbacks, store::Objects};
