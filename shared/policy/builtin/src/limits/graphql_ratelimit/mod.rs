//! `policy-graphql-ratelimit`: limits the cost of GraphQL queries instead of the number of
//! requests.

mod config;
mod cost;
mod policy;
mod request;
#[cfg(test)]
mod tests;

pub use config::GraphqlRatelimitConfig;
pub use policy::{GraphqlRatelimit, MAX_COST_KEY};
