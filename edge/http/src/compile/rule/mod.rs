//! Compiles what the rule of a route does with a request: its backends, filters, timeouts and retries. All its text is
//! literal. Source: Kubernetes Gateway API 1.6.

mod action;
mod filters;
mod headers;
mod location;
#[cfg(test)]
mod tests;
mod upstreams;

pub(crate) use self::{
    action::{Choice, RuleAction},
    upstreams::{RuleContext, Upstreams},
};
