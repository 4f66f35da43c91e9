//! The objects that `tidegate migrate` sends to the control plane, as JSON.
//!
//! An [`Item`] is one object of Gravitee, translated. Its body is deterministic, so that a node can tell by a digest whether
//! the object has changed since the last run.

mod apis;
mod codes;
mod consumers;
mod identity;
mod item;
mod key;
mod secret;
mod withdrawal;

pub use self::{
    apis::*,
    codes::{RESUMED, WAITS_FOR_ASSET},
    consumers::*,
    identity::*,
    item::{Body, Item},
    key::{ItemKey, ItemKind},
    secret::Secret,
    withdrawal::{ApiWithdrawal, Withdrawal},
};
