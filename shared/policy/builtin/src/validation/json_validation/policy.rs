//! Compiles and runs the `json-validation` policy.

use std::error::Error;
use std::sync::Arc;

use http::StatusCode;
use jsonschema::{Draft, Retrieve, Uri};
use serde_json::Value;
use tidegate_expression::{Template, Text};
use tidegate_policy::{
    CompileContext, Compiled, ConfigError, Exchange, Failure, Outcome, Phase, PolicyKind, Progress,
    Services,
};

use super::config::JsonValidationConfig;
use crate::support::failures::{internal_error, let_pass};
use crate::support::half::{EitherHalf, Half, on_either_half};
use crate::support::schema_registry::Referenced;
use crate::validation::json_schema::Schema;

/// Longest schema in bytes.
const SCHEMA_BYTES_MAX: usize = 1024 * 1024;

/// Most characters of a violation in the log.
const CAUSE_CHARACTERS_MAX: usize = 500;

/// The kind of policy.
#[derive(Debug)]
pub struct JsonValidation;

impl PolicyKind for JsonValidation {
    const NAME: &'static str = "json-validation";
    const PHASES: &'static [Phase] = &[Phase::Request, Phase::Response];
    type Config = JsonValidationConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let error_message = config
            .error_message
            .as_deref()
            .filter(|message| !message.is_empty())
            .map(|message| ConfigError::template("errorMessage", message))
            .transpose()?;
        let mut needs = Half::needs_in(ctx.phase);
        if let Some(message) = &error_message {
            needs |= message.needs();
        }
        let policy = Validation {
            schema: Arc::new(compile_schema(&config.schema, &[])?),
            error_message,
            lets_responses_pass: config.straight_respond_mode.unwrap_or(false),
        };
        Ok(on_either_half(policy, needs))
    }
}

/// Compiles a schema, which may refer to some others; nothing is fetched.
pub(crate) fn compile_schema(text: &str, others: &[Referenced]) -> Result<Schema, ConfigError> {
    let refused = |found: String, expected: &str| ConfigError::new("schema", found, expected);
    let texts = others.iter().map(|other| other.text.len());
    let bytes = text.len() + texts.sum::<usize>();
    if bytes > SCHEMA_BYTES_MAX {
        let expected = format!("at most {SCHEMA_BYTES_MAX} bytes");
        return Err(refused(format!("{bytes} bytes"), &expected));
    }
    let read = |text: &str| {
        let schema = serde_json::from_str::<Value>(text);
        schema.map_err(|error| refused(error.to_string(), "a JSON schema as text"))
    };
    let schema = read(text)?;
    let dialect = schema.get("$schema").and_then(Value::as_str);
    if dialect.is_some_and(|dialect| dialect.contains("draft-03")) {
        return Err(refused(
            "draft 3".to_owned(),
            "JSON schema draft 4 or newer",
        ));
    }
    let mut options = jsonschema::options();
    if dialect.is_none_or(|dialect| dialect.ends_with("json-schema.org/schema#")) {
        options = options.with_draft(Draft::Draft4);
    }
    if !others.is_empty() {
        let others = others.iter();
        let others =
            others.map(|other| Ok::<_, ConfigError>((other.name.clone(), read(&other.text)?)));
        options = options.with_retriever(Others(others.collect::<Result<_, _>>()?));
    }
    Schema::compile(&options, &schema, &schema)
        .map_err(|error| refused(error, "a valid JSON schema"))
}

/// Schemas that another one refers to by these names.
struct Others(Vec<(String, Value)>);

impl Retrieve for Others {
    fn retrieve(&self, uri: &Uri<String>) -> Result<Value, Box<dyn Error + Send + Sync>> {
        // A name that is no whole URI was made one, by the id of the schema that has it.
        let is_meant = |name: &str| {
            let before = uri.as_str().strip_suffix(name.trim_start_matches("./"));
            before.is_some_and(|before| before.is_empty() || before.ends_with('/'))
        };
        let found = self.0.iter().find(|(name, _)| is_meant(name));
        let found = found.map(|(_, schema)| schema.clone());
        found.ok_or_else(|| format!("{uri} is not among its references").into())
    }
}

#[derive(Debug)]
struct Validation {
    schema: Arc<Schema>,
    error_message: Option<Template>,
    lets_responses_pass: bool,
}

/// What a half answers to a broken body.
struct Refusal {
    status: StatusCode,
    format_key: &'static str,
    payload_key: &'static str,
    message: &'static str,
}

const OF_REQUEST: Refusal = Refusal {
    status: StatusCode::BAD_REQUEST,
    format_key: "JSON_INVALID_FORMAT",
    payload_key: "JSON_INVALID_PAYLOAD",
    message: "Bad Request",
};

const OF_RESPONSE: Refusal = Refusal {
    status: StatusCode::INTERNAL_SERVER_ERROR,
    format_key: "JSON_INVALID_RESPONSE_FORMAT",
    payload_key: "JSON_INVALID_RESPONSE_PAYLOAD",
    message: "Internal Error",
};

/// Why a body is refused.
enum Fault {
    /// It is no JSON.
    Format(String),
    /// It does not fit the schema.
    Payload(String),
}

fn check(schema: &Schema, body: &[u8]) -> Result<(), Fault> {
    let value: Value =
        serde_json::from_slice(body).map_err(|error| Fault::Format(error.to_string()))?;
    match schema.fault(&value) {
        None => Ok(()),
        Some(cause) => Err(Fault::Payload(cause)),
    }
}

impl EitherHalf for Validation {
    fn run<'a>(
        &'a self,
        half: Half,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        // As the reference engine has it, there is nothing to check in a message without a body.
        let Some(body) = half.body(exchange).cloned() else {
            return Progress::CONTINUE;
        };
        Progress::waiting(async move {
            let effort = self.schema.effort(body.len());
            let checking = services.work(effort, &self.schema, move |schema| check(schema, &body));
            match checking.await {
                Ok(checked) => self.outcome(half, exchange, checked),
                Err(unfinished) => internal_error(unfinished),
            }
        })
    }
}

impl Validation {
    fn outcome(&self, half: Half, exchange: &mut Exchange, checked: Result<(), Fault>) -> Outcome {
        let Err(fault) = checked else {
            return Outcome::Continue;
        };
        let refusal = match half {
            Half::Request => &OF_REQUEST,
            Half::Response => &OF_RESPONSE,
        };
        let (key, cause) = match fault {
            Fault::Format(cause) => (refusal.format_key, cause),
            Fault::Payload(cause) => (refusal.payload_key, cause),
        };
        let cause: String = cause.chars().take(CAUSE_CHARACTERS_MAX).collect();
        if half == Half::Response && self.lets_responses_pass {
            return let_pass(exchange, format!("{key}: {cause}"));
        }
        let mut failure = Failure::new(refusal.status).with_key(key).with_cause(cause);
        let configured = self
            .error_message
            .as_ref()
            .and_then(|template| template.evaluate_text(exchange).ok().flatten());
        match configured {
            Some(text) => {
                failure.message = Some(Text::from(text.into_owned()));
                failure.content_type = Some(Text::constant("application/json"));
            }
            None => failure.message = Some(Text::constant(refusal.message)),
        }
        Outcome::fail(failure)
    }
}
