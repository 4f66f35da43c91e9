//! Compares the Kafka gateway with direct broker access and Kroxylicious: throughput, latency and
//! resource use.

mod edge;
pub(crate) mod encryption;
mod idle;
mod load;
pub(crate) mod relay;
mod report;
mod run;
pub(crate) mod writes;

pub(crate) use run::run;
