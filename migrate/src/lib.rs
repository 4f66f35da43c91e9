//! Moves one environment of a Gravitee installation to Tidegate.
//!
//! 1. [`read::read`] fetches a [`source::Installation`].
//! 2. [`translate::translate`] turns it into items and findings, without I/O. A dry run reports those.
//! 3. [`run::Migration`] compares the items with the cluster's records of earlier runs, and sends them one by one.
//!
//! The cluster has all state, so an interrupted run is simply repeated.

mod apis;
mod consumers;
mod identity;
mod names;
pub mod output;
pub mod progress;
pub mod read;
pub mod report;
pub mod run;
pub mod source;
pub mod translate;

pub use self::{
    identity::Sso,
    names::{Existing, Names},
};
