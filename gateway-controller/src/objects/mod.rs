//! The Kubernetes objects that the controller watches, reduced to the fields that it reads.
//!
//! Enumerations of the standard admit unknown values, because newer CRDs may add some, which the
//! translation reports in the object's status.

pub(crate) mod certificates;
mod cluster;
pub(crate) mod gateway;
mod interned;
mod key;
pub(crate) mod lenient;
pub(crate) mod object;
pub(crate) mod policy;
pub(crate) mod reference;
pub(crate) mod route;
pub(crate) mod selector;
pub(crate) mod service;
pub(crate) mod status;

pub use cluster::{Change, Cluster};
pub use key::{Key, ObjectKind};
