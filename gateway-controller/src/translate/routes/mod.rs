//! Translates HTTPRoutes and GRPCRoutes.

mod attachment;
mod backends;
mod build;
mod detached;
mod filters;
mod grpc;
mod matches;
mod rules;
mod summary;
mod widen;

pub use build::route;
pub(crate) use detached::is_evicted;
pub(super) use summary::Attachment;
pub use summary::RouteSummary;
