//! Compiles and runs the `policy-assign-metrics` policy.

use tidegate_expression::{Requirements, Template, Text};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, InlinePolicy, Outcome, PolicyKind, Protection,
};

use super::config::AssignMetricsConfig;
use crate::support::{failures::internal_error, half::WITH_MESSAGES};

/// Maximum number of fields that policies may add to one record.
pub(crate) const METRICS_MAX: usize = 256;

/// The `policy-assign-metrics` policy.
#[derive(Debug)]
pub struct AssignMetrics;

impl PolicyKind for AssignMetrics {
    const NAME: &'static str = "policy-assign-metrics";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: WITH_MESSAGES,
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = AssignMetricsConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let mut needs = Requirements::NONE;
        let mut metrics = Vec::with_capacity(config.metrics.len());
        for (index, metric) in config.metrics.iter().enumerate() {
            let name = metric.name.trim();
            if name.is_empty() {
                let path = format!("metrics[{index}].name");
                return Err(ConfigError::new(path, "\"\"", "a name"));
            }
            let Some(value) = &metric.value else {
                continue;
            };
            let value = ConfigError::template(format!("metrics[{index}].value"), value)?;
            needs |= value.needs();
            metrics.push((Text::from(name), value));
        }
        Ok(Compiled::inline(Metrics(metrics.into()), needs))
    }
}

#[derive(Debug)]
struct Metrics(Box<[(Text, Template)]>);

impl Metrics {
    fn apply(&self, exchange: &mut Exchange) -> Outcome {
        for (name, value) in &self.0 {
            let value = match value.evaluate(exchange) {
                Ok(value) => value,
                Err(error) => return internal_error(format_args!("metric {name}: {error}")),
            };
            let metrics = &mut exchange.reporting_mut().metrics;
            metrics.retain(|(known, _)| known != name);
            if value.is_null() {
                continue;
            }
            if metrics.len() >= METRICS_MAX {
                return internal_error("too many metrics");
            }
            metrics.push((name.clone(), value));
        }
        Outcome::Continue
    }
}

impl InlinePolicy for Metrics {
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
