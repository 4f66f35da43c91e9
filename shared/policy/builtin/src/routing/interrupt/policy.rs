//! Compiles and runs the `policy-interrupt` policy.

use http::StatusCode;
use tidegate_expression::{Requirements, Template, Text, Value};
use tidegate_model::{Notice, NoticeCode};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Outcome, Phase, Placement, PolicyKind, Protection, StepReport,
};

use super::config::{InterruptConfig, InterruptScope};

/// The `policy-interrupt` policy.
#[derive(Debug)]
pub struct Interrupt;

impl PolicyKind for Interrupt {
    const NAME: &'static str = "policy-interrupt";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request, Phase::Response],
        body: BodyUse::Configurable,
        protection: Protection::Access,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(check_placement)];
    type Config = InterruptConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let mut needs = Requirements::NONE;
        let mut variables = Vec::with_capacity(config.variables.len());
        for (index, variable) in config.variables.iter().enumerate() {
            let Some(value) = &variable.value else {
                continue;
            };
            let value = ConfigError::template(format!("variables[{index}].value"), value)?;
            needs |= value.needs();
            variables.push((Text::from(variable.name.as_str()), value));
        }
        let number = config.status_code.unwrap_or(500);
        let status = StatusCode::from_u16(number)
            .ok()
            .filter(|_| (300..=599).contains(&number))
            .ok_or_else(|| {
                ConfigError::new("statusCode", number.to_string(), "a status from 300 to 599")
            })?;
        let phase = match config.scope {
            None => ctx.phase,
            Some(InterruptScope::Request) => Phase::Request,
            Some(InterruptScope::Response) => Phase::Response,
            Some(InterruptScope::RequestContent) => {
                needs.request_content = true;
                Phase::Request
            }
            Some(InterruptScope::ResponseContent) => {
                needs.response_content = true;
                Phase::Response
            }
        };
        if phase != ctx.phase {
            return Ok(Compiled::inline(NoOp, Requirements::NONE));
        }
        let policy = Interruption {
            status,
            key: config.error_key.map(Text::from),
            message: config.message.map(Text::from),
            variables: variables.into(),
        };
        Ok(Compiled::inline(policy, needs))
    }
}

fn check_placement(config: &InterruptConfig, placement: &Placement<'_>, report: &mut StepReport) {
    let phase = match config.scope {
        None => return,
        Some(InterruptScope::Request | InterruptScope::RequestContent) => Phase::Request,
        Some(InterruptScope::Response | InterruptScope::ResponseContent) => Phase::Response,
    };
    if placement.phase != Some(phase) {
        let notice = Notice::new(
            NoticeCode::UnusedStep,
            "configuration.scope",
            "the step does nothing, because its scope is the other phase",
        );
        report
            .notices
            .push(notice.with_remedy("Remove `scope`, or move the step."));
    }
}

/// No-op for a step whose scope is the other phase.
#[derive(Debug)]
struct NoOp;

impl InlinePolicy for NoOp {}

#[derive(Debug)]
struct Interruption {
    status: StatusCode,
    key: Option<Text>,
    message: Option<Text>,
    variables: Box<[(Text, Template)]>,
}

impl Interruption {
    fn interrupt(&self, exchange: &Exchange) -> Outcome {
        let parameters = self.variables.iter().filter_map(|(name, value)| {
            let text = value.evaluate(exchange).ok()?.to_text()?;
            Some((name.clone(), Value::from(text)))
        });
        let mut failure = Failure::new(self.status);
        failure.message.clone_from(&self.message);
        failure.key.clone_from(&self.key);
        failure.parameters = parameters.collect();
        Outcome::fail(failure)
    }
}

impl InlinePolicy for Interruption {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        self.interrupt(exchange)
    }

    fn on_response(&self, exchange: &mut Exchange) -> Outcome {
        self.interrupt(exchange)
    }
}
