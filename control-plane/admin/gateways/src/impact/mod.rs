//! Finds the requests that a change to gateways and routes opens, or no longer serves.

mod comparison;
mod gateways;
mod listeners;
mod requests;
mod rule;

pub use self::rule::RoutingImpact;
