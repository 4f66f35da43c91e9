//! Compiles and runs the `policy-request-validation` policy.

use http::StatusCode;
use serde::Serialize;
use tidegate_expression::{Requirements, Template, Text, Value};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::{
    config::{RequestValidationConfig, RequestValidationScope},
    constraint::Constraint,
    input,
};
use crate::validation::threat::{has_other_type, unsupported_media_type};

/// The `policy-request-validation` policy.
#[derive(Debug)]
pub struct RequestValidation;

impl PolicyKind for RequestValidation {
    const NAME: &'static str = "policy-request-validation";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Configurable,
        protection: Protection::Validation,
        caller: CallerUse::None,
    };
    // Its rules can deny any request, not only malformed content.
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(|_, _, report| {
        report.protection = Protection::Access
    })];
    type Config = RequestValidationConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let mut needs = Requirements::NONE;
        let mut rules = Vec::with_capacity(config.rules.len());
        let mut formats = Vec::new();
        for (index, rule) in config.rules.iter().enumerate() {
            let input = ConfigError::template(format!("rules[{index}].input"), &rule.input)?;
            let constraint =
                Constraint::compile(&rule.constraint, &format!("rules[{index}].constraint"))?;
            needs |= input.needs() | constraint.needs();
            if config.reject_other_types == Some(true) {
                formats.extend(input::body_formats(&input, &rule.input));
            }
            rules.push(Rule {
                input,
                is_required: rule.is_required.unwrap_or(true),
                constraint,
            });
        }
        match config.scope {
            None | Some(RequestValidationScope::Request) => {}
            Some(RequestValidationScope::RequestContent) => needs.request_content = true,
            Some(RequestValidationScope::Response | RequestValidationScope::ResponseContent) => {
                rules.clear();
                formats.clear();
                needs = Requirements::NONE;
            }
        }
        formats.sort_unstable();
        formats.dedup();
        let policy = Validation {
            status: config
                .status
                .map_or(StatusCode::BAD_REQUEST, |status| status.0),
            rules: rules.into(),
            formats: formats.into(),
        };
        Ok(Compiled::inline(policy, needs))
    }
}

#[derive(Debug)]
struct Validation {
    status: StatusCode,
    rules: Box<[Rule]>,
    /// The formats of which a body must have the type; empty if any type will do.
    formats: Box<[&'static str]>,
}

#[derive(Debug)]
struct Rule {
    input: Template,
    is_required: bool,
    constraint: Constraint,
}

impl Rule {
    fn check(&self, exchange: &Exchange) -> Result<(), String> {
        let value = input::evaluate(&self.input, exchange)?;
        let is_present = value.as_deref().is_some_and(|value| !value.is_empty());
        if !is_present && !self.is_required {
            return Ok(());
        }
        self.constraint.check(value.as_deref(), exchange)
    }
}

/// Body of the error response.
#[derive(Serialize)]
struct Report<'r> {
    message: &'static str,
    constraints: &'r [String],
}

impl InlinePolicy for Validation {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        if !self.formats.is_empty() && has_other_type(&exchange.request, &self.formats) {
            let names: Vec<_> = self
                .formats
                .iter()
                .map(|format| format.to_ascii_uppercase())
                .collect();
            return unsupported_media_type(&names.join(" or "));
        }
        let check = |exchange: &Exchange| -> Vec<String> {
            self.rules
                .iter()
                .filter_map(|rule| rule.check(exchange).err())
                .collect()
        };
        let mut violations = check(exchange);
        if violations.is_empty() {
            violations = exchange.with_overridden_method(check).unwrap_or_default();
        }
        // Most endpoints do not split at `;`, and would get the rest of a value unchecked.
        if violations.is_empty()
            && exchange
                .request
                .query
                .to_text()
                .is_some_and(|text| text.contains(';'))
        {
            let query = exchange.request.query.clone();
            exchange.request.query.reread_without_semicolons();
            violations = check(exchange);
            exchange.request.query = query;
        }
        if violations.is_empty() {
            return Outcome::Continue;
        }
        let report = serde_json::to_string(&Report {
            message: "Request is not valid according to constraint rules",
            constraints: &violations,
        });
        let mut failure = Failure::new(self.status)
            .with_key("REQUEST_VALIDATION_INVALID")
            .with_message(report.unwrap_or_default());
        let violations = Value::list(violations.into_iter().map(Value::from));
        failure.parameters = vec![(Text::constant("violations"), violations)];
        Outcome::fail(failure)
    }
}
