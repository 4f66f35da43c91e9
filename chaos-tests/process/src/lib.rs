//! Runs the real binaries in an isolated network and injects faults while clients write and send
//! requests through the edges.
//!
//! - [`scenarios`]: the fault scenarios.
//! - [`world`]: one run of one scenario.
//! - [`cluster`]: nodes and edges as processes, each on its own host; [`network`]: the links
//!   between them.
//! - [`process`] and `interposer`: process, disk and clock faults.
//! - [`workload`]: client load and its invariants.
//! - [`report`] and [`timeline`]: results and event log.
//! - [`sandbox`]: the namespaces that isolate a run from the machine.

#![warn(missing_docs)]

mod access;
pub mod cluster;
pub mod delay_line;
mod interposer;
pub mod network;
pub mod process;
pub mod report;
pub mod runner;
pub mod sandbox;
pub mod scenarios;
pub mod timeline;
pub mod workload;
pub mod world;
