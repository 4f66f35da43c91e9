//! Chooses the endpoint of an attempt, and tells its group how the call went.

use std::sync::Arc;

use http::header::SET_COOKIE;
use http_body::Body as _;
use tidegate_edge_transport::{
    body::Body,
    upstream::{UpstreamError, UpstreamReply},
};
use tidegate_expression::Value;
use tidegate_policy::Exchange;

use super::Gateway;
use crate::endpoint::{Caller, CompiledEndpoint, Destination, Endpoints, InFlight, RuledGroup};

/// Returns where the next attempt goes, after those to the endpoints `tried`.
pub(super) fn destination<'s>(
    exchange: &Exchange,
    pinned: Option<&Destination<'s>>,
    tried: &[Arc<CompiledEndpoint>],
    gateway: &Gateway,
    endpoints: &'s Endpoints,
) -> Option<Destination<'s>> {
    let caller = Some(Caller { exchange, tried });
    match exchange.attributes.get_platform("request.endpoint") {
        None | Some(Value::Null) if pinned.is_some() => pinned.cloned(),
        None | Some(Value::Null) => gateway.random(|random| endpoints.choose(None, caller, random)),
        Some(routed) => {
            let text = routed.to_text()?;
            // A policy chose the target, possibly from client input.
            let allowed = gateway.context.settings.services.outbound.addresses.clone();
            gateway.random(|random| endpoints.route(&text, caller, random, allowed))
        }
    }
}

/// A call to an endpoint of a group with rules.
#[derive(Debug)]
pub(super) struct BalancedCall<'s> {
    group: RuledGroup<'s>,
    endpoint: Arc<CompiledEndpoint>,
    in_flight: Option<InFlight>,
    /// Whether the client was still sending its body, and so can cause a timeout.
    is_uploading: bool,
}

impl<'s> BalancedCall<'s> {
    pub(super) fn begin(
        group: RuledGroup<'s>,
        endpoint: &Arc<CompiledEndpoint>,
        body: &Body,
    ) -> Box<Self> {
        let is_uploading = !body.is_end_stream() && !matches!(body, Body::Full(_));
        Box::new(Self {
            group,
            endpoint: Arc::clone(endpoint),
            in_flight: group.begin(endpoint),
            is_uploading,
        })
    }

    /// Counts the result towards an ejection; `None` is a timeout of the attempt or of the whole request.
    pub(super) fn record(
        &self,
        sent: Option<&Result<UpstreamReply, UpstreamError>>,
        exchange: &Exchange,
    ) {
        let has_failed = match sent {
            Some(Ok(reply)) => reply.response.status.is_server_error(),
            // These are faults of the client or limits of the edge, with which a client could eject a healthy endpoint.
            Some(Err(
                UpstreamError::Request(_) | UpstreamError::RequestBody(_) | UpstreamError::Shed(_),
            )) => return,
            None if self.is_uploading => return,
            Some(Err(_)) | None => true,
        };
        self.group
            .record(&self.endpoint, has_failed, exchange.api.id.as_str());
    }

    /// Adds the cookie of a sticky session to the final reply, and counts the call until that ends.
    pub(super) fn finish(self, reply: &mut UpstreamReply, exchange: &Exchange) {
        if let Some(cookie) = self.group.cookie(&self.endpoint, exchange) {
            reply.response.headers.append(SET_COOKIE, cookie);
        }
        if let Some(in_flight) = self.in_flight {
            in_flight.until_end_of(reply);
        }
    }
}
