//! The Kafka gateway beside the same cluster without one and with Kroxylicious: how much passes, how long a message takes, and
//! what the edge spends.

mod edge;
mod kroxylicious;
mod load;
mod report;
mod run;

pub(crate) use run::run;
