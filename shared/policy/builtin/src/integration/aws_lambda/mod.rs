//! `aws-lambda`: invokes a function in addition to or instead of the endpoint.

mod config;
mod invoke;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{AwsLambdaConfig, InvocationType, LogType};
pub use policy::{AwsLambda, INVALID_RESPONSE, INVALID_STATUS_CODE, VARIABLE_EXCEPTION};
