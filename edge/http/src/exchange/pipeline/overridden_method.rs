//! Lets the flows that select an overridden method deny a request. They run on a copy, so that they grant nothing.

use std::ops::Range;

use tidegate_edge_core::flow::{Flows, Selection};
use tidegate_policy::{Failure, Invoker, Outcome, Phase};

use super::state::RequestPipeline;
use crate::exchange::failures::{Interruption, ambiguous_content};

impl RequestPipeline<'_> {
    #[inline]
    pub(super) fn must_check_overridden_method(&self, flows: &Flows) -> bool {
        flows.has_guards() && self.exchange.overridden_method().is_some()
    }

    /// Runs the request steps of such flows among `positions`, except the `chosen` ones.
    pub(super) async fn check_overridden_method(
        &mut self,
        flows: &Flows,
        positions: Range<usize>,
        chosen: &Selection,
    ) -> Result<(), Interruption> {
        if !flows.as_slice()[positions.clone()]
            .iter()
            .any(|flow| flow.denies_access)
        {
            return Ok(());
        }
        flows.collect_parameters(&mut self.exchange);
        let (services, effort) = (
            self.transfer.services,
            self.exchange.effort(flows.selector_needs()),
        );
        let selecting =
            self.exchange
                .run_or_offload(services, effort, flows, move |flows, exchange| {
                    flows.denying_overridden_method(positions, exchange)
                });
        let mut denying = selecting.await.map_err(Box::<Failure>::from)?;
        denying.retain(|position| chosen.iter().all(|chosen| chosen != *position));
        for position in denying {
            if flows.needs(position).request_content {
                self.transfer.buffer_request(&mut self.exchange).await?;
            }
            let mut copy = self.exchange.clone();
            match flows
                .run(position, Phase::Request, &mut copy, services)
                .await
            {
                Outcome::Continue | Outcome::Filter { .. } => {}
                Outcome::Respond(response) => return Err(Interruption::Responded(response)),
                Outcome::Fail(failure) => return Err(failure.into()),
            }
            if copy.request.content.is_ambiguous() {
                return Err(ambiguous_content().into());
            }
            // A mock denies by replacing the endpoint.
            if !matches!(copy.invoker, Invoker::Endpoint) {
                self.exchange.invoker = copy.invoker;
            }
        }
        Ok(())
    }
}
