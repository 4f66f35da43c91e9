//! Gateways and routes.

mod addresses;
mod data_migration;
mod exports;
pub(super) mod fixture;
mod impact;
mod listener_faults;
mod notices;
mod protection;
mod references;
mod status;
mod writes;
