//! Instruments steps for tracing.

use std::{sync::Arc, time::Instant};

use tidegate_expression::Condition;
use tidegate_policies::{StepLocation, StepWrapper};
use tidegate_policy::{
    AsyncPolicy, CompiledPolicy, CompiledStep, Exchange, Outcome, Phase, Progress, Services,
};

use super::{
    change::ExchangeSnapshot,
    entries::{DeclaredStep, StepOutcome, StepTrace},
    recorder::Recorder,
};

/// Wraps the steps of one flow so that they are recorded.
#[derive(Debug)]
pub(crate) struct StepRecorder<'a> {
    pub(crate) recorder: &'a Arc<Recorder>,
    /// Path of the flow, and the prefix of its steps' paths.
    pub(crate) flow: &'a str,
    pub(crate) prefix: &'a str,
}

impl StepWrapper for StepRecorder<'_> {
    fn wrap(&self, location: &StepLocation<'_>, step: CompiledStep) -> CompiledStep {
        let traced = TracedStep {
            recorder: Arc::clone(self.recorder),
            flow: self.flow.to_owned(),
            path: format!("{}{}", self.prefix, location.path),
            policy_name: location.policy.to_owned(),
            name: Arc::clone(&step.name),
            policy: step.policy,
            condition: step.condition,
        };
        self.recorder.declare(DeclaredStep {
            flow: traced.flow.clone(),
            path: traced.path.clone(),
            policy: traced.policy_name.clone(),
            name: traced.name.to_string(),
        });
        CompiledStep {
            name: step.name,
            policy_id: step.policy_id,
            policy: CompiledPolicy::Async(Arc::new(traced)),
            // The condition is evaluated inside, where its result is recorded.
            condition: None,
            needs: step.needs,
        }
    }
}

#[derive(Debug)]
struct TracedStep {
    recorder: Arc<Recorder>,
    flow: String,
    path: String,
    policy_name: String,
    name: Arc<str>,
    policy: CompiledPolicy,
    condition: Option<Condition>,
}

impl TracedStep {
    async fn run_request(&self, exchange: &mut Exchange, services: &Services) -> Outcome {
        let mut message = self
            .condition
            .as_ref()
            .and_then(|condition| exchange.mcp_message_selected_by(condition));
        let outcome = self
            .run(
                Phase::Request,
                message.as_mut().unwrap_or(exchange),
                services,
            )
            .await;
        if let Some(message) = message {
            exchange.merge_mcp_message(message);
        }
        outcome
    }

    async fn run(&self, phase: Phase, exchange: &mut Exchange, services: &Services) -> Outcome {
        let condition = self.condition.as_ref().map(|condition| {
            let result = exchange.decide(condition);
            result.map_err(|error| {
                let text = error.to_string();
                exchange.record_failed_condition(condition, error);
                text
            })
        });
        let failure = exchange.take_condition_failure().err();
        let is_skipped = failure.is_none() && matches!(condition, Some(Ok(false) | Err(_)));
        let step = self.recorder.begin(StepTrace {
            phase: if phase == Phase::Response {
                "RESPONSE"
            } else {
                "REQUEST"
            },
            flow: self.flow.clone(),
            path: self.path.clone(),
            policy: self.policy_name.clone(),
            name: self.name.to_string(),
            condition,
            outcome: if is_skipped {
                StepOutcome::Skipped
            } else {
                StepOutcome::Unfinished
            },
            duration: std::time::Duration::ZERO,
            changes: Vec::new(),
        });
        if let Some(condition) = self.condition.as_ref().filter(|_| is_skipped) {
            self.policy.on_skipped(phase, condition, exchange);
            return Outcome::Continue;
        }
        let before = ExchangeSnapshot::of(exchange);
        let started = Instant::now();
        let outcome = match failure {
            Some(failure) => Outcome::Fail(failure),
            None => self.run_policy(phase, exchange, services).await,
        };
        let duration = started.elapsed();
        if let Some(step) = step {
            let step_outcome = match &outcome {
                Outcome::Continue | Outcome::Filter { .. } => StepOutcome::Continued,
                Outcome::Respond(_) => StepOutcome::Responded,
                Outcome::Fail(failure) => StepOutcome::Failed((&**failure).into()),
            };
            let changes = before.changes(&ExchangeSnapshot::of(exchange));
            self.recorder.end(step, step_outcome, duration, changes);
        }
        outcome
    }

    async fn run_policy(
        &self,
        phase: Phase,
        exchange: &mut Exchange,
        services: &Services,
    ) -> Outcome {
        let progress = match (&self.policy, phase) {
            (CompiledPolicy::Inline(policy), Phase::Response) => {
                return policy.on_response(exchange);
            }
            (CompiledPolicy::Inline(policy), _) => return policy.on_request(exchange),
            (CompiledPolicy::Async(policy), Phase::Response) => {
                policy.on_response(exchange, services)
            }
            (CompiledPolicy::Async(policy), _) => policy.on_request(exchange, services),
            (CompiledPolicy::Kafka(_), _) => return Outcome::Continue,
        };
        progress.outcome().await
    }
}

impl AsyncPolicy for TracedStep {
    fn on_skipped(&self, phase: Phase, condition: &Condition, exchange: &mut Exchange) {
        self.policy.on_skipped(phase, condition, exchange);
    }

    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        Progress::waiting(self.run_request(exchange, services))
    }

    fn on_response<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        Progress::waiting(self.run(Phase::Response, exchange, services))
    }
}
