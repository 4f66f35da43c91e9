//! The organisation's flows around those of every API. Source: Gravitee APIM 4.6.

use std::pin::pin;

use http::StatusCode;
use tidegate_edge_core::error_keys;
use tidegate_edge_transport::body::Body;
use tidegate_policy::Failure;

use super::state::RequestPipeline;
use crate::exchange::{failures::Interruption, timeout::with_timeout};

impl RequestPipeline<'_> {
    /// Runs the request steps of the organisation's flows. All are selected first: they run on
    /// the response even if one of them interrupts the request.
    pub(super) async fn enter_platform(&mut self) -> Result<(), Interruption> {
        let flows = self.transfer.route.snapshot.platform();
        self.platform = self.choose_flows(flows).await?;
        let chosen = self.platform.clone();
        self.enter_chosen(flows, &chosen).await
    }

    /// Runs the response steps of the organisation's flows, also on errors. A failure here is a
    /// bare 500, as in Gravitee, unless the request is shed.
    pub(super) async fn leave_platform(&mut self) {
        self.add_common_headers();
        let selection = std::mem::take(&mut self.platform);
        let limit = self.transfer.timeout();
        let result = {
            let flows = self.transfer.route.snapshot.platform();
            let running = pin!(self.leave_flows(flows, &selection));
            with_timeout(limit, running).await
        };
        match result {
            Ok(Ok(())) => {}
            Ok(Err(Interruption::Responded(response))) => {
                self.set_response(response.status, response.headers, Body::full(response.body));
            }
            Ok(Err(Interruption::Failed(failure)))
                if failure.key.as_deref() == Some(error_keys::OVERLOADED) =>
            {
                self.has_common_headers = false;
                self.fail(failure).await;
            }
            Ok(Err(Interruption::Failed(failure))) => self.set_bare_error(failure),
            Err(limit) => {
                let failure = Failure::new(StatusCode::GATEWAY_TIMEOUT).with_cause(limit);
                self.set_bare_error(Box::new(failure.with_key(error_keys::REQUEST_TIMEOUT)));
            }
        }
    }

    fn set_bare_error(&mut self, failure: Box<Failure>) {
        let status = StatusCode::INTERNAL_SERVER_ERROR;
        self.set_response(status, http::HeaderMap::new(), Body::Empty);
        self.has_common_headers = false;
        self.transfer.error = Some(failure);
    }
}
