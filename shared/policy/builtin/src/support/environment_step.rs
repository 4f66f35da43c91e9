//! A whole step that is compiled again when the values of its environment change.

use tidegate_policy::{
    Compiled, CompiledPolicy, ConfigError, Exchange, Outcome, Progress, Services,
};

use super::{
    environment::{EnvironmentFields, PerEnvironment, with_placeholders},
    half::{EitherHalf, MessageSide, on_either_half},
};

/// Compiles an asynchronous step of the request or response phase. While a value is absent or invalid, requests end with `fail`.
pub(crate) fn per_environment<C: EnvironmentFields>(
    config: C,
    compile: fn(C) -> Result<Compiled, ConfigError>,
    fail: fn(String) -> Outcome,
) -> Result<Compiled, ConfigError> {
    if !config.has_expressions() {
        return compile(config);
    }
    let checked = compile(with_placeholders(&config))?;
    let steps = PerEnvironment::compile(config, compile)?;
    let needs = checked.needs | steps.needs();
    Ok(on_either_half(EnvironmentStep { steps, fail }, needs))
}

struct EnvironmentStep {
    steps: PerEnvironment<Compiled>,
    fail: fn(String) -> Outcome,
}

impl EitherHalf for EnvironmentStep {
    fn run<'a>(
        &'a self,
        half: MessageSide,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        Progress::waiting(async move {
            let step = match self.steps.get(exchange) {
                Ok(step) => step,
                Err(cause) => return (self.fail)(cause),
            };
            let CompiledPolicy::Async(policy) = &step.policy else {
                return (self.fail)("the step is not asynchronous".to_owned());
            };
            let progress = match half {
                MessageSide::Request => policy.on_request(exchange, services),
                MessageSide::Response => policy.on_response(exchange, services),
            };
            progress.outcome().await
        })
    }
}
