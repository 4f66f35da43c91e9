//! Gateways and routes.

mod addresses;
mod bindings;
mod exports;
pub(super) mod fixture;
mod impact;
mod listener_changes;
mod listener_faults;
mod notices;
mod protection;
mod references;
mod reservations;
mod status;
mod suspensions;
mod writes;
