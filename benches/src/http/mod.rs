//! Compares the HTTP data plane with nginx, HAProxy and Envoy.

mod api;
mod chart;
mod check;
mod compare;
mod contender;
mod edge;
mod envoy;
mod filters;
pub(crate) mod h2load;
mod haproxy;
mod instructions;
mod issuer;
mod load;
mod nginx;
mod redis;
pub(crate) mod relay;
mod report;
mod run;
mod setup;
mod tracing;
mod workers;
mod workload;

pub(crate) use api::{EndpointGroup, HttpApi};
pub(crate) use compare::with_edge;
pub(crate) use edge::{Edge, definition, jwt_security, metric_total, path_text};
pub(crate) use envoy::start as start_envoy;
pub(crate) use issuer::{CLIENT_ID, Issuer, sign_rs256};
pub(crate) use load::Target;
pub(crate) use nginx::{start_site, start_unbuffered, start_with_njs};
pub(crate) use report::{envoy_version, nginx_version};
pub(crate) use run::{Arguments, run};
