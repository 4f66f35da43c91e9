//! Compiles and runs the `transform-queryparams` policy.

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use tidegate_expression::{Condition, Requirements, Template, Text};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::config::TransformQueryparamsConfig;
use crate::support::{caller_value::CallerValue, failures::internal_error};

/// Characters to escape in a value, which would terminate the query or start another parameter.
const VALUE: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'&')
    .add(b';')
    .add(b'<')
    .add(b'>');

/// In a name, `=` is escaped too.
const NAME: &AsciiSet = &VALUE.add(b'=');

/// The `transform-queryparams` policy.
#[derive(Debug)]
pub struct TransformQueryparams;

impl PolicyKind for TransformQueryparams {
    const NAME: &'static str = "transform-queryparams";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = TransformQueryparamsConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let mut needs = Requirements::NONE;
        let mut set = Vec::with_capacity(config.add_query_parameters.len());
        for (index, parameter) in config.add_query_parameters.iter().enumerate() {
            let (false, Some(source)) = (parameter.name.trim().is_empty(), &parameter.value) else {
                continue;
            };
            let path = format!("addQueryParameters[{index}].value");
            let value = ConfigError::template(path, source)?;
            needs |= value.needs();
            set.push(Parameter {
                name: parameter_name(&parameter.name),
                caller_value: CallerValue::of(&value, source),
                value,
                keeps_values: parameter.append_to_existing_array,
            });
        }
        let remove = config.remove_query_parameters.iter();
        let policy = Transformation {
            clears: config.clear_all,
            set: set.into(),
            remove: remove
                .filter(|name| !config.clear_all && !name.trim().is_empty())
                .map(|name| name.as_str().into())
                .collect(),
        };
        Ok(Compiled::inline(policy, needs))
    }
}

#[derive(Debug)]
struct Transformation {
    clears: bool,
    set: Box<[Parameter]>,
    remove: Box<[Box<str>]>,
}

#[derive(Debug)]
struct Parameter {
    name: Text,
    value: Template,
    caller_value: CallerValue,
    keeps_values: bool,
}

impl InlinePolicy for Transformation {
    fn on_skipped(&self, _phase: Phase, condition: &Condition, exchange: &mut Exchange) {
        for parameter in &self.set {
            if parameter.caller_value.is_reserved(condition) {
                exchange.request.query.remove_received(&parameter.name);
            }
        }
    }

    /// Each value sees the parameters as the ones before it left them.
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        if self.clears {
            exchange.request.query.clear();
        }
        for parameter in &self.set {
            let value = match parameter.value.evaluate_text(exchange) {
                Ok(Some(value)) => Some(parameter_value(&value)),
                Err(error) if error.is_missing_secret() => {
                    return internal_error(error.to_string());
                }
                // Any other value that fails to evaluate is skipped, as in the reference engine.
                Ok(None) | Err(_) => None,
            };
            let query = &mut exchange.request.query;
            if parameter.keeps_values && value.is_some() {
                query.append(parameter.name.clone(), value);
            } else if value.is_some() {
                query.set(&parameter.name, value);
            }
            if !parameter.keeps_values || parameter.caller_value != CallerValue::None {
                query.remove_received(&parameter.name);
            }
        }
        for name in &self.remove {
            exchange.request.query.remove(name);
        }
        Outcome::Continue
    }
}

/// Percent-encodes a parameter name.
pub(crate) fn parameter_name(text: &str) -> Text {
    Text::from(utf8_percent_encode(text, NAME).to_string())
}

/// Percent-encodes a parameter value.
pub(crate) fn parameter_value(text: &str) -> Text {
    Text::from(utf8_percent_encode(text, VALUE).to_string())
}
