//! The organisation's flows around those of every API. Source: Gravitee APIM 4.6.

use std::pin::pin;

use http::StatusCode;
use tidegate_edge_core::error_keys;
use tidegate_edge_transport::body::Body;
use tidegate_policy::Failure;

use super::{
    Gateway,
    pipeline::{Interruption, RequestPipeline},
    timeout::{Elapsed, with_timeout},
};

impl RequestPipeline<'_> {
    /// 1: runs the request steps of the organisation's flows. All are selected first: they run on
    /// the response even if one of them interrupts the request.
    pub(super) async fn enter_platform(&mut self, gateway: &Gateway) -> Result<(), Interruption> {
        let flows = self.snapshot.platform();
        let context = &gateway.context;
        self.platform = self.choose_flows(context, flows).await?;
        let chosen = self.platform.clone();
        self.enter_chosen(context, flows, &chosen).await
    }

    /// 12: runs the response steps of the organisation's flows, also on errors. A failure here is a
    /// bare 500, as in Gravitee, unless the request is shed.
    pub(super) async fn leave_platform(&mut self, gateway: &Gateway) {
        self.add_common_headers();
        let selection = std::mem::take(&mut self.platform);
        let limit = self.timeout(&gateway.context);
        let result = {
            let flows = self.snapshot.platform();
            let running = pin!(self.leave_flows(&gateway.context, flows, &selection));
            with_timeout(limit, running).await
        };
        match result {
            Ok(Ok(())) => {}
            Ok(Err(Interruption::Responded(response))) => {
                self.exchange.response.status = response.status;
                self.exchange.response.headers = response.headers.into();
                self.replace_body(Body::full(response.body));
            }
            Ok(Err(Interruption::Failed(failure)))
                if failure.key.as_deref() == Some(error_keys::OVERLOADED) =>
            {
                self.has_common_headers = false;
                self.fail(failure).await;
            }
            Ok(Err(Interruption::Failed(failure))) => self.set_bare_error(failure),
            Err(Elapsed) => {
                let failure = Failure::new(StatusCode::GATEWAY_TIMEOUT);
                self.set_bare_error(Box::new(failure.with_key(error_keys::REQUEST_TIMEOUT)));
            }
        }
    }

    fn set_bare_error(&mut self, failure: Box<Failure>) {
        self.exchange.response.status = StatusCode::INTERNAL_SERVER_ERROR;
        self.exchange.response.headers = http::HeaderMap::new().into();
        self.has_common_headers = false;
        self.replace_body(Body::Empty);
        self.error = Some(failure);
    }
}
