//! Compiles and runs the `policy-http-callout` policy.

use std::rc::Rc;

use bytes::Bytes;
use http::StatusCode;
use tidegate_expression::{Condition, Requirements, Template, Text};
use tidegate_policy::{
    ApiTypes, BodyUse, CallError, CallOptions, CallerUse, Check, CompileContext, Compiled,
    ConfigError, CostEstimate, Declaration, Exchange, Failure, OutboundCall, Outcome, Phase,
    Placement, PolicyKind, Progress, Protection, Services, StepReport,
};

use super::config::HttpCalloutConfig;
use crate::support::failures::offload_failure;
use crate::support::{
    half::{EitherHalf, MessageSide, on_either_half},
    outbound::{CallConfig, CompiledCall},
    variables::{Variable, Variables},
};

/// Error key for a response that meets the error condition.
pub const EXIT_KEY: &str = "CALLOUT_EXIT_ON_ERROR";

/// Error key for a failed call or an unusable response.
pub const ERROR_KEY: &str = "CALLOUT_HTTP_ERROR";

const ERROR_CONDITION: &str = "{#calloutResponse.status >= 400 and #calloutResponse.status <= 599}";

/// The `policy-http-callout` policy.
#[derive(Debug)]
pub struct HttpCallout;

impl PolicyKind for HttpCallout {
    const NAME: &'static str = "policy-http-callout";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request, Phase::Response],
        body: BodyUse::Streams,
        protection: Protection::Custom,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(check_placement)];
    type Config = HttpCalloutConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let (call, mut needs) = CompiledCall::compile(CallConfig {
            method: config.method.as_deref().unwrap_or("GET"),
            url: &config.url,
            headers: &config.headers,
            body: config.body.as_deref(),
            escape_values: config.escape_values,
            options: CallOptions {
                use_system_proxy: config.use_system_proxy,
                ..CallOptions::default()
            },
        })?;
        let (variables, variable_needs) = Variables::compile(&config.variables, "variables")?;
        let (exit, exit_needs) = Exit::compile(&config)?;
        let response_needs = variable_needs | exit_needs;
        // The cost of these expressions depends on the response, so it is estimated when that
        // arrives.
        needs |= response_needs.without_cost();
        let policy = Callout {
            call,
            is_fire_and_forget: config.fire_and_forget,
            handler: ResponseHandler {
                variables,
                exit: config.exit_on_error.then_some(exit),
                needs: response_needs,
            },
        };
        Ok(on_either_half(policy, needs))
    }
}

fn check_placement(config: &HttpCalloutConfig, _: &Placement<'_>, report: &mut StepReport) {
    if config.exit_on_error {
        report.protection = Protection::Access;
    }
}

#[derive(Debug)]
struct Callout {
    call: CompiledCall,
    is_fire_and_forget: bool,
    handler: ResponseHandler,
}

/// Processes the callout's response.
#[derive(Clone, Debug)]
struct ResponseHandler {
    variables: Variables,
    exit: Option<Exit>,
    /// The data that the expressions read besides the response.
    needs: Requirements,
}

/// When and how to fail the exchange.
#[derive(Clone, Debug)]
struct Exit {
    condition: Condition,
    status: StatusCode,
    content: Option<Template>,
}

impl Exit {
    fn compile(config: &HttpCalloutConfig) -> Result<(Self, Requirements), ConfigError> {
        let condition = config
            .error_condition
            .as_deref()
            .filter(|condition| !condition.trim().is_empty())
            .unwrap_or(ERROR_CONDITION);
        let condition = ConfigError::condition("errorCondition", condition)?;
        let content = config
            .error_content
            .as_deref()
            .map(|content| ConfigError::template("errorContent", content))
            .transpose()?;
        let mut needs = condition.needs();
        if let Some(content) = &content {
            needs |= content.needs();
        }
        let number = config.error_status_code.map_or(500, |status| status.0);
        let status = u16::try_from(number)
            .ok()
            .filter(|number| (200..=599).contains(number))
            .and_then(|number| StatusCode::from_u16(number).ok())
            .ok_or_else(|| {
                let expected = "a status from 200 to 599";
                ConfigError::new("errorStatusCode", number.to_string(), expected)
            })?;
        let exit = Self {
            condition,
            status,
            content,
        };
        Ok((exit, needs))
    }
}

impl EitherHalf for Callout {
    fn run<'a>(
        &'a self,
        _half: MessageSide,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let call = match self.call.evaluate(exchange) {
            Ok(call) => call,
            Err(cause) => return Progress::Done(self.handler.call_failure(cause)),
        };
        if self.is_fire_and_forget {
            send_and_forget(call, services);
            return Progress::CONTINUE;
        }
        Progress::waiting(async move {
            let response = match services.http.send(call).await {
                Ok(response) => response,
                Err(CallError::Overloaded(shed)) => return Outcome::Fail(shed.into()),
                Err(error) => return self.handler.call_failure(error),
            };
            if self.handler.is_ignored() {
                return Outcome::Continue;
            }
            let effort = exchange.effort(self.handler.needs);
            let effort = effort.max(CostEstimate::for_bytes(response.body().len()));
            let reading = exchange.run_or_offload(
                services,
                effort,
                &self.handler,
                move |handler, exchange| handler.read(exchange, &response),
            );
            reading.await.unwrap_or_else(offload_failure)
        })
    }
}

impl ResponseHandler {
    fn is_ignored(&self) -> bool {
        self.variables.is_empty() && self.exit.is_none()
    }

    fn read(&self, exchange: &mut Exchange, response: &http::Response<Bytes>) -> Outcome {
        let variable = Variable::response("calloutResponse", response);
        if let Some(exit) = &self.exit {
            match exit.condition.evaluate(&variable.scope_with(exchange)) {
                Ok(false) => {}
                Ok(true) => return exit.outcome(exchange, &variable),
                // Fail closed: the callout may be an authorisation check.
                Err(error) => return self.call_failure(format!("errorCondition: {error}")),
            }
        }
        match self.variables.set(exchange, &variable) {
            Ok(()) => Outcome::Continue,
            Err(cause) => self.call_failure(cause),
        }
    }

    /// Builds the failure for a missing or unusable response, which applies even without
    /// `exitOnError`.
    fn call_failure(&self, cause: impl std::fmt::Display) -> Outcome {
        let status = self
            .exit
            .as_ref()
            .map_or(StatusCode::INTERNAL_SERVER_ERROR, |exit| exit.status);
        Outcome::fail(
            Failure::new(status)
                .with_key(ERROR_KEY)
                .with_message(Text::constant("An error occurred while invoking URL"))
                .with_cause(cause),
        )
    }
}

impl Exit {
    fn outcome(&self, exchange: &Exchange, variable: &Variable) -> Outcome {
        let failure = Failure::new(self.status).with_key(EXIT_KEY);
        let content = match &self.content {
            None => Ok(None),
            Some(content) => content.evaluate_text(&variable.scope_with(exchange)),
        };
        Outcome::fail(match content {
            Ok(Some(content)) => failure.with_message(content.into_owned()),
            Ok(None) => failure.with_message(Text::constant("Request is terminated.")),
            Err(error) => failure
                .with_message(Text::constant("Request is terminated."))
                .with_cause(error),
        })
    }
}

fn send_and_forget(call: OutboundCall, services: &Services) {
    let http = Rc::clone(&services.http);
    let task = async move {
        if let Err(error) = http.send(call).await {
            tracing::debug!(%error, "fire-and-forget callout failed");
        }
    };
    if let Err(error) = services.spawn(task) {
        tracing::debug!(%error, "cannot start fire-and-forget callout");
    }
}
