//! Compiles and runs the `cloud-events` policy.

use http::StatusCode;
use serde_json::Map;
use tidegate_expression::{EvalCost, Requirements, Template};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::{config::CloudEventsConfig, event};

/// Error key for an event that lacks a required attribute, or whose expression fails.
pub const FAILURE_KEY: &str = "CLOUD_EVENTS_TRANSFORMATION_ERROR";

/// Longest name of an attribute that producers should use (CloudEvents §3).
const NAME_BYTES_MAX: usize = 20;

/// Attributes that extensions cannot replace.
const CORE: [&str; 9] = [
    "id",
    "source",
    "specversion",
    "type",
    "datacontenttype",
    "dataschema",
    "subject",
    "time",
    "data",
];

/// The `cloud-events` policy.
#[derive(Debug)]
pub struct CloudEvents;

impl PolicyKind for CloudEvents {
    const NAME: &'static str = "cloud-events";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Message,
        phases: &[Phase::MessageRequest, Phase::MessageResponse],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = CloudEventsConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let fields = [
            ("id", &config.id),
            ("type", &config.kind),
            ("source", &config.source),
            ("subject", &config.subject),
        ];
        let mut attributes = Vec::new();
        for (name, source) in fields {
            if let Some(source) = source {
                attributes.push((name.to_owned(), ConfigError::template(name, source)?));
            }
        }
        for (name, source) in &config.extensions {
            let path = format!("extensions.{name}");
            let is_name = !name.is_empty()
                && name.len() <= NAME_BYTES_MAX
                && name
                    .bytes()
                    .all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit());
            if !is_name || CORE.contains(&name.as_str()) {
                let expected = format!(
                    "lower-case letters and digits, at most {NAME_BYTES_MAX}, and none of the core's names"
                );
                return Err(ConfigError::new(path, format!("{name:?}"), expected));
            }
            attributes.push((name.clone(), ConfigError::template(path, source)?));
        }
        // The content is copied, whatever the expressions read.
        let copying = Requirements {
            cost: EvalCost::Linear,
            ..Requirements::NONE
        };
        let needs = attributes
            .iter()
            .fold(copying, |needs, (_, value)| needs | value.needs());
        Ok(Compiled::inline(Attributes(attributes), needs))
    }
}

/// The configured attributes of events, by name.
#[derive(Debug)]
struct Attributes(Vec<(String, Template)>);

impl Attributes {
    fn apply(&self, exchange: &mut Exchange) -> Result<(), String> {
        let mut attributes = Map::new();
        for (name, template) in &self.0 {
            let value = template
                .evaluate_text(exchange)
                .map_err(|error| format!("{name}: {error}"))?;
            attributes.extend(
                value
                    .filter(|value| !value.is_empty())
                    .map(|value| (name.clone(), value.into())),
            );
        }
        let message = exchange.message.as_deref_mut();
        message.map_or(Ok(()), |message| event::wrap(message, attributes))
    }
}

impl InlinePolicy for Attributes {
    fn on_message(&self, exchange: &mut Exchange) -> Outcome {
        match self.apply(exchange) {
            Ok(()) => Outcome::Continue,
            Err(cause) => Outcome::fail(
                Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                    .with_key(FAILURE_KEY)
                    .with_message("Unable to transform the message into a CloudEvent")
                    .with_cause(cause),
            ),
        }
    }
}
