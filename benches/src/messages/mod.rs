//! Compares message APIs with a bridge on Vert.x and the Java Kafka client.

mod gateways;
mod load;
mod run;
pub(crate) mod webhooks;

pub(crate) use run::run;
