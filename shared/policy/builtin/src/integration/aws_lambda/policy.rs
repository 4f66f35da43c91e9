//! Compiles the `aws-lambda` policy.

use std::{sync::Arc, time::Duration};

use tidegate_expression::{Escaping, Requirements};
use tidegate_policy::{
    ApiTypes, BodyUse, CallOptions, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, Phase, PolicyKind, Protection,
};

use super::{
    config::{AwsLambdaConfig, InvocationType, LogType},
    invoke::{Lambda, invalid_response},
};
use crate::support::{
    environment_step::per_environment, escaping, half::on_either_half, outbound::absolute,
    variables::Variables,
};

/// Error key used when the function or the service failed, or did not respond.
pub const INVALID_RESPONSE: &str = "AWS_LAMBDA_INVALID_RESPONSE";

/// Error key used when the service rejected the payload.
pub const INVALID_STATUS_CODE: &str = "AWS_LAMBDA_INVALID_STATUS_CODE";

/// Error key used when a variable cannot be evaluated.
pub const VARIABLE_EXCEPTION: &str = "AWS_LAMBDA_TEMPLATE_VARIABLE_EXCEPTION";

/// Maximum response size, which is Lambda's limit for synchronous invocations.
const RESPONSE_BYTES_MAX: u64 = 6 * 1024 * 1024;

/// Invocation timeout. Functions may run longer, but clients do not wait that long.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The `aws-lambda` policy.
#[derive(Debug)]
pub struct AwsLambda;

impl PolicyKind for AwsLambda {
    const NAME: &'static str = "aws-lambda";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request, Phase::Response],
        body: BodyUse::Streams,
        protection: Protection::Custom,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Support(unsupported)];
    type Config = AwsLambdaConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        per_environment(config, Self::compile_resolved, invalid_response)
    }
}

impl AwsLambda {
    fn compile_resolved(config: AwsLambdaConfig) -> Result<Compiled, ConfigError> {
        let mut needs = Requirements::NONE;
        let mut template = |path: &str, source: Option<&str>| {
            let template = ConfigError::template(path, source.unwrap_or_default())?;
            needs |= template.needs();
            Ok::<_, ConfigError>(template)
        };
        if config.function.trim().is_empty() {
            return Err(ConfigError::new("function", "\"\"", "a name or an ARN"));
        }
        let function = template("function", Some(config.function.trim()))?;
        let access_key = template("accessKey", config.access_key.as_deref())?;
        let secret_key = template("secretKey", config.secret_key.as_deref())?;
        let payload = match config.payload.as_deref() {
            None | Some("") => None,
            source => Some(template("payload", source)?),
        };
        let (variables, variable_needs) = Variables::compile(&config.variables, "variables")?;
        // The cost of these expressions depends on the response, so it is estimated when that
        // arrives.
        needs |= variable_needs.without_cost();
        let region = region(config.region.as_deref())?;
        let policy = Lambda {
            base: base(config.endpoint.as_deref(), &region)?,
            region,
            access_key,
            secret_key,
            function,
            qualifier: config
                .qualifier
                .filter(|qualifier| !qualifier.trim().is_empty()),
            invocation: match config.invocation_type {
                InvocationType::RequestResponse => "RequestResponse",
                InvocationType::Event => "Event",
                InvocationType::DryRun => "DryRun",
            },
            log: match config.log_type {
                LogType::None => "None",
                LogType::Tail => "Tail",
            },
            payload,
            escaping: escaping::configured(config.escape_values, Escaping::Json),
            variables,
            variable_needs,
            sends_to_client: config.send_to_consumer,
            options: Arc::new(CallOptions {
                timeout: TIMEOUT,
                response_bytes_max: RESPONSE_BYTES_MAX,
                ..CallOptions::default()
            }),
        };
        Ok(on_either_half(policy, needs))
    }
}

fn unsupported(config: &AwsLambdaConfig) -> Option<ConfigError> {
    let is_blank =
        |text: &Option<String>| text.as_deref().is_none_or(|text| text.trim().is_empty());
    if !is_blank(&config.role_arn) {
        let expected = "nothing: use the keys of a user that may call the function";
        return Some(ConfigError::new("roleArn", "a role to assume", expected));
    }
    let fields = [
        ("accessKey", &config.access_key),
        ("secretKey", &config.secret_key),
    ];
    let (path, _) = fields.into_iter().find(|(_, key)| is_blank(key))?;
    let expected = "a key: the edge has no AWS credentials of its own";
    Some(ConfigError::new(path, "nothing", expected))
}

fn region(region: Option<&str>) -> Result<String, ConfigError> {
    let region = region.map(str::trim).filter(|region| !region.is_empty());
    let region = region.unwrap_or("us-east-1");
    let is_name = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if region.len() <= 64 && region.bytes().all(is_name) {
        return Ok(region.to_owned());
    }
    Err(ConfigError::new(
        "region",
        region,
        "the name of an AWS region",
    ))
}

fn base(endpoint: Option<&str>, region: &str) -> Result<String, ConfigError> {
    let endpoint = endpoint
        .map(str::trim)
        .filter(|endpoint| !endpoint.is_empty());
    let Some(endpoint) = endpoint else {
        return Ok(format!("https://lambda.{region}.amazonaws.com"));
    };
    match absolute(endpoint) {
        Ok(_) => Ok(endpoint.trim_end_matches('/').to_owned()),
        Err(reason) => Err(ConfigError::new("endpoint", reason, "an absolute URL")),
    }
}
