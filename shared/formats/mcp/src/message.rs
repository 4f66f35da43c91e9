//! One message from a client. Decisions follow its body, because older clients send no `Mcp-` headers.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::Value;
use tidegate_json::{BodyError, RawObject};

use crate::{AccessList, Action, RpcError};

/// The methods that use no tool, resource or prompt, or whose results are filtered. A response has no method.
const OPEN_METHODS: &[&str] = &[
    "",
    "initialize",
    "ping",
    "server/discover",
    "logging/setLevel",
    "tools/list",
    "prompts/list",
    "resources/list",
    "resources/templates/list",
    "resources/unsubscribe",
    "subscriptions/listen",
    "tasks/get",
    "tasks/result",
    "tasks/update",
    "tasks/cancel",
];

/// The methods that do no harm if they run twice.
const REPEATABLE_METHODS: &[&str] = &[
    "initialize",
    "ping",
    "server/discover",
    "completion/complete",
    "tools/list",
    "prompts/list",
    "prompts/get",
    "resources/list",
    "resources/templates/list",
    "resources/read",
    "subscriptions/listen",
    "tasks/list",
    "tasks/get",
    "tasks/result",
];

/// A request, a notification, or a response to a request of the server.
#[derive(Clone, Debug, Default)]
pub struct Message {
    /// Null for a notification.
    pub id: Value,
    /// Empty for a response.
    pub method: String,
    /// The revision that a request of 2026-07-28 or later names in its body.
    pub(crate) version: Option<String>,
    /// What it uses. A name that is missing is empty.
    uses: Vec<(Action, String)>,
}

impl Message {
    /// Parses the body of a POST.
    ///
    /// # Errors
    /// The body is not one unambiguous message. Batches have left the protocol.
    pub fn parse(body: &[u8]) -> Result<Self, RpcError> {
        const NO_MESSAGE: &str = "The body is not one JSON-RPC message";
        let object = RawObject::parse_body(body).map_err(|error| match error {
            BodyError::Syntax => RpcError::new(400, RpcError::PARSE, NO_MESSAGE),
            BodyError::NoObject => RpcError::new(400, RpcError::INVALID_REQUEST, NO_MESSAGE),
            BodyError::DuplicateName | BodyError::TooDeep => {
                RpcError::new(400, RpcError::INVALID_REQUEST, error.to_string())
            }
        })?;
        let method = match object.raw("method")? {
            None if object.raw("result")?.or(object.raw("error")?).is_some() => String::new(),
            _ => object.text("method")?.ok_or_else(|| invalid("method"))?,
        };
        let params = nested(&object, "params")?;
        Ok(Self {
            id: serde_json::from_str(object.raw("id")?.unwrap_or("null"))
                .map_err(|_deep| invalid("id"))?,
            version: nested(&params, "_meta")?.text("io.modelcontextprotocol/protocolVersion")?,
            uses: uses(&method, &params)?,
            method,
        })
    }

    /// Returns whether it belongs to a revision without sessions.
    #[must_use]
    pub fn is_stateless(&self) -> bool {
        self.version.is_some()
    }

    /// Returns whether it may be sent again when a server may already have acted on it.
    #[must_use]
    pub fn is_repeatable(&self) -> bool {
        REPEATABLE_METHODS.contains(&self.method.as_str())
    }

    /// Returns the tool that it calls.
    #[must_use]
    pub fn tool(&self) -> Option<&str> {
        self.uses
            .first()
            .filter(|(action, _)| *action == Action::ToolsCall)
            .map(|(_, name)| name.as_str())
    }

    /// Returns whether a caller may send it. A method that is not known may use anything, and so is denied.
    #[must_use]
    pub fn is_allowed(&self, access: &dyn AccessList) -> bool {
        let is_known = !self.uses.is_empty()
            || OPEN_METHODS.contains(&self.method.as_str())
            || self.method.starts_with("notifications/");
        is_known
            && self
                .uses
                .iter()
                .all(|(action, name)| access.allows(*action, name))
    }

    /// Compares the headers that repeat parts of the body with it. `values` returns all values of a header.
    ///
    /// # Errors
    /// One differs, so that a router behind the gateway could act on something else than was allowed.
    pub fn check_headers(
        &self,
        values: impl Fn(&'static str) -> Vec<String>,
    ) -> Result<(), RpcError> {
        let is_named = matches!(
            self.method.as_str(),
            "tools/call" | "prompts/get" | "resources/read"
        );
        let name = self.uses.first().filter(|_| is_named).map(|(_, name)| name);
        for (header, expected) in [
            ("mcp-method", Some(&self.method)),
            ("mcp-name", name),
            ("mcp-protocol-version", self.version.as_ref()),
        ] {
            if let Some(expected) = expected
                && values(header)
                    .iter()
                    .any(|value| decoded(value.trim()) != expected.as_bytes())
            {
                return Err(RpcError::new(
                    400,
                    RpcError::HEADER_MISMATCH,
                    format!("The header {header} differs from the body"),
                ));
            }
        }
        Ok(())
    }
}

/// Encodes a text for a header such as `Mcp-Name`.
#[must_use]
pub fn header_value(text: &str) -> String {
    if text.bytes().all(|byte| byte.is_ascii_graphic()) && !text.starts_with("=?") {
        return text.to_owned();
    }
    format!("=?base64?{}?=", STANDARD.encode(text))
}

fn decoded(header: &str) -> Vec<u8> {
    let encoded = header.strip_circumfix("=?base64?", "?=");
    encoded
        .and_then(|encoded| STANDARD.decode(encoded).ok())
        .unwrap_or_else(|| header.into())
}

fn uses(method: &str, params: &RawObject<'_>) -> Result<Vec<(Action, String)>, RpcError> {
    let one = |action, object: &RawObject<'_>, field| {
        Ok(vec![(action, object.text(field)?.unwrap_or_default())])
    };
    match method {
        "tools/call" => one(Action::ToolsCall, params, "name"),
        "prompts/get" => one(Action::PromptsGet, params, "name"),
        "resources/read" => one(Action::ResourcesRead, params, "uri"),
        "resources/subscribe" => one(Action::ResourcesSubscribe, params, "uri"),
        "completion/complete" => match nested(params, "ref")? {
            target if target.text("type")?.as_deref() == Some("ref/prompt") => {
                one(Action::PromptsGet, &target, "name")
            }
            target => one(Action::ResourcesRead, &target, "uri"),
        },
        "subscriptions/listen" => {
            let listed = nested(params, "notifications")?
                .raw("resourceSubscriptions")?
                .unwrap_or("[]");
            let uris: Vec<String> =
                serde_json::from_str(listed).map_err(|_other| invalid("resourceSubscriptions"))?;
            Ok(uris
                .into_iter()
                .map(|uri| (Action::ResourcesSubscribe, uri))
                .collect())
        }
        _ => Ok(Vec::new()),
    }
}

/// Returns a member that is an object; an empty one if it is absent.
pub(crate) fn nested<'a>(
    object: &RawObject<'a>,
    field: &'static str,
) -> Result<RawObject<'a>, RpcError> {
    RawObject::parse(object.raw(field)?.unwrap_or("{}").as_bytes()).map_err(|_other| invalid(field))
}

pub(crate) fn invalid(field: &str) -> RpcError {
    RpcError::new(
        400,
        RpcError::INVALID_REQUEST,
        format!("The field `{field}` is missing or has the wrong type"),
    )
}
