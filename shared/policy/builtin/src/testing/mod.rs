//! An exchange for tests, and running the examples of the READMEs.

mod compile;
pub(crate) mod fakes;
mod http;
mod kafka;

pub(crate) use compile::{chain, compile, example, refusal};
pub(crate) use http::{exchange, failure, run, run_with, services};
pub(crate) use kafka::{apply, bind, connection, names, record};
