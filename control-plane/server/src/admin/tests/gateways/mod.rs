//! Gateways and routes.

pub(super) mod fixture;
mod protection;
mod references;
mod status;
mod writes;
