//! Lets the flows that select an overridden method, another spelling of the target or a part of a single audience deny a
//! request. They run on a copy, so that they grant nothing.

use std::ops::Range;

use tidegate_edge_core::flow::{Flows, Selection};
use tidegate_policy::{Failure, Outcome, Phase};

use super::state::RequestPipeline;
use crate::exchange::failures::{Interruption, ambiguous_content};

impl RequestPipeline<'_> {
    /// Runs the request steps of such flows among `positions`, except the `chosen` ones.
    pub(super) async fn check_other_readings(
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
                    flows.denying_other_reading(positions, exchange)
                });
        let mut denying = selecting.await.map_err(Box::<Failure>::from)?;
        self.exchange.take_condition_failure()?;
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
            self.exchange.adopt_denials(copy);
        }
        Ok(())
    }
}
