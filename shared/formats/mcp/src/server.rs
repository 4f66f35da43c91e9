//! A server without sessions, whose tools are HTTP requests.

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde::Serialize;
use serde_json::{Value, json};
use tidegate_json::{RawObject, RoundedNumbers};
use tidegate_model::api::McpTool;

use crate::{HttpCall, Message, RpcError, message::nested};

/// The revision in which each request stands alone.
const STATELESS_VERSION: &str = "2026-07-28";
/// The revisions that start with `initialize`, newest first. Their tools do not differ.
const HANDSHAKE_VERSIONS: [&str; 3] = ["2025-11-25", "2025-06-18", "2025-03-26"];

/// A result in the stateless revision.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StatelessResult {
    #[serde(flatten)]
    result: Value,
    result_type: &'static str,
    #[serde(rename = "_meta")]
    meta: Value,
}

/// What a message leads to.
#[derive(Debug)]
pub enum Dispatch {
    /// Nothing: it expects no response.
    Accept,
    /// The list of tools.
    ListTools,
    /// This response.
    Respond(Value),
    /// A request, whose response goes to [`ToolServer::tool_result`].
    Call(HttpCall),
}

/// Serves the tools of one API.
#[derive(Debug)]
pub struct ToolServer {
    info: Value,
    tools: BTreeMap<String, McpTool>,
}

impl ToolServer {
    /// Creates a server that tells clients this name and version.
    #[must_use]
    pub fn new(name: &str, version: &str, tools: Vec<McpTool>) -> Self {
        Self {
            info: json!({"name": name, "version": version}),
            tools: tools
                .into_iter()
                .map(|tool| (tool.name.clone(), tool))
                .collect(),
        }
    }

    /// Decides a message. `body` is its text, and `header_version` its `MCP-Protocol-Version`.
    ///
    /// # Errors
    /// Its revision, its method or its tool is unknown.
    pub fn dispatch(
        &self,
        message: &Message,
        body: &[u8],
        header_version: Option<&str>,
    ) -> Result<Dispatch, RpcError> {
        if message.id.is_null() || message.method.is_empty() {
            return Ok(Dispatch::Accept);
        }
        check_version(message, header_version)?;
        let params = nested(&RawObject::parse(body).unwrap_or_default(), "params")?;
        let capabilities = json!({"tools": {}});
        let result = match (message.method.as_str(), message.version.is_some()) {
            ("initialize", false) => {
                let requested = params.text("protocolVersion")?;
                let version = requested
                    .as_deref()
                    .filter(|version| HANDSHAKE_VERSIONS.contains(version));
                json!({"protocolVersion": version.unwrap_or(HANDSHAKE_VERSIONS[0]), "capabilities": capabilities, "serverInfo": self.info})
            }
            ("ping", false) => json!({}),
            ("server/discover", true) => uncached(
                json!({"supportedVersions": [STATELESS_VERSION], "capabilities": capabilities}),
            ),
            ("tools/list", _) => return Ok(Dispatch::ListTools),
            ("tools/call", _) => {
                let tool = message.tool().and_then(|name| self.tools.get(name));
                let tool = tool
                    .ok_or_else(|| RpcError::new(200, RpcError::INVALID_PARAMS, "Unknown tool"))?;
                match HttpCall::new(tool, params.raw("arguments")?.unwrap_or("{}")) {
                    Ok(call) => return Ok(Dispatch::Call(call)),
                    // The model reads this, and can correct its call.
                    Err(error) => json!({"content": [text(&error.to_string())], "isError": true}),
                }
            }
            (_, is_stateless) => {
                return Err(RpcError::new(
                    if is_stateless { 404 } else { 200 },
                    RpcError::METHOD_NOT_FOUND,
                    "Method not found",
                ));
            }
        };
        Ok(Dispatch::Respond(self.response(message, result)))
    }

    /// Returns the response to `tools/list`.
    #[must_use]
    pub fn list(&self, message: &Message) -> Value {
        let tools: Vec<_> = self.tools.values().map(|tool| &tool.definition).collect();
        self.response(message, uncached(json!({"tools": tools})))
    }

    /// Returns the response to a tool call as JSON text, from the response to its HTTP request. Numbers keep their digits.
    #[must_use]
    pub fn tool_result(
        &self,
        message: &Message,
        status: u16,
        media_type: &str,
        body: &[u8],
    ) -> String {
        let is_error = !(200..300).contains(&status);
        let content = match (media_type.split('/').next(), std::str::from_utf8(body)) {
            _ if is_error || body.is_empty() => {
                text(format!("HTTP {status} {}", String::from_utf8_lossy(body)).trim_end())
            }
            (Some(kind @ ("image" | "audio")), _) => {
                json!({"type": kind, "mimeType": media_type, "data": STANDARD.encode(body)})
            }
            (_, Ok(body)) => text(body),
            (_, Err(_binary)) => {
                json!({"type": "resource", "resource": {"uri": "urn:tidegate:response", "mimeType": media_type, "blob": STANDARD.encode(body)}})
            }
        };
        let mut result = json!({"content": [content], "isError": is_error});
        let schema = message
            .tool()
            .and_then(|name| self.tools.get(name)?.definition.get("outputSchema"));
        let schema = schema.filter(|_| !is_error);
        let rounded = schema.and_then(|_| RoundedNumbers::of(body));
        let substituted = rounded.as_ref().map(RoundedNumbers::substituted);
        if let Some(schema) = schema
            && let Ok(value) =
                serde_json::from_slice::<Value>(substituted.as_deref().unwrap_or(body))
        {
            // Gravitee's generated schemas have the body in a property, as those of the input do.
            let is_wrapped = schema["properties"].get(McpTool::BODY).is_some();
            result["structuredContent"] = if is_wrapped {
                json!({McpTool::BODY: value})
            } else {
                value
            };
        }
        let response = self.response(message, result).to_string();
        match rounded {
            Some(rounded) => {
                String::from_utf8_lossy(&rounded.restored(response.as_bytes())).into_owned()
            }
            None => response,
        }
    }

    fn response(&self, message: &Message, result: Value) -> Value {
        if message.version.is_none() {
            return json!({"jsonrpc": "2.0", "id": message.id, "result": result});
        }
        let result = StatelessResult {
            result,
            result_type: "complete",
            meta: json!({"io.modelcontextprotocol/serverInfo": self.info}),
        };
        json!({"jsonrpc": "2.0", "id": message.id, "result": result})
    }
}

fn check_version(message: &Message, header: Option<&str>) -> Result<(), RpcError> {
    let requested = match (message.version.as_deref(), header) {
        (Some(STATELESS_VERSION), _) | (None, None) => return Ok(()),
        (None, Some(version))
            if HANDSHAKE_VERSIONS.contains(&version) || message.method == "initialize" =>
        {
            return Ok(());
        }
        (None, Some(STATELESS_VERSION)) => {
            return Err(RpcError::new(
                400,
                RpcError::INVALID_PARAMS,
                "The field `_meta` lacks the protocol version",
            ));
        }
        (Some(version), _) | (None, Some(version)) => version,
    };
    let data =
        json!({"supported": [STATELESS_VERSION, HANDSHAKE_VERSIONS[0]], "requested": requested});
    Err(RpcError {
        data: Some(Box::new(data)),
        ..RpcError::new(
            400,
            RpcError::UNSUPPORTED_VERSION,
            "Unsupported protocol version",
        )
    })
}

/// A deployment can change the tools at any time, and callers may see different ones.
fn uncached(mut result: Value) -> Value {
    (result["ttlMs"], result["cacheScope"]) = (json!(0), json!("private"));
    result
}

fn text(text: &str) -> Value {
    json!({"type": "text", "text": text})
}
