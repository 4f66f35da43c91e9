//! Compiles and runs the `latency` policy.

use std::time::Duration;

use tidegate_expression::Requirements;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, Exchange, Outcome, Phase, PolicyKind, Progress, Protection, Services,
};

use super::config::{LatencyConfig, LatencyUnit};

/// Maximum delay, far above any request timeout.
const TIME_MAX: Duration = Duration::from_secs(3600);

/// The `latency` policy.
#[derive(Debug)]
pub struct Latency;

impl PolicyKind for Latency {
    const NAME: &'static str = "latency";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[
            Phase::Request,
            Phase::MessageRequest,
            Phase::MessageResponse,
        ],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = LatencyConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let number = config.time.unwrap_or(100);
        let time = match config.time_unit {
            LatencyUnit::Milliseconds => Duration::from_millis(number),
            LatencyUnit::Seconds => Duration::from_secs(number),
        };
        if time > TIME_MAX {
            return Err(ConfigError::new(
                "time",
                number.to_string(),
                "at most an hour",
            ));
        }
        Ok(Compiled::asynchronous(Wait(time), Requirements::NONE))
    }
}

#[derive(Debug)]
struct Wait(Duration);

impl AsyncPolicy for Wait {
    fn on_request<'a>(
        &'a self,
        _exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        if self.0.is_zero() {
            return Progress::CONTINUE;
        }
        let sleep = services.tasks.sleep(self.0);
        Progress::waiting(async move {
            sleep.await;
            Outcome::Continue
        })
    }

    fn on_message<'a>(
        &'a self,
        _phase: Phase,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        self.on_request(exchange, services)
    }
}
