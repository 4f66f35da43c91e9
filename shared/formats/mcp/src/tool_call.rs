//! Turns the arguments of a tool into an HTTP request. An argument stays text: it cannot change the route.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Map, Value};
use tidegate_json::{RoundedNumbers, quote_rounded};
use tidegate_model::api::{McpTool, PathPart};

/// All but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');
/// Maximum size of the path, the query and the headers together.
const HEAD_BYTES_MAX: usize = 16 * 1024;
/// Maximum size of a body that is a form.
const FORM_BYTES_MAX: usize = 1024 * 1024;

#[derive(Debug, thiserror::Error)]
pub(crate) enum ArgumentError {
    #[error("The arguments must be an object")]
    NoObject,
    #[error("The argument `{0}` is required")]
    Missing(String),
    #[error(
        "The argument `{0}` must not be empty, `.` or `..`, nor contain `/`, `\\`, `;` or control characters"
    )]
    Segment(String),
    #[error("The argument `{0}` must not contain control characters")]
    Header(String),
    #[error("The arguments exceed 16 KiB besides the body, or 1 MiB in a form")]
    TooLarge,
}

/// The request of a tool call.
#[derive(Debug, PartialEq, Eq)]
pub struct HttpCall {
    /// Its method.
    pub method: String,
    /// Its path below the API's, with its query.
    pub target: String,
    /// The headers that the tool sets.
    pub headers: Vec<(String, String)>,
    /// Its body; may be empty.
    pub body: String,
}

impl HttpCall {
    pub(crate) fn new(tool: &McpTool, text: &str) -> Result<Self, ArgumentError> {
        // Only a JSON body tells a number from its text.
        let arguments = parse(&quote_rounded(text.as_bytes()))?;
        check_required(tool, &arguments)?;
        let given = |name: &str| {
            arguments
                .get_key_value(name)
                .filter(|(_, value)| !value.is_null())
        };
        let mut target = String::new();
        for part in &tool.path {
            match part {
                PathPart::Literal(text) => target += text,
                PathPart::Argument(name) => {
                    target += &segment(
                        name,
                        given(name)
                            .ok_or_else(|| ArgumentError::Missing(name.clone()))?
                            .1,
                    )?
                }
            }
        }
        let query = form(
            tool.query.iter().filter_map(|name| given(name)),
            HEAD_BYTES_MAX,
        )?;
        if !query.is_empty() {
            target.extend(["?", &query]);
        }
        let mut headers: Vec<_> = tool
            .headers
            .iter()
            .filter_map(|name| Some((name.clone(), plain(given(name)?.1))))
            .collect();
        if let Some((name, _)) = headers
            .iter()
            .find(|(_, value)| value.contains(char::is_control))
        {
            return Err(ArgumentError::Header(name.clone()));
        }
        if target.len() + headers.iter().map(|(_, value)| value.len()).sum::<usize>()
            > HEAD_BYTES_MAX
        {
            return Err(ArgumentError::TooLarge);
        }
        let takes_body = !matches!(tool.method.as_str(), "GET" | "HEAD");
        let body = given(McpTool::BODY)
            .filter(|_| takes_body)
            .map(|(_, value)| match RoundedNumbers::of(text.as_bytes()) {
                Some(rounded) if tool.content_type.contains("json") => exact_body(&rounded),
                _ => body(&tool.content_type, value),
            })
            .transpose()?;
        headers.extend(
            body.as_ref()
                .map(|_| ("content-type".to_owned(), tool.content_type.clone())),
        );
        Ok(Self {
            method: tool.method.clone(),
            target,
            headers,
            body: body.unwrap_or_default(),
        })
    }
}

fn parse(arguments: &[u8]) -> Result<Map<String, Value>, ArgumentError> {
    serde_json::from_slice(arguments).map_err(|_other| ArgumentError::NoObject)
}

/// Returns the JSON body among arguments that have numbers which a float would round.
fn exact_body(arguments: &RoundedNumbers<'_>) -> Result<String, ArgumentError> {
    let substituted = parse(&arguments.substituted())?;
    let body = substituted.get(McpTool::BODY).unwrap_or(&Value::Null);
    let restored = arguments.restored(body.to_string().as_bytes());
    Ok(String::from_utf8_lossy(&restored).into_owned())
}

fn check_required(tool: &McpTool, arguments: &Map<String, Value>) -> Result<(), ArgumentError> {
    let required = tool.definition["inputSchema"]["required"]
        .as_array()
        .into_iter()
        .flatten();
    if let Some(name) = required
        .filter_map(Value::as_str)
        .find(|name| !arguments.contains_key(*name))
    {
        return Err(ArgumentError::Missing(name.to_owned()));
    }
    Ok(())
}

/// Many servers decode a path before they route it, so escaping these characters would not be enough.
fn segment(name: &str, value: &Value) -> Result<String, ArgumentError> {
    let text = plain(value);
    if matches!(text.as_str(), "" | "." | "..")
        || text.contains(|c: char| c.is_control() || "/\\;".contains(c))
    {
        return Err(ArgumentError::Segment(name.to_owned()));
    }
    Ok(utf8_percent_encode(&text, RESERVED).to_string())
}

fn body(content_type: &str, value: &Value) -> Result<String, ArgumentError> {
    match value {
        _ if content_type.contains("json") => Ok(value.to_string()),
        Value::Object(fields) if content_type.starts_with("application/x-www-form-urlencoded") => {
            form(fields.iter(), FORM_BYTES_MAX)
        }
        _ => Ok(plain(value)),
    }
}

/// Encodes pairs. The name is repeated for each item of a list, so the result can be far larger than the arguments.
fn form<'a>(
    pairs: impl Iterator<Item = (&'a String, &'a Value)>,
    bytes_max: usize,
) -> Result<String, ArgumentError> {
    let mut form = String::new();
    for (name, value) in pairs {
        for item in value
            .as_array()
            .map_or(std::slice::from_ref(value), Vec::as_slice)
        {
            form.extend(
                utf8_percent_encode(name, RESERVED)
                    .chain(["="])
                    .chain(utf8_percent_encode(&plain(item), RESERVED))
                    .chain(["&"]),
            );
            if form.len() > bytes_max {
                return Err(ArgumentError::TooLarge);
            }
        }
    }
    form.pop();
    Ok(form)
}

fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(plain).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}
