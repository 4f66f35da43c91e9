//! Reads OpenAPI documents, which are larger and less strict than definitions.

use serde_json::Value;

use super::swagger;
use crate::{
    document::{SourceOptions, parse_single},
    read::display_value,
    reference::target,
    violation::Violation,
};

/// Maximum size of an OpenAPI document in bytes.
pub const OPENAPI_BYTES_MAX: usize = 32 * 1024 * 1024;

const OPTIONS: SourceOptions = SourceOptions {
    bytes_max: OPENAPI_BYTES_MAX,
    // JavaScript tools write the bounds of int64 as -9223372036854776000 and 9223372036854776000.
    rounds_integers: true,
    is_string: |path| {
        matches!(path, "openapi" | "swagger" | "info.title" | "info.version")
            || (path.starts_with("servers[") && path.ends_with(".default"))
    },
    ..SourceOptions::DEFINITION
};

/// Reads an OpenAPI 3 or Swagger 2.0 document, in JSON or YAML, of at most [`OPENAPI_BYTES_MAX`].
/// Swagger 2.0 operations are converted to OpenAPI 3.0.
///
/// # Errors
/// Fails on a syntax error, with line and column, or on an unsupported version.
pub fn parse_openapi(name: &str, content: &[u8]) -> Result<Value, Violation> {
    let (mut document, is_swagger) = read(name, content)?;
    if is_swagger {
        swagger::upgrade(&mut document);
    }
    Ok(document)
}

/// Returns the document as it is, and whether it is Swagger 2.0.
pub(super) fn read(name: &str, content: &[u8]) -> Result<(Value, bool), Violation> {
    let document = parse_single(name, content, OPTIONS)?;
    let has_version = |field: &str, major: &str| {
        let version = document.get(field).and_then(Value::as_str);
        version.is_some_and(|version| version.starts_with(major))
    };
    let is_swagger = has_version("swagger", "2.");
    if is_swagger || has_version("openapi", "3.") {
        return Ok((document, is_swagger));
    }
    let found = document.get("openapi").unwrap_or(&Value::Null);
    let expected = "the version of an OpenAPI 3 document, or swagger with \"2.0\"";
    Err(Violation::new("openapi", display_value("openapi", found), expected).in_source(name))
}

/// Returns the object that a local `$ref` points to, or the object itself if it has none that can be followed.
pub(super) fn dereference<'d>(document: &'d Value, object: &'d Value) -> &'d Value {
    let reference = object["$ref"].as_str();
    reference
        .and_then(|reference| target(document, reference))
        .unwrap_or(object)
}
