//! Compares the HTTP data plane with nginx, HAProxy, Envoy and Pingora.

mod edge;
mod envoy;
mod haproxy;
mod instructions;
mod load;
mod nginx;
mod pingora;
mod redis;
mod report;
mod run;
mod tracing;

pub(crate) use load::Target;
pub(crate) use run::{Task, run};
