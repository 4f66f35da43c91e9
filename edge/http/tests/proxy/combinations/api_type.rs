//! The types of API, and how each carries a request.

use serde::Deserialize;
use serde_json::{Value, json};
use tidegate_edge_testkit::definition::{api, key_plan};
use tidegate_model::api::ApiKind;
use tidegate_policy::{ApiTypes, Declaration, Phase};

use super::inputs::{Input, patched, text};
use crate::routes::fixture::consenting;

pub const API_KEY: &str = "the-key";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum ApiType {
    Proxy,
    /// A proxy API that is called through its entrypoint `mcp`.
    Tools,
    /// A proxy API that is called through the rule of a Route.
    Route,
    Message,
    Llm,
    Mcp,
    Kafka,
}

/// An HTTP request to the edge.
pub struct Request {
    pub method: String,
    pub target: String,
    pub headers: Vec<(String, String)>,
    pub body: String,
}

impl ApiType {
    pub fn all() -> Vec<Self> {
        Self::of(ApiTypes::All)
    }

    /// Returns the types in a declared set.
    pub fn of(types: ApiTypes) -> Vec<Self> {
        let of_kind = |kind: &ApiKind| match kind {
            ApiKind::Proxy if types == ApiTypes::Mcp => vec![Self::Tools],
            ApiKind::Proxy => vec![Self::Proxy, Self::Tools, Self::Route],
            ApiKind::Message => vec![Self::Message],
            ApiKind::LlmProxy => vec![Self::Llm],
            ApiKind::McpProxy => vec![Self::Mcp],
            ApiKind::Native => vec![Self::Kafka],
        };
        types.kinds().iter().flat_map(of_kind).collect()
    }

    pub fn phases(self) -> &'static [Phase] {
        use Phase::{
            Connect, EntrypointConnect, Interact, MessageRequest, MessageResponse, Request,
            Response,
        };
        match self {
            Self::Proxy | Self::Tools | Self::Route | Self::Llm | Self::Mcp => &[Request, Response],
            Self::Message => &[Request, Response, MessageRequest, MessageResponse],
            Self::Kafka => &[
                Interact,
                EntrypointConnect,
                Connect,
                MessageRequest,
                MessageResponse,
            ],
        }
    }

    /// Whether a policy declares that it works in this phase of this type.
    pub fn runs(self, declaration: &Declaration, phase: Phase) -> bool {
        Self::of(declaration.api_types).contains(&self)
            && self.phases().contains(&phase)
            && declaration.phases.contains(&phase)
    }

    /// An API on `/shop` with a key plan and no flows. Its tool or its generated message is that of `input`.
    pub fn definition(self, target: &str, input: &Input) -> Value {
        let mut api = api("shop", "/shop", &[]);
        let mut address = json!({"target": target});
        let signing = |kind: &str| json!([{"type": kind, "configuration": {"signIds": true}}]);
        let (kind, endpoint, entrypoints) = match self {
            Self::Proxy | Self::Route => ("proxy", "http-proxy", json!([{"type": "http-proxy"}])),
            Self::Tools => {
                let http = json!({"method": input.method, "path": input.path.as_deref().unwrap_or("/orders"),
                                  "queryParams": ["page"], "contentType": input.headers["Content-Type"]});
                let tool = json!({"toolDefinition": {"name": input.tool}, "gatewayMapping": {"http": http}});
                (
                    "proxy",
                    "http-proxy",
                    json!([{"type": "mcp", "configuration": {"tools": [tool]}}]),
                )
            }
            Self::Message => {
                let headers = input.headers.iter();
                let headers: Value = headers
                    .map(|(name, value)| json!({"name": name, "value": value}))
                    .collect();
                address = json!({"messageContent": text(&input.body), "headers": headers,
                                 "messageInterval": 1, "messageCount": 1});
                let post = json!({"type": "http-post", "configuration": {"requestHeadersToMessage": true}});
                let sse = json!({"type": "sse", "configuration": {"headersAsComment": true}});
                ("message", "mock", json!([post, sse]))
            }
            Self::Llm => {
                address["models"] = json!([{"name": "m", "inputPrice": 1, "outputPrice": 50}, {"name": "other", "inputPrice": 1, "outputPrice": 50}]);
                ("llm-proxy", "llm-proxy", signing("llm-proxy"))
            }
            Self::Mcp => ("mcp-proxy", "mcp-proxy", signing("mcp-proxy")),
            Self::Kafka => {
                api["listeners"] = json!([{"type": "kafka", "host": "shop"}]);
                address = json!({"bootstrapServers": target.trim_start_matches("http://")});
                ("native", "native-kafka", json!([{"type": "native-kafka"}]))
            }
        };
        api["type"] = json!(kind);
        api["listeners"][0]["entrypoints"] = entrypoints;
        api["endpointGroups"] = json!([{"name": "us", "type": endpoint,
            "endpoints": [{"name": "first", "type": endpoint, "configuration": address}]}]);
        if self == Self::Route {
            let consent = consenting("shop", &["shop"]);
            api["tags"] = consent["tags"].clone();
            api["listeners"] = json!([api["listeners"][0], consent["listeners"][0]]);
        }
        api["plans"] = json!([key_plan("keys")]);
        api
    }

    /// The request of a subscriber that brings `input` to the steps of `phase`.
    pub fn request(self, phase: Phase, input: &Input) -> Request {
        let (mut method, mut headers) = (input.method.as_str(), input.headers.clone());
        let path = |usual| input.path.as_deref().unwrap_or(usual);
        let call = |arguments: Value| {
            json!({"jsonrpc": "2.0", "id": 7, "method": "tools/call",
                   "params": {"name": input.tool, "arguments": arguments}})
        };
        let (path, body) = match self {
            Self::Proxy | Self::Route => (path("/orders"), input.body.clone()),
            Self::Tools => {
                let mut arguments = json!({"page": 12});
                if method != "GET" {
                    arguments["bodySchema"] = input.body.clone();
                }
                method = "POST";
                headers.insert("Content-Type".into(), "application/json".into());
                ("/mcp", call(arguments))
            }
            Self::Message => {
                if phase == Phase::MessageResponse || method == "GET" {
                    method = "GET";
                    headers.insert("Accept".into(), "text/event-stream".into());
                }
                (path("/orders"), input.body.clone())
            }
            Self::Llm => (
                path("/chat/completions"),
                patched(&json!({"model": "m"}), &input.body),
            ),
            Self::Mcp => (path("/mcp"), patched(&call(json!({})), &input.body)),
            Self::Kafka => panic!("a Kafka API has no HTTP requests"),
        };
        headers.insert("X-Gravitee-Api-Key".into(), API_KEY.into());
        let context_path = if self == Self::Route { "" } else { "/shop" };
        Request {
            method: method.to_owned(),
            target: format!("{context_path}{path}?page=12"),
            headers: headers.into_iter().collect(),
            body: if method == "GET" {
                String::new()
            } else {
                text(&body)
            },
        }
    }
}
