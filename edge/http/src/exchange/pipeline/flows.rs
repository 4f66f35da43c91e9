//! Selects the flows of a request and runs their steps.

use tidegate_edge_core::flow::{FlowMode, Flows, Selection};
use tidegate_policy::{Exchange, Failure, Outcome, Phase};

use super::phases::{Interruption, RequestPipeline};
use crate::exchange::{content_coding, gateway::Context};

impl<'s> RequestPipeline<'s> {
    /// Runs the request steps of the matching flows and returns those flows, which are reused for
    /// the response. A flow's condition sees the effects of earlier flows, except in best-match
    /// mode, which compares all flows first.
    pub(super) async fn enter_flows(
        &mut self,
        context: &Context,
        flows: &Flows,
    ) -> Result<Selection, Interruption> {
        if flows.mode() == FlowMode::BestMatch {
            let chosen = self.choose_flows(context, flows).await?;
            self.enter_chosen(context, flows, &chosen).await?;
            return Ok(chosen);
        }
        let mut entered = Selection::default();
        let mut next = 0;
        while next < flows.len() {
            let finding = self.query_flows(context, flows, move |flows, exchange| {
                flows.find(next, exchange)
            });
            let Some(position) = finding.await? else {
                break;
            };
            entered.push(position);
            self.enter_flow(context, flows, position).await?;
            next = position + 1;
        }
        self.trace_skipped(flows, &entered);
        Ok(entered)
    }

    /// Chooses among all flows before any of them runs.
    pub(in crate::exchange) async fn choose_flows(
        &mut self,
        context: &Context,
        flows: &Flows,
    ) -> Result<Selection, Interruption> {
        let choosing = self.query_flows(context, flows, |flows, exchange| flows.choose(exchange));
        let chosen = choosing.await?;
        self.trace_skipped(flows, &chosen);
        Ok(chosen)
    }

    fn trace_skipped(&mut self, flows: &Flows, selected: &Selection) {
        if let Some(spans) = &mut self.transfer.spans {
            spans.skipped_flows(flows, selected, &self.exchange);
        }
    }

    /// Evaluates flow selectors, on another thread if their conditions may be slow.
    async fn query_flows<T: Send + 'static>(
        &mut self,
        context: &Context,
        flows: &Flows,
        query: impl FnOnce(&Flows, &mut Exchange) -> T + Send + 'static,
    ) -> Result<T, Interruption> {
        let needs = flows.selector_needs();
        if needs.request_content {
            self.buffer_request(context).await?;
        }
        let effort = self.exchange.effort(needs);
        let services = self.transfer.services;
        let querying = self.exchange.run_or_offload(services, effort, flows, query);
        Ok(querying.await.map_err(Box::<Failure>::from)?)
    }

    /// Runs the request steps of flows that were chosen together.
    pub(in crate::exchange) async fn enter_chosen(
        &mut self,
        context: &Context,
        flows: &Flows,
        chosen: &Selection,
    ) -> Result<(), Interruption> {
        for position in chosen.iter() {
            self.enter_flow(context, flows, position).await?;
        }
        Ok(())
    }

    /// Runs the request steps of a flow.
    async fn enter_flow(
        &mut self,
        context: &Context,
        flows: &Flows,
        position: usize,
    ) -> Result<(), Interruption> {
        if flows.needs(position).request_content {
            self.buffer_request(context).await?;
        }
        self.run_flow(flows, position, Phase::Request).await
    }

    /// Runs the response steps of the flows that were entered.
    pub(in crate::exchange) async fn leave_flows(
        &mut self,
        context: &Context,
        flows: &Flows,
        entered: &Selection,
    ) -> Result<(), Interruption> {
        for position in entered.iter() {
            if flows.has_response_steps(position) {
                self.transfer.set_endpoint_attribute(&mut self.exchange);
            }
            if flows.needs(position).response_content {
                self.buffer_response(context).await?;
            }
            self.run_flow(flows, position, Phase::Response).await?;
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

    /// Reads the request body into memory for steps, once.
    pub(in crate::exchange) async fn buffer_request(
        &mut self,
        context: &Context,
    ) -> Result<(), Interruption> {
        let bytes_max = context.settings.content_bytes_max;
        let read = self.transfer.read_request(&mut self.exchange, bytes_max);
        read.await?;
        let request = &mut self.exchange.request;
        Ok(content_coding::decode_request(request, bytes_max, self.transfer.services).await?)
    }

    pub(in crate::exchange) async fn buffer_response(
        &mut self,
        context: &Context,
    ) -> Result<(), Interruption> {
        let bytes_max = context.settings.content_bytes_max;
        let read = self.transfer.read_response(&mut self.exchange, bytes_max);
        read.await?;
        let response = &mut self.exchange.response;
        Ok(content_coding::decode_response(response, bytes_max, self.transfer.services).await?)
    }
}
