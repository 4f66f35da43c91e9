//! Compares an edge with the gateway of Gravitee's test SDK: CPU time, memory and start-up time.

mod jvm;
mod load;
mod report;
mod run;
mod workload;

pub(crate) use run::{Arguments, run};
