//! The definition of an HTTP API, made of the OpenAPI document of what answers: its name, its server and its paths.
//!
//! Who may call is no matter of such a document, so that the API has no plans yet.

use serde_json::{Value, json};

use super::{flows::operation_flows, parse, reduce::reduce, swagger};
use crate::{
    api::HTTP_PROXY,
    document::{SOURCE_BYTES_MAX, parse_value},
    limits,
    read::{At, Findings},
    slug::slug,
    text,
    violation::Violation,
};

/// Where documents say for Gravitee what OpenAPI has no place for.
const EXTENSION: &str = "x-graviteeio-definition";
/// Members of the extension that a definition has as well.
const CARRIED: &[&str] = &[
    "categories",
    "groups",
    "labels",
    "metadata",
    "picture",
    "properties",
    "tags",
    "visibility",
];
/// The resource that holds the document, for the policy that checks against it.
const SPECIFICATION: &str = "OpenAPI Specification";
/// The largest document that is stored as it was written. Escaping it must leave room in the definition.
const VERBATIM_BYTES_MAX: usize = SOURCE_BYTES_MAX / 2;

/// What an import is to make beside what the document says.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OpenapiImport {
    /// Path where callers reach the API; that of the server when there is none.
    pub context_path: Option<String>,
    /// URL that requests are sent to; the first server of the document when there is none.
    pub target: Option<String>,
    /// Adds an empty flow for each path and method.
    pub with_flows: bool,
    /// Adds a flow that checks requests and responses against the document.
    pub with_validation: bool,
}

/// Makes a definition of a document of OpenAPI 3, or of Swagger 2.0, in JSON or YAML. The document has the limits of
/// [`parse_openapi`](super::parse_openapi), and the result is yet to be validated.
///
/// # Errors
/// Names every member of the document that is needed and is missing or wrong, or says that the result is too large.
pub fn import_openapi(
    name: &str,
    content: &[u8],
    import: &OpenapiImport,
) -> Result<Value, Vec<Violation>> {
    let (document, is_old) = parse::read(name, content).map_err(|violation| vec![violation])?;
    let findings = Findings::default();
    let root = At::root(&document, &findings);
    let mut flows = Vec::new();
    if import.with_validation {
        flows.push(validation());
    }
    if import.with_flows {
        flows.extend(operation_flows(&root));
    }
    let mut definition = definition(&root, is_old, import);
    definition["flows"] = Value::Array(flows);
    if import.with_validation {
        definition["resources"] = json!([{
            "name": SPECIFICATION,
            "type": "content-provider-inline-resource",
            "configuration": {"content": stored_description(content, document, is_old)},
        }]);
    }
    let bytes = definition.to_string().len();
    if bytes > SOURCE_BYTES_MAX {
        let expected = format!(
            "at most {SOURCE_BYTES_MAX} bytes: import it without validation, or split the document"
        );
        findings.add(Violation::new(
            "",
            format!("a definition of {bytes} bytes"),
            expected,
        ));
    }
    findings.finish(definition).map_err(|found| {
        let located = found.into_iter().map(|one| one.in_source(name));
        located.collect()
    })
}

/// The description that the definition holds for `oas-validation`: the source itself where possible, else compact JSON of
/// what validation reads.
fn stored_description(content: &[u8], mut document: Value, is_old: bool) -> String {
    if is_old {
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

fn definition(root: &At<'_>, is_old: bool, import: &OpenapiImport) -> Value {
    let info = root.member("info");
    let text = |name: &str| match &info {
        Some(info) => info.required_text(name, limits::NAME),
        None => {
            root.missing(&format!("info.{name}"), "a text");
            String::new()
        }
    };
    let name = text("title");
    let target = match (&import.target, is_old) {
        (Some(target), _) => target.clone(),
        (None, true) => old_server(root),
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
    let extension = root.member(EXTENSION);
    for name in CARRIED {
        if let Some(member) = extension.as_ref().and_then(|at| at.member(name)) {
            definition[*name] = member.value().clone();
        }
    }
    definition
}

/// The URL of the first server, with the defaults of its variables. Others are often for tests, and no place for a part of
/// all requests.
fn server(root: &At<'_>) -> String {
    let servers = root.list("servers", limits::ENDPOINTS);
    let Some(server) = servers.first() else {
        root.missing("servers", "the server that answers");
        return String::new();
    };
    let template = server.required_text("url", limits::URL);
    let variables = server.member("variables");
    let mut url = String::new();
    let mut rest = template.as_str();
    while let Some((before, (name, after))) = rest
        .split_once('{')
        .and_then(|(before, behind)| Some((before, behind.split_once('}')?)))
    {
        url.push_str(before);
        match variables.as_ref().and_then(|all| all.member(name)) {
            Some(variable) => url.push_str(&variable.required_text("default", limits::SHORT_TEXT)),
            None => server.missing(&format!("variables.{name}"), "a variable with a default"),
        }
        rest = after;
    }
    url.push_str(rest);
    if !url.contains("://")
        && !template.is_empty()
        && let Some(given) = server.member("url")
    {
        given.fail("an absolute URL, such as https://api.example.com/v1");
    }
    url
}

/// The server of a Swagger 2.0 document, with TLS unless it has none.
fn old_server(root: &At<'_>) -> String {
    let host = root.required_text("host", limits::SHORT_TEXT);
    let path = root.text("basePath", limits::URL).unwrap_or_default();
    let schemes = root.texts("schemes", limits::LISTENER_ITEMS, limits::SHORT_TEXT);
    let has_tls = schemes.is_empty() || schemes.iter().any(|scheme| scheme == "https");
    let scheme = if has_tls { "https" } else { "http" };
    format!("{scheme}://{host}/{}", path.trim_start_matches('/'))
}

/// Where callers reach the API: what was asked for, else the virtual hosts of the extension, else the path of the server
/// or, if it has none, the name.
fn paths(root: &At<'_>, import: &OpenapiImport, target: &str, name: &str) -> Value {
    if let Some(path) = &import.context_path {
        return json!([{"path": path}]);
    }
    let extension = root.member(EXTENSION);
    let hosts = extension.map(|at| at.list("virtualHosts", limits::PATHS));
    if let Some(hosts) = hosts.filter(|hosts| !hosts.is_empty()) {
        return hosts.iter().map(virtual_host).collect();
    }
    let path = target
        .split_once("://")
        .and_then(|(_, rest)| rest.split_once('/'));
    match path.map_or("", |(_, path)| path.trim_matches('/')) {
        "" => json!([{"path": format!("/{}", slug(name))}]),
        path => json!([{"path": format!("/{path}")}]),
    }
}

fn virtual_host(host: &At<'_>) -> Value {
    let mut path = host.members().cloned().unwrap_or_default();
    if let Some(is_shown) = path.shift_remove("overrideEntrypoint") {
        path.insert("overrideAccess".to_owned(), is_shown);
    }
    Value::Object(path)
}

fn validation() -> Value {
    let step = json!({
        "name": "OpenAPI Specification Validation",
        "policy": "oas-validation",
        "configuration": {"resourceName": SPECIFICATION},
    });
    json!({
        "name": "OpenAPI Specification Validation",
        "selectors": [{"type": "http", "path": "/", "pathOperator": "STARTS_WITH"}],
        "request": [step],
        "response": [step],
    })
}
