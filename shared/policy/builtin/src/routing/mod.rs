//! Policies that choose, repeat or replace the call of the endpoint.

pub mod cache;
pub mod circuit_breaker;
pub mod dynamic_routing;
pub mod http_redirect;
mod intercept;
pub mod interrupt;
pub mod latency;
pub mod mock;
pub mod retry;
pub mod shared_policy_group;
pub mod traffic_shadowing;
