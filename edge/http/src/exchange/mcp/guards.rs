//! Keeps a message from skipping the flow that has its access list.
//!
//! Flows select a tool call by the request that has replaced it, a server has several paths, and best-match runs one flow of
//! many. So a flow with an access list also runs if it selects the message on the MCP path. It then works on a copy of the
//! exchange, from which only a rejection and the filters of lists are kept.

use http::{Method, header::CONTENT_TYPE};
use tidegate_edge_core::flow::{CompiledFlow, FlowMode};
use tidegate_policy::{Exchange, Failure, Outcome, Phase, RequestPath, Services};

use super::state::{Handling, Mcp};
use crate::exchange::{
    failures::{Interruption, invalid_uri},
    json_response::JSON,
    protocol::EnteredFlows,
};

impl Mcp<'_> {
    pub(super) async fn run_skipped_guards(
        &self,
        exchange: &mut Exchange,
        services: &Services,
        entered: &EnteredFlows<'_>,
    ) -> Result<(), Interruption> {
        for (flows, selection) in [entered.platform, entered.plan, entered.api] {
            for (position, flow) in flows.as_slice().iter().enumerate() {
                if !flow.guards_mcp || selection.iter().any(|entered| entered == position) {
                    continue;
                }
                let mut message = self.on_mcp_path(exchange)?;
                let competes = flows.mode() == FlowMode::BestMatch
                    && (flow.http.is_some() || flow.mcp_methods.is_none());
                // If it now selects the request too, its condition was false in its turn, and a later step has changed that.
                if !selects(flow, &mut message, services).await?
                    || (!competes && selects(flow, exchange, services).await?)
                {
                    continue;
                }
                match flows
                    .run(position, Phase::Request, &mut message, services)
                    .await
                {
                    Outcome::Continue | Outcome::Filter { .. } => exchange.ai = message.ai,
                    Outcome::Respond(response) => return Err(Interruption::Responded(response)),
                    Outcome::Fail(failure) => return Err(failure.into()),
                }
            }
        }
        Ok(())
    }

    /// Returns a copy of the exchange whose request is the message. It keeps the headers, which steps may have verified.
    fn on_mcp_path(&self, exchange: &Exchange) -> Result<Exchange, Box<Failure>> {
        let mut copy = exchange.clone();
        let (request, context_path) = (&mut copy.request, exchange.request.path.context_path());
        let path = self.api.tools.as_ref().map_or("/mcp", |tools| &tools.path);
        let target = [context_path.trim_end_matches('/'), path].concat().parse();
        let target = target.map_err(|_invalid| invalid_uri())?;
        request.path = RequestPath::new(target, context_path.into());
        if self.api.tools.is_none() {
            request.path.add_interpretation("/".to_owned());
        }
        if let Handling::CallTool(body) = &self.handling {
            request.method = Method::POST;
            request.headers.set(CONTENT_TYPE, JSON);
            request.content.set(body.clone());
        }
        Ok(copy)
    }
}

async fn selects(
    flow: &CompiledFlow,
    exchange: &mut Exchange,
    services: &Services,
) -> Result<bool, Box<Failure>> {
    Ok(match &flow.condition {
        _ if flow.selector_mismatch(exchange).is_some() => false,
        Some(condition) => exchange.evaluate_condition(condition, services).await?,
        None => true,
    })
}
