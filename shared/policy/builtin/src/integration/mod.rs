//! Policies that call another system.

pub mod aws_lambda;
pub mod aws_signature;
pub mod data_cache;
pub mod http_callout;
