//! The request phases of a push subscription, which has no client and calls no endpoint.

use tidegate_edge_core::plan::PushPlan;
use tidegate_policy::Exchange;

use super::state::RequestPipeline;
use crate::exchange::{failures::Interruption, protocol::EnteredFlows};

impl RequestPipeline<'_> {
    /// Lets `admit` take the place of the plans, and runs the request steps. Returns what `collect` makes of their flows.
    pub(in crate::exchange) async fn enter_push<T>(
        mut self: Box<Self>,
        plan: &PushPlan,
        admit: impl FnOnce(&mut Exchange),
        collect: impl FnOnce(&EnteredFlows<'_>) -> T,
    ) -> Result<(Box<Exchange>, T), Interruption> {
        let route = self.transfer.route;
        let api = &route.served.api;
        admit(&mut self.exchange);
        self.enter_platform().await?;
        plan.flows.collect_parameters(&mut self.exchange);
        api.flows.collect_parameters(&mut self.exchange);
        let of_plan = self.enter_flows(&plan.flows).await?;
        let of_api = self.enter_flows(&api.flows).await?;
        let entered = EnteredFlows {
            platform: (route.snapshot.platform(), &self.platform),
            plan: (&plan.flows, &of_plan),
            api: (&api.flows, &of_api),
            is_match_required: api.is_match_required,
        };
        entered.require_match()?;
        let collected = collect(&entered);
        Ok((Box::new(self.exchange), collected))
    }
}
