//! Selects the flows of a request and runs their steps.

use tidegate_edge_core::flow::{FlowMode, Flows, Selection};
use tidegate_policy::{Exchange, Failure, Outcome, Phase};

use super::{state::RequestPipeline, streams::is_long};
use crate::exchange::failures::{Interruption, ambiguous_content};

impl RequestPipeline<'_> {
    /// Runs the request steps of the matching flows and returns those flows, which are reused for
    /// the response. A flow's condition sees the effects of earlier flows, except in best-match
    /// mode, which compares all flows first.
    pub(super) async fn enter_flows(&mut self, flows: &Flows) -> Result<Selection, Interruption> {
        if flows.mode() == FlowMode::BestMatch {
            let chosen = self.choose_flows(flows).await?;
            if flows.may_deny_other_reading(&self.exchange) {
                Box::pin(self.check_other_readings(flows, 0..flows.len(), &chosen)).await?;
            }
            self.enter_chosen(flows, &chosen).await?;
            return Ok(chosen);
        }
        let mut entered = Selection::default();
        let mut next = 0;
        while next < flows.len() {
            let finding =
                self.query_flows(flows, move |flows, exchange| flows.find(next, exchange));
            let found = finding.await?;
            if flows.may_deny_other_reading(&self.exchange) {
                let skipped = next..found.unwrap_or(flows.len());
                Box::pin(self.check_other_readings(flows, skipped, &entered)).await?;
            }
            if flows.has_guards() && self.protocol.has_alias() {
                let skipped = next..found.unwrap_or(flows.len());
                Box::pin(self.enter_guarded(flows, skipped, &entered)).await?;
            }
            let Some(position) = found else {
                break;
            };
            entered.push(position);
            self.enter_flow(flows, position).await?;
            next = position + 1;
        }
        self.trace_skipped(flows, &entered);
        flows.skip_others(&entered, &mut self.exchange);
        Ok(entered)
    }

    /// Chooses among all flows before any of them runs.
    pub(super) async fn choose_flows(&mut self, flows: &Flows) -> Result<Selection, Interruption> {
        let choosing = self.query_flows(flows, |flows, exchange| flows.choose(exchange));
        let chosen = choosing.await?;
        self.trace_skipped(flows, &chosen);
        Ok(chosen)
    }

    #[inline]
    fn trace_skipped(&mut self, flows: &Flows, selected: &Selection) {
        if let Some(spans) = &mut self.transfer.spans {
            spans.skipped_flows(flows, selected, &self.exchange);
        }
    }

    /// Evaluates flow selectors, on another thread if their conditions may be slow.
    async fn query_flows<T: Send + 'static>(
        &mut self,
        flows: &Flows,
        query: impl FnOnce(&Flows, &mut Exchange) -> T + Send + 'static,
    ) -> Result<T, Interruption> {
        let needs = flows.selector_needs();
        if needs.request_content {
            self.transfer.buffer_request(&mut self.exchange).await?;
        }
        let effort = self.exchange.effort(needs);
        let services = self.transfer.services;
        let querying = self.exchange.run_or_offload(services, effort, flows, query);
        let found = querying.await.map_err(Box::<Failure>::from)?;
        self.exchange.take_condition_failure()?;
        Ok(found)
    }

    /// Runs the request steps of flows that were chosen together.
    pub(super) async fn enter_chosen(
        &mut self,
        flows: &Flows,
        chosen: &Selection,
    ) -> Result<(), Interruption> {
        flows.skip_others(chosen, &mut self.exchange);
        if flows.has_guards() && self.protocol.has_alias() {
            return Box::pin(self.enter_guarded(flows, 0..flows.len(), chosen)).await;
        }
        for position in chosen.iter() {
            self.enter_flow(flows, position).await?;
        }
        Ok(())
    }

    /// Runs the request steps of a flow.
    pub(super) async fn enter_flow(
        &mut self,
        flows: &Flows,
        position: usize,
    ) -> Result<(), Interruption> {
        if flows.needs(position).request_content {
            let request = &self.exchange.request;
            if request.content.bytes().is_none()
                && (request.is_stream() || is_long(&self.transfer.request_body, &request.headers))
            {
                return Box::pin(self.run_on_stream(flows, position, Phase::Request)).await;
            }
            self.transfer.buffer_request(&mut self.exchange).await?;
        }
        self.run_flow(flows, position, Phase::Request).await
    }

    /// Runs the response steps of the flows that were entered.
    pub(super) async fn leave_flows(
        &mut self,
        flows: &Flows,
        entered: &Selection,
    ) -> Result<(), Interruption> {
        for position in entered.iter() {
            let has_steps = flows.has_response_steps(position);
            if has_steps {
                self.transfer.set_endpoint_attribute(&mut self.exchange);
            }
            if flows.needs(position).response_content {
                let response = &self.exchange.response;
                if response.is_stream() || is_long(&self.transfer.response_body, &response.headers)
                {
                    Box::pin(self.run_on_stream(flows, position, Phase::Response)).await?;
                    continue;
                }
                let bytes_max = self.transfer.bytes_max();
                self.transfer
                    .buffer_response(&mut self.exchange, bytes_max)
                    .await?;
            }
            // A span takes its route from a flow even if that has no steps.
            if has_steps || self.transfer.spans.is_some() {
                self.run_flow(flows, position, Phase::Response).await?;
            }
        }
        if self.exchange.request.content.is_ambiguous() && self.transfer.error.is_none() {
            return Err(ambiguous_content().into());
        }
        Ok(())
    }

    async fn run_flow(
        &mut self,
        flows: &Flows,
        position: usize,
        phase: Phase,
    ) -> Result<(), Interruption> {
        let spans = self.transfer.spans.as_deref_mut();
        let stage =
            spans.and_then(|spans| spans.flow(flows, position, phase, self.transfer.services));
        let services = stage
            .as_ref()
            .map_or(self.transfer.services, |stage| &stage.services);
        match flows
            .run(position, phase, &mut self.exchange, services)
            .await
        {
            Outcome::Continue | Outcome::Filter { .. } => Ok(()),
            Outcome::Respond(response) => Err(Interruption::Responded(response)),
            Outcome::Fail(failure) => {
                if let Some(stage) = stage {
                    stage.end(Some(&failure));
                }
                Err(Interruption::Failed(failure))
            }
        }
    }
}
