//! Configuration of `aws-lambda`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
use crate::support::environment::{EnvironmentFields, Field};
use crate::support::variables::VariableConfig;

/// Invokes an AWS Lambda function in addition to or instead of the endpoint.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct AwsLambdaConfig {
    /// Region of the function. Default `us-east-1`.
    #[schemars(extend("default" = "us-east-1"))]
    pub region: Option<String>,
    /// Access key, with expressions.
    #[schemars(extend("x-sensitive" = true, "x-secret-references" = true))]
    pub access_key: Option<String>,
    /// Secret key, with expressions.
    #[schemars(extend("x-secret" = true, "x-secret-references" = true))]
    pub secret_key: Option<String>,
    /// Role to assume. Not supported: a step that sets it cannot be deployed.
    pub role_arn: Option<String>,
    /// Name of the session of the role.
    pub role_session_name: Option<String>,
    /// Name or ARN of the function, with expressions.
    pub function: String,
    /// Version or alias of the function.
    pub qualifier: Option<String>,
    /// How the function is called.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<InvocationType>")]
    #[schemars(extend("default" = "RequestResponse"))]
    pub invocation_type: InvocationType,
    /// Whether the response includes the tail of the function's log.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<LogType>")]
    #[schemars(extend("default" = "None"))]
    pub log_type: LogType,
    /// Payload for the function, with expressions.
    pub payload: Option<String>,
    /// Whether the values of expressions in `payload` are escaped for JSON.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true, "x-since" = 9, "x-access-neutral" = true))]
    #[schemars(extend("x-applies" = {"with": "payload", "expression": true}))]
    pub escape_values: bool,
    /// Attributes to set; their expressions see `#lambdaResponse`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<VariableConfig>>")]
    pub variables: Vec<VariableConfig>,
    /// Whether the function's response is sent to the client.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub send_to_consumer: bool,
    /// Base URL of the service, if it is not the one of the region.
    pub endpoint: Option<String>,
}

/// How a function is called.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
pub enum InvocationType {
    /// Invoke synchronously and wait for the response.
    #[default]
    RequestResponse,
    /// Queue an asynchronous invocation.
    Event,
    /// Only validate the invocation.
    DryRun,
}

/// How much of the function's log the response includes.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
pub enum LogType {
    /// No log.
    #[default]
    None,
    /// The tail of the log.
    Tail,
}

impl EnvironmentFields for AwsLambdaConfig {
    fn fields(&mut self) -> Vec<Field<'_>> {
        vec![
            Field::new("region", self.region.as_mut(), ""),
            Field::new("endpoint", self.endpoint.as_mut(), ""),
            Field::new("qualifier", self.qualifier.as_mut(), ""),
        ]
    }
}
