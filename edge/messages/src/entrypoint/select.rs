//! Chooses the entrypoint of a request.

use std::rc::Rc;

use http::{Method, StatusCode, header::UPGRADE};
use tidegate_edge_core::compile::ApiRejection;
use tidegate_model::api::{HTTP_GET, HTTP_POST, Listener, MessageEntrypoint, Qos, SSE, WEBSOCKET};
use tidegate_policy::{EntrypointInfo, Exchange, ExchangeRequest, Failure};

use super::{accept, http_get, http_post, sse, websocket};
use crate::{MessageRequest, MessageResponse, MessageWorker};

type Matches = fn(&ExchangeRequest) -> bool;

/// The entrypoints with the requests that they serve, the most specific first.
static KINDS: [(EntrypointInfo, Matches); 4] = [
    (
        EntrypointInfo {
            id: WEBSOCKET,
            publishes: true,
            subscribes: true,
        },
        |request| {
            request.method == Method::GET
                && request
                    .headers
                    .find(&UPGRADE)
                    .is_some_and(|protocol| protocol.eq_ignore_ascii_case(b"websocket"))
        },
    ),
    (
        EntrypointInfo {
            id: SSE,
            publishes: false,
            subscribes: true,
        },
        |request| {
            request.method == Method::GET && accept::names(&request.headers, "text/event-stream")
        },
    ),
    (
        EntrypointInfo {
            id: HTTP_GET,
            publishes: false,
            subscribes: true,
        },
        |request| request.method == Method::GET,
    ),
    (
        EntrypointInfo {
            id: HTTP_POST,
            publishes: true,
            subscribes: false,
        },
        |request| request.method == Method::POST,
    ),
];

/// The entrypoints of an API, by type.
#[derive(Debug)]
pub(crate) struct Entrypoints(Vec<(String, MessageEntrypoint, Qos)>);

impl Entrypoints {
    pub(crate) fn compile(listeners: &[Listener]) -> Result<Self, ApiRejection> {
        let mut compiled = Vec::new();
        for (index, listener) in listeners
            .iter()
            .enumerate()
            .filter(|(_, listener)| matches!(listener, Listener::Http(_)))
        {
            for (position, entrypoint) in listener.entrypoints().iter().enumerate() {
                let configuration = entrypoint.message_configuration(&format!(
                    "listeners[{index}].entrypoints[{position}]"
                ))?;
                compiled.push((entrypoint.kind.clone(), configuration, entrypoint.qos));
            }
        }
        Ok(Self(compiled))
    }

    pub(crate) fn select(&self, request: &ExchangeRequest) -> Option<&'static EntrypointInfo> {
        let mut kinds = KINDS.iter();
        kinds
            .find(|(info, matches)| self.get(info).is_some() && matches(request))
            .map(|(info, _)| info)
    }

    fn get(&self, info: &EntrypointInfo) -> Option<(MessageEntrypoint, Qos)> {
        self.0
            .iter()
            .find(|(kind, ..)| kind == info.id)
            .map(|(_, configuration, qos)| (*configuration, *qos))
    }
}

pub(crate) async fn serve(
    worker: &Rc<MessageWorker>,
    request: MessageRequest,
    exchange: &mut Exchange,
) -> Result<MessageResponse, Box<Failure>> {
    let selected = exchange
        .entrypoint
        .and_then(|info| request.api.entrypoints.get(info));
    let (entrypoint, qos) = selected.ok_or_else(|| Failure::new(StatusCode::NOT_FOUND))?;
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
