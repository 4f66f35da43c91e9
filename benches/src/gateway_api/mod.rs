//! Thousands of HTTPRoutes on Tidegate and on Traefik, each in a test cluster of its own.

mod contender;
mod measure;
mod routes;
mod run;

pub(crate) use run::{Arguments, run};
