//! Compiles and runs the `policy-assign-attributes` policy.

use tidegate_expression::{Requirements, Template, Text, Value};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, InlinePolicy, Outcome, PolicyKind, Protection,
};

use super::config::AssignAttributesConfig;
use crate::support::{failures::internal_error, half::WITH_MESSAGES};

/// The `policy-assign-attributes` policy.
#[derive(Debug)]
pub struct AssignAttributes;

impl PolicyKind for AssignAttributes {
    const NAME: &'static str = "policy-assign-attributes";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: WITH_MESSAGES,
        body: BodyUse::Streams,
        protection: Protection::Custom,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = AssignAttributesConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let mut needs = Requirements::NONE;
        let mut attributes = Vec::with_capacity(config.attributes.len());
        for (index, attribute) in config.attributes.iter().enumerate() {
            let name = attribute.name.trim();
            if name.is_empty() {
                let path = format!("attributes[{index}].name");
                return Err(ConfigError::new(path, "\"\"", "a name"));
            }
            let Some(source) = &attribute.value else {
                continue;
            };
            let value = ConfigError::template(format!("attributes[{index}].value"), source)?;
            needs |= value.needs();
            attributes.push(Assignment {
                name: Text::from(name),
                value,
            });
        }
        let policy = Assignments(attributes.into());
        Ok(Compiled::inline(policy, needs))
    }
}

#[derive(Debug)]
struct Assignments(Box<[Assignment]>);

#[derive(Debug)]
struct Assignment {
    name: Text,
    value: Template,
}

impl Assignments {
    /// Sets the attributes in order; each value sees those set before it.
    fn apply(&self, exchange: &mut Exchange) -> Outcome {
        for Assignment { name, value } in &self.0 {
            let value = match value.evaluate(exchange) {
                // As in the reference engine, a null value is skipped.
                Ok(Value::Null) => continue,
                Ok(value) => value,
                Err(error) if error.is_missing_secret() => {
                    return internal_error(error.to_string());
                }
                Err(error) => {
                    tracing::debug!(%error, name = name.as_str(), "attribute not set");
                    continue;
                }
            };
            let attributes = match &mut exchange.message {
                Some(message) => &mut message.attributes,
                None => &mut exchange.attributes,
            };
            if !attributes.set(name, value) {
                return internal_error("too many attributes");
            }
        }
        Outcome::Continue
    }
}

impl InlinePolicy for Assignments {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        self.apply(exchange)
    }

    fn on_response(&self, exchange: &mut Exchange) -> Outcome {
        self.apply(exchange)
    }

    fn on_message(&self, exchange: &mut Exchange) -> Outcome {
        self.apply(exchange)
    }
}
