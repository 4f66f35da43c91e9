//! Passes a request to its entrypoint.

use std::rc::Rc;

use http::StatusCode;
use tidegate_model::api::{MessageEntrypoint, Qos};
use tidegate_policy::{Exchange, Failure};

use super::{http_get, http_post, sse, websocket};
use crate::{MessageRequest, MessageResponse, MessageWorker};

pub(crate) async fn serve(
    worker: &Rc<MessageWorker>,
    request: MessageRequest,
    exchange: &mut Exchange,
) -> Result<MessageResponse, Box<Failure>> {
    let selected = exchange
        .entrypoint
        .and_then(|info| request.api.entrypoints.get(info));
    let selected = selected.ok_or_else(|| Failure::new(StatusCode::NOT_FOUND))?;
    let entrypoint = selected.configuration;
    // A broker would keep messages for a client that cannot return. At a strict QoS it returns by its cursor.
    let qos = match selected.qos {
        Qos::Auto if request.is_transient => Qos::None,
        configured => configured,
    };
    // Subscribing is boxed, to keep the future of a POST small.
    match entrypoint {
        MessageEntrypoint::HttpPost {
            request_headers_to_message,
            takes_tombstones,
        } => {
            http_post::serve(
                worker,
                &request,
                request_headers_to_message,
                takes_tombstones,
                exchange,
            )
            .await
        }
        MessageEntrypoint::HttpGet(options) => {
            Box::pin(http_get::serve(worker, request, options, qos, exchange)).await
        }
        MessageEntrypoint::Sse(options) => {
            Box::pin(sse::serve(worker, request, options, qos, exchange)).await
        }
        MessageEntrypoint::WebSocket {
            publishes,
            subscribes,
            takes_tombstones,
        } => {
            Box::pin(websocket::serve(
                worker,
                request,
                [publishes, subscribes],
                qos,
                takes_tombstones,
                exchange,
            ))
            .await
        }
    }
}

impl MessageWorker {
    /// Serves a request at the entrypoint that its exchange names. For `http-post` its content must be buffered.
    /// `is_served` tells which APIs still exist.
    ///
    /// # Errors
    /// The request, or its one message, has failed before a response began.
    pub async fn serve(
        self: &Rc<Self>,
        request: MessageRequest,
        exchange: &mut Exchange,
        is_served: impl Fn(&str) -> bool,
    ) -> Result<MessageResponse, Box<Failure>> {
        self.register(&request.api, &exchange.api.id, is_served);
        serve(self, request, exchange).await
    }
}
