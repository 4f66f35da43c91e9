//! The organisation's flows around those of every API. Source: Gravitee APIM 4.6.

use std::pin::pin;

use http::StatusCode;
use tidegate_edge_transport::body::Body;
use tidegate_policy::Failure;

use super::{
    Gateway,
    life::{Interruption, Life},
    timeout::{Elapsed, within},
};

impl Life<'_> {
    /// 1: runs the request steps of the organisation's flows. All are chosen first: they run on the response even if one of
    /// them ends the request.
    pub(super) async fn enter_platform(&mut self, gateway: &Gateway) -> Result<(), Interruption> {
        let flows = self.snapshot.platform();
        let context = &gateway.context;
        self.platform = self.choose_flows(context, flows).await?;
        let chosen = self.platform.clone();
        self.enter_chosen(context, flows, &chosen).await
    }

    /// 12: runs the response steps of the organisation's flows, on errors too. A failure here is a bare 500: nothing
    /// is left that could describe it.
    pub(super) async fn leave_platform(&mut self, gateway: &Gateway) {
        self.mark_response();
        let selection = std::mem::take(&mut self.platform);
        let limit = gateway.context.settings.request_timeout;
        let left = {
            let flows = self.snapshot.platform();
            let running = pin!(self.leave_flows(&gateway.context, flows, &selection));
            within(limit, running).await
        };
        match left {
            Ok(Ok(())) => {}
            Ok(Err(Interruption::Answered(response))) => {
                self.exchange.response.status = response.status;
                self.exchange.response.headers = response.headers.into();
                self.replace_body(Body::full(response.body));
            }
            Ok(Err(Interruption::Failed(failure))) => self.end_bare(failure),
            Err(Elapsed) => {
                let failure = Failure::new(StatusCode::GATEWAY_TIMEOUT);
                self.end_bare(Box::new(failure.with_key("REQUEST_TIMEOUT")));
            }
        }
    }

    fn end_bare(&mut self, failure: Box<Failure>) {
        self.exchange.response.status = StatusCode::INTERNAL_SERVER_ERROR;
        self.exchange.response.headers = http::HeaderMap::new().into();
        self.is_marked = false;
        self.replace_body(Body::Empty);
        self.error = Some(failure);
    }
}
