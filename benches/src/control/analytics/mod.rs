//! The analytics store of one node: how fast it takes a day of requests, and how fast it queries them.

mod queries;
mod run;
mod traffic;

pub(super) use run::measure;
