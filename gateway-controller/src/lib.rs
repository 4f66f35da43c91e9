//! The controller of the Kubernetes Gateway API.
//!
//! It watches the [`objects`] of one cluster, [`translate`]s them to Gateway and Route manifests, applies these as an
//! ordinary client of the control plane, and writes the outcome to the status of each object.

#![warn(missing_docs)]

mod arguments;
mod control_plane;
mod error;
mod health;
mod kubernetes;
pub mod objects;
mod reconcile;
mod startup;
mod sync;
pub mod translate;

pub use self::{arguments::Arguments, error::ControllerError, startup::run};
