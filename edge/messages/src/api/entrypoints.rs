//! Chooses the entrypoint of a request.

use http::{Method, header::UPGRADE};
use tidegate_edge_core::compile::ApiRejection;
use tidegate_model::api::{HTTP_GET, HTTP_POST, Listener, MessageEntrypoint, Qos, SSE, WEBSOCKET};
use tidegate_policy::{EntrypointInfo, ExchangeRequest};

use crate::accept;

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
pub(crate) struct Entrypoints(Vec<CompiledEntrypoint>);

#[derive(Debug)]
pub(crate) struct CompiledEntrypoint {
    kind: String,
    pub(crate) configuration: MessageEntrypoint,
    pub(crate) qos: Qos,
    pub(crate) separates_callers: bool,
}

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
                compiled.push(CompiledEntrypoint {
                    kind: entrypoint.kind.clone(),
                    configuration,
                    qos: entrypoint.qos,
                    separates_callers: entrypoint.separates_callers,
                });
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

    pub(crate) fn get(&self, info: &EntrypointInfo) -> Option<&CompiledEntrypoint> {
        self.0.iter().find(|entrypoint| entrypoint.kind == info.id)
    }
}
