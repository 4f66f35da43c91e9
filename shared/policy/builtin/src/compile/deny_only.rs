//! Lets a script or a group deny a request, and grant nothing, if its condition holds only for another reading of it.

use std::sync::Arc;

use tidegate_expression::{Condition, ConditionEffect};
use tidegate_policy::{
    AsyncPolicy, CompiledPolicy, CompiledStep, Exchange, Phase, Progress, Protection, Services,
};

use crate::registry::find;

/// Wraps a step that can both deny and run its author's logic; returns any other as it is.
pub(super) fn restricted(mut step: CompiledStep) -> CompiledStep {
    if let (Some(condition), CompiledPolicy::Async(policy)) = (&step.condition, &mut step.policy)
        && condition.effect == ConditionEffect::Denies
        && find(step.policy_id)
            .is_some_and(|kind| kind.declaration().protection == Protection::Custom)
    {
        *policy = Arc::new(DenyOnly {
            policy: Arc::clone(policy),
            condition: condition.clone(),
        });
    }
    step
}

struct DenyOnly {
    policy: Arc<dyn AsyncPolicy>,
    condition: Condition,
}

impl DenyOnly {
    fn run<'a>(
        &'a self,
        phase: Phase,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        if !exchange.holds_for_other_reading(&self.condition) || self.condition.holds(&*exchange) {
            return self.run_policy(phase, exchange, services);
        }
        Progress::waiting(async move {
            let mut copy = exchange.clone();
            let outcome = self.run_policy(phase, &mut copy, services).outcome().await;
            exchange.adopt_denials(copy);
            outcome
        })
    }

    fn run_policy<'a>(
        &'a self,
        phase: Phase,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        match phase {
            Phase::Request => self.policy.on_request(exchange, services),
            Phase::Response => self.policy.on_response(exchange, services),
            _ => self.policy.on_message(phase, exchange, services),
        }
    }
}

impl AsyncPolicy for DenyOnly {
    fn on_skipped(&self, phase: Phase, condition: &Condition, exchange: &mut Exchange) {
        self.policy.on_skipped(phase, condition, exchange);
    }

    fn ignores_body(&self, phase: Phase, exchange: &Exchange) -> bool {
        self.policy.ignores_body(phase, exchange)
    }

    fn ignores(&self, exchange: &Exchange) -> bool {
        self.policy.ignores(exchange)
    }

    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        self.run(Phase::Request, exchange, services)
    }

    fn on_response<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        self.run(Phase::Response, exchange, services)
    }

    fn on_message<'a>(
        &'a self,
        phase: Phase,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        self.run(phase, exchange, services)
    }
}
