//! Runs the steps of a flow phase in order.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use tidegate_expression::{Condition, Evaluation, Needs};

use crate::compute::{Effort, run_in};
use crate::exchange::Exchange;
use crate::kind::CompiledPolicy;
use crate::outcome::Outcome;
use crate::phase::Phase;
use crate::services::Services;

/// One step of a flow, ready to run.
#[derive(Clone, Debug)]
pub struct CompiledStep {
    /// Name for logs: the step's name, else the policy's.
    pub name: Arc<str>,
    /// The policy.
    pub policy: CompiledPolicy,
    /// The step is skipped unless this holds; one that fails to evaluate does not hold, and is recorded in the exchange.
    pub condition: Option<Condition>,
    /// Bodies that policy and condition read.
    pub needs: Needs,
}

/// The steps of one phase of one flow.
#[derive(Clone, Debug, Default)]
pub struct Chain {
    steps: Box<[CompiledStep]>,
    needs: Needs,
}

impl Chain {
    /// Makes a chain of steps in order.
    #[must_use]
    pub fn new(steps: Vec<CompiledStep>) -> Self {
        let needs = steps
            .iter()
            .fold(Needs::NONE, |needs, step| needs | step.needs);
        Self {
            steps: steps.into(),
            needs,
        }
    }

    /// Returns the steps in order.
    #[must_use]
    pub fn steps(&self) -> &[CompiledStep] {
        &self.steps
    }

    /// Tells whether there is no step.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// Tells which bodies the steps read.
    #[must_use]
    pub fn needs(&self) -> Needs {
        self.needs
    }

    /// Runs the steps until one ends the chain. Inline steps allocate no future unless they may take long.
    ///
    /// Phases other than request and response have no exchange to run on and continue at once.
    /// Dropping the future stops the chain between two steps or inside of an asynchronous one.
    pub async fn run(&self, phase: Phase, exchange: &mut Exchange, services: &Services) -> Outcome {
        for step in &self.steps {
            let outcome = if exchange.effort(step.needs) == Effort::Small {
                step.run(phase, exchange, services).await
            } else {
                // Boxed: its room would otherwise be part of every exchange.
                Box::pin(step.run_long(phase, exchange, services)).await
            };
            if !outcome.is_continue() {
                return outcome;
            }
        }
        Outcome::Continue
    }
}

impl CompiledStep {
    async fn run(&self, phase: Phase, exchange: &mut Exchange, services: &Services) -> Outcome {
        let CompiledPolicy::Async(policy) = &self.policy else {
            return self.run_inline(phase, exchange);
        };
        if !self.applies(exchange) {
            return Outcome::Continue;
        }
        match phase {
            Phase::Request => policy.on_request(exchange, services).outcome().await,
            Phase::Response => policy.on_response(exchange, services).outcome().await,
            _ => Outcome::Continue,
        }
    }

    /// Runs a step that does not wait for anything outside.
    fn run_inline(&self, phase: Phase, exchange: &mut Exchange) -> Outcome {
        if !self.applies(exchange) {
            return Outcome::Continue;
        }
        match (&self.policy, phase) {
            (CompiledPolicy::Inline(policy), Phase::Request) => policy.on_request(exchange),
            (CompiledPolicy::Inline(policy), Phase::Response) => policy.on_response(exchange),
            _ => Outcome::Continue,
        }
    }

    /// Whether the condition holds; a step without one always runs.
    fn applies(&self, exchange: &Exchange) -> bool {
        let condition = self.condition.as_ref();
        condition.is_none_or(|condition| exchange.holds(condition))
    }

    /// Runs a step that may take long on another thread, so that it does not block the worker.
    ///
    /// An inline step goes to the compute threads. An asynchronous one waits for services, so it goes to the slow lane, and
    /// only if it evaluates expressions: its policy hands any other long work to the compute threads by itself.
    async fn run_long(
        &self,
        phase: Phase,
        exchange: &mut Exchange,
        services: &Services,
    ) -> Outcome {
        let evaluates = self.needs.evaluation != Evaluation::Instant;
        let done = match (&self.policy, &services.slow_lane) {
            (CompiledPolicy::Inline(_), _) => {
                let running =
                    exchange.work(services, Effort::Large, self, move |step, exchange| {
                        step.run_inline(phase, exchange)
                    });
                running.await
            }
            (CompiledPolicy::Async(_), Some(lane)) if evaluates => {
                let (step, mut copy) = (self.clone(), exchange.clone());
                let running = run_in(&**lane, move |services| async move {
                    let outcome = step.run(phase, &mut copy, &services).await;
                    (outcome, copy)
                });
                running.await.map(|(outcome, changed)| {
                    *exchange = changed;
                    outcome
                })
            }
            _ => Ok(self.run(phase, exchange, services).await),
        };
        done.unwrap_or_else(|unfinished| Outcome::Fail(unfinished.into()))
    }
}
