//! The request phases of a webhook, which run each time that it subscribes to its broker.

use tidegate_edge_core::plan::PushPlan;
use tidegate_edge_messages::MessageFlows;

use super::phases::{Interruption, RequestPipeline, no_flow_matches};
use crate::exchange::Gateway;

impl RequestPipeline<'_> {
    /// Runs the request steps of the organisation, the plan and the API, and returns the flows that have matched.
    pub(in crate::exchange) async fn enter_push(
        &mut self,
        gateway: &Gateway,
        plan: &PushPlan,
    ) -> Result<MessageFlows, Interruption> {
        let (api, context) = (&self.served.api, &gateway.context);
        self.enter_platform(gateway).await?;
        plan.flows.collect_parameters(&mut self.exchange);
        api.flows.collect_parameters(&mut self.exchange);
        let plan_flows = self.enter_flows(context, &plan.flows).await?;
        let api_flows = self.enter_flows(context, &api.flows).await?;
        if api.is_match_required && plan_flows.is_empty() && api_flows.is_empty() {
            return Err(no_flow_matches());
        }
        Ok(MessageFlows::new(
            (self.snapshot.platform(), &self.platform),
            (&plan.flows, &plan_flows),
            (&api.flows, &api_flows),
        ))
    }
}
