//! Request parameters and bodies, validated against the OpenAPI schemas before deserialization.

use std::time::Duration;

use axum::body::Body;
use http::{HeaderMap, StatusCode, header};
use http_body_util::BodyExt as _;
use jsonschema::Validator;
use schemars::{JsonSchema, SchemaGenerator};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Map, Value};
use tidegate_model::{ErrorCode, ErrorKind, document::SOURCE_BYTES_MAX, text};
use tidegate_schema_errors::explain;
use tidegate_wire::problem::{Problem, ProblemDetail};
use tokio::time::timeout;

use crate::{response::internal, server::BODY_TIMEOUT};

/// Maximum number of violations in one response.
const DETAILS_MAX: usize = 20;
/// Size and time limits for draining a rejected body.
const DISCARDED_BYTES_MAX: usize = 8 * 1024 * 1024;
const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum length of one violation message, in characters.
const DETAIL_CHARS_MAX: usize = 300;

/// A group of parameters, or a body.
pub(crate) trait RequestPart: DeserializeOwned + JsonSchema + Send + 'static {
    /// Whether the part is required.
    const PRESENCE: Presence = Presence::Required;
    /// Maximum body size in bytes.
    const BYTES_MAX: usize = SOURCE_BYTES_MAX;
}

/// Whether a request needs a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Presence {
    Required,
    /// A missing body counts as an empty object.
    Optional,
    /// Any body is ignored.
    Ignored,
}

/// No parameters, or no body.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
pub(crate) struct Nothing {}

impl RequestPart for Nothing {
    const PRESENCE: Presence = Presence::Ignored;
}

/// Parsed input of a handler.
#[derive(Debug)]
pub(crate) struct Input<P, Q = Nothing, B = Nothing> {
    pub path: P,
    pub query: Q,
    pub body: B,
}

/// Validates one part of a request against the schema of its type.
#[derive(Debug)]
pub(crate) struct PartValidator {
    schema: Value,
    validator: Validator,
}

impl PartValidator {
    /// Compiles the schema of `T`.
    pub(crate) fn of<T: JsonSchema>() -> Result<Self, jsonschema::ValidationError<'static>> {
        let schema = SchemaGenerator::default().into_root_schema_for::<T>();
        Self::new(schema.to_value())
    }

    fn new(schema: Value) -> Result<Self, jsonschema::ValidationError<'static>> {
        let options = jsonschema::options().should_validate_formats(true);
        let validator = options.build(&schema)?;
        Ok(Self { schema, validator })
    }

    /// Parses text parameters. An array is a comma-separated list or a repeated parameter; an empty
    /// list counts as absent.
    pub(crate) fn parameters<T: RequestPart>(
        &self,
        pairs: impl Iterator<Item = (String, String)>,
    ) -> Result<T, Problem> {
        self.value(self.object_of(pairs)?)
    }

    fn object_of(&self, pairs: impl Iterator<Item = (String, String)>) -> Result<Value, Problem> {
        let mut fields = Map::new();
        for (name, text) in pairs {
            // An optional field has a list of types, whose last is `null`.
            let kind = &self.schema["properties"][&name]["type"];
            let kind = kind.get(0).unwrap_or(kind).as_str();
            if kind != Some("array") {
                if fields.insert(name.clone(), typed(kind, text)).is_some() {
                    return Err(invalid(vec![detail(&name, "given more than once")]));
                }
                continue;
            }
            if text.is_empty() {
                continue;
            }
            let items = fields
                .entry(name)
                .or_insert_with(|| Value::Array(Vec::new()));
            if let Value::Array(items) = items {
                items.extend(text.split(',').map(Value::from));
            }
        }
        Ok(Value::Object(fields))
    }

    /// Validates and deserializes JSON.
    pub(crate) fn value<T: RequestPart>(&self, value: Value) -> Result<T, Problem> {
        self.validate(&value)?;
        serde_json::from_value(value).map_err(|error| invalid_field("", &error.to_string()))
    }

    fn validate(&self, value: &Value) -> Result<(), Problem> {
        let errors = self.validator.iter_errors(value);
        let details: Vec<_> = errors
            .flat_map(|error| explain(&error))
            .take(DETAILS_MAX)
            .map(|cause| {
                detail(
                    &field_path(&cause.pointer),
                    &format!("expected {}", cause.problem.expected()),
                )
            })
            .collect();
        if details.is_empty() {
            Ok(())
        } else {
            Err(invalid(details))
        }
    }
}

/// Reads the JSON body. A missing optional body is an empty object.
pub(crate) async fn body<B: RequestPart>(
    headers: &HeaderMap,
    body: Body,
) -> Result<Value, Problem> {
    if B::PRESENCE == Presence::Ignored {
        discard(body).await;
        return Ok(Value::Object(Map::new()));
    }
    let bytes = bytes(body, B::BYTES_MAX).await?;
    if bytes.is_empty() && B::PRESENCE == Presence::Optional {
        return Ok(Value::Object(Map::new()));
    }
    if !is_json(headers) {
        let message = "content type must be application/json";
        let status = StatusCode::UNSUPPORTED_MEDIA_TYPE;
        return Err(Problem::of_http(status, ErrorCode::MediaType, message));
    }
    // Scripts upload files in their original encoding.
    let text = text::decode(&bytes).map_err(|error| invalid_field("", &error.to_string()))?;
    serde_json::from_str(&text).map_err(|error| invalid_field("", &format!("no JSON: {error}")))
}

/// Reads a body of at most `bytes_max` bytes.
pub(crate) async fn bytes(mut body: Body, bytes_max: usize) -> Result<Vec<u8>, Problem> {
    match timeout(BODY_TIMEOUT, collect(&mut body, bytes_max)).await {
        Ok(Ok(Some(bytes))) => Ok(bytes),
        Ok(Ok(None)) => {
            discard(body).await;
            let message = format!("request body exceeds {bytes_max} bytes");
            let status = StatusCode::PAYLOAD_TOO_LARGE;
            Err(Problem::of_http(status, ErrorCode::TooLarge, message))
        }
        Ok(Err(error)) => Err(invalid_field("", &error.to_string())),
        Err(_elapsed) => {
            let message = "timed out reading the request body";
            let status = StatusCode::REQUEST_TIMEOUT;
            Err(Problem::of_http(status, ErrorCode::Timeout, message))
        }
    }
}

/// Reads a body; returns `None` if it exceeds `bytes_max`.
async fn collect(body: &mut Body, bytes_max: usize) -> Result<Option<Vec<u8>>, axum::Error> {
    let mut bytes = Vec::new();
    while let Some(frame) = body.frame().await {
        let Ok(data) = frame?.into_data() else {
            continue;
        };
        if bytes.len() + data.len() > bytes_max {
            return Ok(None);
        }
        bytes.extend_from_slice(&data);
    }
    Ok(Some(bytes))
}

/// Drains an unused body. Otherwise a client that is still sending may miss the response.
pub(crate) async fn discard(mut body: Body) {
    let rest = async {
        let mut remaining = DISCARDED_BYTES_MAX;
        while let Some(Ok(frame)) = body.frame().await {
            let size = frame.data_ref().map_or(0, |data| data.len());
            match remaining.checked_sub(size) {
                Some(less) => remaining = less,
                None => return,
            }
        }
    };
    // Slower clients are cut off.
    let _ = timeout(DISCARD_TIMEOUT, rest).await;
}

fn is_json(headers: &HeaderMap) -> bool {
    let value = headers
        .get(header::CONTENT_TYPE)
        .and_then(|value| value.to_str().ok());
    let essence = value
        .and_then(|value| value.split(';').next())
        .unwrap_or_default();
    let essence = essence.trim().to_ascii_lowercase();
    essence == "application/json"
        || (essence.starts_with("application/") && essence.ends_with("+json"))
}

/// Converts a parameter to its schema type. If that fails it stays a string, which the schema then
/// rejects.
fn typed(kind: Option<&str>, text: String) -> Value {
    let parsed = match kind {
        Some("integer") => text.parse::<i64>().ok().map(Value::from),
        Some("boolean") => text.parse::<bool>().ok().map(Value::from),
        _ => None,
    };
    parsed.unwrap_or(Value::String(text))
}

/// Converts `/listeners/0/type` to `listeners[0].type`.
fn field_path(pointer: &str) -> String {
    let mut field_path = String::new();
    for part in pointer.split('/').skip(1) {
        if part.bytes().all(|byte| byte.is_ascii_digit()) {
            field_path.push_str(&format!("[{part}]"));
            continue;
        }
        if !field_path.is_empty() {
            field_path.push('.');
        }
        field_path.push_str(&part.replace("~1", "/").replace("~0", "~"));
    }
    field_path
}

fn detail(location: &str, message: &str) -> ProblemDetail {
    ProblemDetail {
        location: location.to_owned(),
        message: message.chars().take(DETAIL_CHARS_MAX).collect(),
    }
}

/// Returns the error for a request with these schema violations.
pub(crate) fn invalid(details: Vec<ProblemDetail>) -> Problem {
    let message = match details.as_slice() {
        [only] if only.location.is_empty() => only.message.clone(),
        [only] => format!("{}: {}", only.location, only.message),
        many => format!("the input has {} errors", many.len()),
    };
    Problem {
        details,
        ..Problem::new(ErrorKind::InvalidArgument, ErrorCode::Invalid, message)
    }
}

/// Returns the error for a request with one invalid field.
pub(crate) fn invalid_field(location: &str, message: &str) -> Problem {
    invalid(vec![detail(location, message)])
}

/// Rejects the `other` fields of the object at `path`, except those that are `ignored`.
pub(crate) fn reject_unknown(
    path: &str,
    other: &Map<String, Value>,
    ignored: &[&str],
) -> Result<(), Problem> {
    match other.keys().find(|name| !ignored.contains(&name.as_str())) {
        Some(name) => Err(invalid_field(path, &format!("unknown field {name:?}"))),
        None => Ok(()),
    }
}

/// Parses a JSON document returned by the operator API.
pub(crate) fn parse_document(bytes: &[u8]) -> Result<Value, Problem> {
    serde_json::from_slice(bytes).map_err(|error| internal(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, Deserialize, JsonSchema)]
    #[serde(rename_all = "camelCase")]
    struct Filter {
        #[serde(default)]
        #[schemars(range(min = 1))]
        per_page: u32,
        #[serde(default)]
        statuses: Vec<String>,
        #[serde(default)]
        wide: bool,
    }

    impl RequestPart for Filter {}

    fn read(pairs: &[(&str, &str)]) -> Result<Filter, Problem> {
        let pairs = pairs
            .iter()
            .map(|(a, b)| ((*a).to_owned(), (*b).to_owned()));
        PartValidator::of::<Filter>().unwrap().parameters(pairs)
    }

    #[test]
    fn parses_parameters_by_schema_type() {
        let read = read(&[
            ("perPage", "5"),
            ("statuses", "A,B"),
            ("statuses", ""),
            ("statuses", "C"),
            ("wide", "true"),
            ("unknown", "x"),
        ]);
        let statuses = ["A", "B", "C"].map(str::to_owned).to_vec();
        let expected = Filter {
            per_page: 5,
            statuses,
            wide: true,
        };
        assert_eq!(read.unwrap(), expected);
    }

    #[test]
    fn reports_invalid_parameters() {
        for (pairs, location) in [
            (&[("perPage", "0")][..], "perPage"),
            (&[("perPage", "")], "perPage"),
            (&[("perPage", "1"), ("perPage", "2")], "perPage"),
            (&[("wide", "yes")], "wide"),
        ] {
            let problem = read(pairs).unwrap_err();
            assert_eq!(problem.http_status, 400);
            assert_eq!(problem.details[0].location, location, "{problem:?}");
        }
    }

    #[test]
    fn formats_field_paths() {
        assert_eq!(
            field_path("/listeners/0/paths/12/path"),
            "listeners[0].paths[12].path"
        );
        assert_eq!(field_path("/a~1b/c~0d"), "a/b.c~d");
        assert_eq!(field_path(""), "");
    }
}
