//! The work of the active replica: from events to manifests, and from their outcome to statuses.

mod cache;
mod controller;
mod desired;
mod route_shares;
mod session;
mod statuses;
#[cfg(test)]
mod tests;

pub(crate) use self::controller::Controller;
