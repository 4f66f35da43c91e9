//! The protocols of requests that the rule of a route has matched. Source: Kubernetes Gateway API 1.6.

mod denied;
mod hooks;

pub(super) use self::{denied::Denied, hooks::Routed};
