//! Builds an HTTP API definition from the name, server and paths in its upstream's OpenAPI
//! document.
//!
//! Such a document does not define who may call the API, so the result has no plans.

use serde_json::{Value, json};

use super::{flows::operation_flows, parse, reduce::reduce, swagger};
use crate::{
    api::HTTP_PROXY,
    document::{SOURCE_BYTES_MAX, parse_value},
    limits,
    read::{JsonCursor, ViolationCollector},
    slug::path_slug,
    text,
    violation::Violation,
};

/// Gravitee's OpenAPI extension field.
const EXTENSION: &str = "x-graviteeio-definition";
/// Extension fields that are copied to the definition.
const COPIED_FIELDS: &[&str] = &[
    "categories",
    "groups",
    "labels",
    "metadata",
    "picture",
    "properties",
    "tags",
    "visibility",
];
/// Name of the resource that holds the document for the validation policy.
const SPECIFICATION: &str = "OpenAPI Specification";
/// Maximum size of a document that is stored verbatim. It must still fit in the definition after
/// escaping.
const VERBATIM_BYTES_MAX: usize = SOURCE_BYTES_MAX / 2;

/// What is expected of a document that names no server with a host, as most that are generated from code.
const SERVER: &str =
    "the absolute URL of the backend: add it to the document, or give it with --target";

/// Options of an OpenAPI import.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OpenapiImport {
    /// Context path of the API; defaults to the server's path.
    pub context_path: Option<String>,
    /// Upstream URL; defaults to the document's first server.
    pub target: Option<String>,
    /// Adds an empty flow for each path and method.
    pub with_flows: bool,
    /// Adds a flow that checks requests against the document, and logs the responses that differ from it.
    pub with_validation: bool,
}

/// Builds a definition from an OpenAPI 3 or Swagger 2.0 document in JSON or YAML. The limits of
/// [`parse_openapi`](super::parse_openapi) apply, and the result is not validated yet.
///
/// # Errors
/// Lists every required field that is missing or invalid, or fails if the result is too large.
pub fn import_openapi(
    name: &str,
    content: &[u8],
    import: &OpenapiImport,
) -> Result<Value, Vec<Violation>> {
    let (document, is_swagger) = parse::read(name, content).map_err(|violation| vec![violation])?;
    let collector = ViolationCollector::default();
    let root = JsonCursor::root(&document, &collector);
    let mut flows = Vec::new();
    if import.with_validation {
        flows.push(validation());
    }
    if import.with_flows {
        flows.extend(operation_flows(&root));
    }
    let mut definition = definition(&root, is_swagger, import);
    definition["flows"] = Value::Array(flows);
    if import.with_validation {
        definition["resources"] = json!([{
            "name": SPECIFICATION,
            "type": "content-provider-inline-resource",
            "configuration": {"content": stored_description(content, document, is_swagger)},
        }]);
    }
    let bytes = definition.to_string().len();
    if bytes > SOURCE_BYTES_MAX {
        let expected = format!(
            "at most {SOURCE_BYTES_MAX} bytes: import it without validation, or split the document"
        );
        collector.add(Violation::new(
            "",
            format!("a definition of {bytes} bytes"),
            expected,
        ));
    }
    collector.finish(definition).map_err(|found| {
        let located = found.into_iter().map(|one| one.in_source(name));
        located.collect()
    })
}

/// The description that the definition holds for `oas-validation`: the source itself where possible, else compact JSON of
/// what validation reads.
fn stored_description(content: &[u8], mut document: Value, is_swagger: bool) -> String {
    if is_swagger {
        swagger::upgrade(&mut document);
    } else if let Ok(source) = text::decode(content)
        && source.len() <= VERBATIM_BYTES_MAX
        // The policy reads rounded integers too, but not every tool that gets an export does.
        && parse_value("", content).is_ok()
    {
        return source.into_owned();
    }
    reduce(&document).to_string()
}

fn definition(root: &JsonCursor<'_>, is_swagger: bool, import: &OpenapiImport) -> Value {
    let info = root.field("info");
    let text = |name: &str| match &info {
        Some(info) => info.required_text(name, limits::NAME),
        None => {
            root.missing(&format!("info.{name}"), "a text");
            String::new()
        }
    };
    let name = text("title");
    let target = match (&import.target, is_swagger) {
        (Some(target), _) => target.clone(),
        (None, true) => swagger_server(root),
        (None, false) => server(root),
    };
    let mut definition = json!({
        "name": name,
        "apiVersion": text("version"),
        "type": "proxy",
        "listeners": [{
            "type": "http",
            "paths": paths(root, import, &target, &name),
            "entrypoints": [{"type": HTTP_PROXY}],
        }],
        "endpointGroups": [{
            "name": "default-group",
            "type": HTTP_PROXY,
            "endpoints": [
                {"name": "default", "type": HTTP_PROXY, "configuration": {"target": target}},
            ],
        }],
    });
    if let Some(description) = info.and_then(|info| info.text("description", usize::MAX)) {
        // Some documents hold a whole manual here.
        let description = &description[..description.floor_char_boundary(limits::LONG_TEXT)];
        definition["description"] = json!(description);
    }
    let extension = root.field(EXTENSION);
    for name in COPIED_FIELDS {
        if let Some(field) = extension.as_ref().and_then(|at| at.field(name)) {
            definition[*name] = field.value().clone();
        }
    }
    definition
}

/// Returns the URL of the first server, with variable defaults applied. Further servers are often
/// for testing and must not receive traffic.
fn server(root: &JsonCursor<'_>) -> String {
    let servers = root.list("servers", limits::ENDPOINTS);
    let Some(server) = servers.first() else {
        root.missing("servers", SERVER);
        return String::new();
    };
    let template = server.required_text("url", limits::URL);
    let variables = server.field("variables");
    let mut url = String::new();
    let mut rest = template.as_str();
    while let Some((before, (name, after))) = rest
        .split_once('{')
        .and_then(|(before, remaining)| Some((before, remaining.split_once('}')?)))
    {
        url.push_str(before);
        match variables.as_ref().and_then(|all| all.field(name)) {
            Some(variable) => url.push_str(&variable.required_text("default", limits::SHORT_TEXT)),
            None => server.missing(&format!("variables.{name}"), "a variable with a default"),
        }
        rest = after;
    }
    url.push_str(rest);
    if !url.contains("://")
        && !template.is_empty()
        && let Some(given) = server.field("url")
    {
        given.fail(SERVER);
    }
    url
}

/// Returns the server URL of a Swagger 2.0 document, preferring HTTPS.
fn swagger_server(root: &JsonCursor<'_>) -> String {
    let host = root.text("host", limits::SHORT_TEXT).unwrap_or_default();
    if host.trim().is_empty() {
        root.missing(
            "host",
            "the host of the backend: add it to the document, or give the URL with --target",
        );
    }
    let path = root.text("basePath", limits::URL).unwrap_or_default();
    let schemes = root.texts("schemes", limits::LISTENER_ITEMS, limits::SHORT_TEXT);
    let has_tls = schemes.is_empty() || schemes.iter().any(|scheme| scheme == "https");
    let scheme = if has_tls { "https" } else { "http" };
    format!("{scheme}://{host}/{}", path.trim_start_matches('/'))
}

/// Returns the listener paths: the requested context path, else the extension's virtual hosts, else
/// the server's path, else a slug of the name.
fn paths(root: &JsonCursor<'_>, import: &OpenapiImport, target: &str, name: &str) -> Value {
    if let Some(path) = &import.context_path {
        return json!([{"path": path}]);
    }
    let extension = root.field(EXTENSION);
    let hosts = extension.map(|at| at.list("virtualHosts", limits::PATHS));
    if let Some(hosts) = hosts.filter(|hosts| !hosts.is_empty()) {
        return hosts.iter().map(virtual_host).collect();
    }
    let path = target
        .split_once("://")
        .and_then(|(_, rest)| rest.split_once('/'));
    match path.map_or("", |(_, path)| path.trim_matches('/')) {
        "" => json!([{"path": format!("/{}", path_slug(name))}]),
        path => json!([{"path": format!("/{path}")}]),
    }
}

fn virtual_host(host: &JsonCursor<'_>) -> Value {
    let mut path = host.fields().cloned().unwrap_or_default();
    if let Some(override_access) = path.shift_remove("overrideEntrypoint") {
        path.insert("overrideAccess".to_owned(), override_access);
    }
    Value::Object(path)
}

fn validation() -> Value {
    let step = json!({
        "name": "OpenAPI Specification Validation",
        "policy": "oas-validation",
        "configuration": {"resourceName": SPECIFICATION},
    });
    // The backend has acted by then, and an error would hide that from the client.
    let mut logging = step.clone();
    logging["configuration"]["validationOptions"] = json!({"logInsteadOfThrowError": true});
    json!({
        "name": "OpenAPI Specification Validation",
        "selectors": [{"type": "http", "path": "/", "pathOperator": "STARTS_WITH"}],
        "request": [step],
        "response": [logging],
    })
}
