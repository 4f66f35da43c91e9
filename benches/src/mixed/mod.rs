//! Mixed traffic of proxy, message and Kafka APIs, for profile-guided optimisation and for the soak test.

mod apis;
pub(crate) mod broker;
mod frames;
mod gateway;
mod producer;
mod requests;
pub(crate) mod soak;
mod streams;
mod train;

pub(crate) use train::train;
