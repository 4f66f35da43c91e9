//! Routes a host and path to an API. Built once per configuration, read by every request.
//!
//! An acceptor is a path that ends in `/`, with or without a host. Acceptors of the request's host
//! are tried before hostless ones; within a table the longest prefix wins. Paths compare as raw
//! bytes (percent-encoding untouched, case-sensitive), hosts ignore ASCII case and a trailing dot.

mod builder;
#[cfg(test)]
mod claim_tests;
mod host;
mod path_table;
mod router;
mod servers;
#[cfg(test)]
mod tests;

pub use self::{
    builder::{Duplicate, RouterBuilder, normalise},
    router::{Match, Router, path_info},
    servers::{BoundAcceptor, Routers, build},
};
