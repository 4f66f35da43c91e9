//! A span for each step of a sampled request.

use std::rc::Rc;

use tidegate_policy::{
    BoxFuture, CompiledPolicy, CompiledStep, Exchange, Outcome, Phase, Services, StepTracer,
};
use tidegate_tracer::{KeyValue, Parent, Span, SpanKind, text};

use super::{
    scope::{SpanScope, record_failure},
    snapshot::snapshot,
};

#[derive(Debug)]
pub(super) struct StepSpans {
    pub(super) scope: Rc<SpanScope>,
    pub(super) parent: Parent,
}

impl StepTracer for StepSpans {
    fn run<'a>(
        &'a self,
        step: &'a CompiledStep,
        phase: Phase,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            let Some(condition) = &step.condition else {
                return self
                    .execute(self.span(step, phase), step, phase, exchange, services)
                    .await;
            };
            let holds = match exchange.evaluate_condition(condition, services).await {
                Ok(holds) => holds,
                Err(error) => return Outcome::Fail(error.into()),
            };
            if let Err(failure) = exchange.take_condition_failure() {
                return Outcome::Fail(failure);
            }
            if !holds && !self.scope.is_verbose {
                return step.skip(phase, exchange);
            }
            let mut span = self.span(step, phase);
            if self.scope.is_verbose {
                span.set(KeyValue::new("tidegate.condition.result", holds));
            }
            if !holds {
                return step.skip(phase, exchange);
            }
            let unconditional = CompiledStep {
                condition: None,
                ..step.clone()
            };
            self.execute(span, &unconditional, phase, exchange, services)
                .await
        })
    }
}

impl StepSpans {
    /// Named as in Gravitee APIM 4.6.
    fn span(&self, step: &CompiledStep, phase: Phase) -> Span {
        let phase = match phase {
            Phase::Response => "RESPONSE",
            Phase::MessageRequest => "MESSAGE_REQUEST",
            Phase::MessageResponse => "MESSAGE_RESPONSE",
            _ => "REQUEST",
        };
        let mut span = self.parent.child(
            format!("{phase} policy-{}", step.policy_id),
            SpanKind::Internal,
        );
        span.extend([
            KeyValue::new("tidegate.policy", step.policy_id),
            KeyValue::new("tidegate.phase", phase),
            text("tidegate.step.name", &step.name),
        ]);
        span
    }

    async fn execute(
        &self,
        mut span: Span,
        step: &CompiledStep,
        phase: Phase,
        exchange: &mut Exchange,
        services: &Services,
    ) -> Outcome {
        let record = |span: &mut Span, event, exchange: &Exchange| {
            if self.scope.is_verbose {
                span.event(event, snapshot(exchange, phase, &self.scope.redactor));
            }
        };
        record(&mut span, "before", exchange);
        // An inline policy makes no call and runs no other step.
        let makes_calls = matches!(step.policy, CompiledPolicy::Async(_));
        let own = makes_calls.then(|| self.scope.services(services, span.as_parent()));
        let outcome = step
            .execute(phase, exchange, own.as_ref().unwrap_or(services))
            .await;
        record(&mut span, "after", exchange);
        if let Outcome::Fail(failure) = &outcome {
            record_failure(&mut span, failure);
        }
        outcome
    }
}
