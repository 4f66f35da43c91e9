//! The calls to the Kubernetes API server.

mod calls;
mod lease;
mod watch;

pub(crate) use self::{
    calls::{CallError, apply_service, delete_service, patch_status},
    lease::Election,
    watch::{Event, Object, watch},
};
