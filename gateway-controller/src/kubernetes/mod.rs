//! The calls to the Kubernetes API server.

mod calls;
mod lease;
mod scope;
mod watch;

pub(crate) use self::{
    calls::{CallError, apply_service, delete_service, get, patch_status},
    lease::Election,
    scope::Scope,
    watch::{Event, Object, watch},
};
