//! Gateways and routes.

mod bindings;
pub(super) mod fixture;
mod notices;
mod protection;
mod references;
mod status;
mod writes;
