//! Requests on the ports of Gateways.

mod ambiguity;
mod attachment;
mod backends;
mod exemptions;
mod filters;
pub mod fixture;
mod isolation;
mod listeners;
mod literal;
mod matching;
mod protection;
mod streams;
mod timeouts;
