//! The stages of a sampled request in which policies run: the security chain, flows and interceptors.

use std::sync::Arc;

use tidegate_edge_core::{
    flow::{FlowMode, Flows, Selection},
    spans::record_failure,
};
use tidegate_policy::{Exchange, Failure, Phase, Services};
use tidegate_tracer::{KeyValue, Span, SpanKind, text};

use super::request::RequestSpans;

/// A stage that is running.
pub(in crate::exchange) struct Stage {
    /// Only a verbose trace has a span for it.
    span: Option<Span>,
    /// Records the steps and calls of the stage.
    pub(in crate::exchange) services: Services,
}

impl Stage {
    /// Ends the stage with its failure, if any.
    pub(in crate::exchange) fn end(self, failure: Option<&Failure>) {
        if let (Some(mut span), Some(failure)) = (self.span, failure) {
            record_failure(&mut span, failure);
        }
    }
}

impl RequestSpans {
    pub(in crate::exchange) fn security(&self, services: &Services) -> Option<Box<Stage>> {
        self.stage(services, |server| {
            Some(server.child("REQUEST security", SpanKind::Internal))
        })
    }

    /// The policies around the endpoint call have had their spans; this records the calls that they make now.
    pub(in crate::exchange) fn interceptor(&self, services: &Services) -> Option<Box<Stage>> {
        self.stage(services, |_| None)
    }

    pub(in crate::exchange) fn flow(
        &mut self,
        flows: &Flows,
        position: usize,
        phase: Phase,
        services: &Services,
    ) -> Option<Box<Stage>> {
        let flow = flows.as_slice().get(position)?;
        if let Some(http) = &flow.http
            && self
                .flow_path
                .as_ref()
                .is_none_or(|longest| longest.len() < http.template.len())
        {
            self.flow_path = Some(Arc::clone(&http.template));
        }
        let (phase, chain) = match phase {
            Phase::Response => ("RESPONSE", &flow.response),
            _ => ("REQUEST", &flow.request),
        };
        if chain.is_empty() {
            return None;
        }
        self.stage(services, |server| {
            let mut span =
                server.child(format!("{phase} flow ({})", flow.name), SpanKind::Internal);
            span.extend([
                text("tidegate.flow.name", &flow.name),
                KeyValue::new("tidegate.phase", phase),
            ]);
            span.extend(
                flow.condition
                    .is_some()
                    .then(|| KeyValue::new("tidegate.condition.result", true)),
            );
            Some(span)
        })
    }

    /// Adds an event to a verbose trace for each flow that did not run.
    pub(in crate::exchange) fn skipped_flows(
        &mut self,
        flows: &Flows,
        selected: &Selection,
        exchange: &Exchange,
    ) {
        if !self.scope.as_ref().is_some_and(|scope| scope.is_verbose) {
            return;
        }
        let all = flows.as_slice().iter().enumerate();
        for (_, flow) in
            all.filter(|(position, _)| selected.iter().all(|selected| selected != *position))
        {
            let reason =
                flow.selector_mismatch(exchange)
                    .unwrap_or(match (flows.mode(), &flow.condition) {
                        (FlowMode::Default, _) => "its condition does not hold",
                        (FlowMode::BestMatch, None) => "another flow fits better",
                        (FlowMode::BestMatch, Some(_)) => {
                            "its condition does not hold, or another flow fits better"
                        }
                    });
            let attributes = vec![
                text("tidegate.flow.name", &flow.name),
                KeyValue::new("tidegate.reason", reason),
            ];
            self.server.event("flow skipped", attributes);
        }
    }

    fn stage(
        &self,
        services: &Services,
        verbose_span: impl FnOnce(&Span) -> Option<Span>,
    ) -> Option<Box<Stage>> {
        let scope = self.scope.as_ref()?;
        let span = scope
            .is_verbose
            .then(|| verbose_span(&self.server))
            .flatten();
        let services = scope.services(services, span.as_ref().unwrap_or(&self.server).as_parent());
        Some(Box::new(Stage { span, services }))
    }
}
