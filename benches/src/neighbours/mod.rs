//! Overloads one API in several ways, and measures what that does to another API and to the gateway's memory.

mod backend;
mod cases;
mod client;
mod gateways;
mod load;
mod measure;
mod report;
mod run;
mod wire;

pub(crate) use run::{Arguments, run};
