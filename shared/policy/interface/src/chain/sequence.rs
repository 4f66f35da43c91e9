//! A sequence of compiled steps.

use tidegate_expression::Needs;

use super::step::CompiledStep;
use crate::compute::Effort;
use crate::exchange::Exchange;
use crate::outcome::Outcome;
use crate::phase::Phase;
use crate::services::Services;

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
