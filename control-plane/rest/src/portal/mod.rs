//! The developer portal: its files, Gravitee's portal REST API as a client of `tidegate.portal.v1`, and its own port.

mod applications;
mod catalogue;
mod keys;
mod list;
mod pages;
mod router;
mod subscriptions;
mod usage;

pub use router::{portal, portal_port};
