//! Describes an API as an OpenAPI document: its servers, the paths in its definition and its
//! security requirements.
//!
//! Parameters, bodies and responses belong to the upstream and are unknown to the gateway.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::{Map, Value, json};

use super::METHODS;
use crate::api::{Api, Flow, Listener, Plan, SecurityKind, Selector};
use crate::read::{JsonCursor, ViolationCollector};

/// The version of the specification that is written.
const OPENAPI: &str = "3.1.0";
/// Methods listed for a path that accepts any.
const ANY_METHOD: &[&str] = &["get", "post", "put", "patch", "delete"];
/// Default API key header.
const API_KEY_HEADER: &str = "X-Gravitee-Api-Key";

#[derive(Serialize)]
struct Description<'a> {
    openapi: &'a str,
    info: Info<'a>,
    servers: Vec<Value>,
    paths: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    components: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    security: Option<Vec<Value>>,
}

#[derive(Serialize)]
struct Info<'a> {
    title: &'a str,
    version: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    description: Option<&'a str>,
}

/// Describes an API; `None` for one without HTTP listeners.
///
/// `document` is the canonical document that `api` was read from.
#[must_use]
pub fn openapi(api: &Api, document: &Value) -> Option<Value> {
    let listeners: Vec<_> = api
        .listeners
        .iter()
        .filter_map(|listener| match listener {
            Listener::Http(http) => Some(http),
            _ => None,
        })
        .collect();
    if listeners.is_empty() {
        return None;
    }
    let servers = listeners.iter().flat_map(|listener| &listener.paths);
    let servers = servers.map(|at| {
        let path = match at.path.trim_end_matches('/') {
            "" => "/",
            path => path,
        };
        match &at.host {
            Some(host) if host.starts_with('*') => json!({
                "url": format!("https://{}{path}", host.replace('*', "{subdomain}")),
                "variables": {"subdomain": {"default": "www"}},
            }),
            Some(host) => json!({"url": format!("https://{host}{path}")}),
            None => json!({"url": path}),
        }
    });
    let mappings = listeners
        .iter()
        .flat_map(|listener| &listener.path_mappings);
    let info = Info {
        title: &api.name,
        version: &api.version,
        description: document.get("description").and_then(Value::as_str),
    };
    let served: Vec<_> = api
        .plans
        .iter()
        .filter(|plan| plan.status.is_served())
        .collect();
    let (schemes, security) = security(&served);
    let is_secured = !schemes.is_empty();
    let described = Description {
        openapi: OPENAPI,
        info,
        servers: servers.collect(),
        paths: paths(mappings, api, &served),
        components: is_secured.then(|| json!({"securitySchemes": schemes})),
        security: is_secured.then_some(security),
    };
    Some(json!(described))
}

/// Collects the paths of all path mappings and flows with their methods, defaulting to any method.
fn paths<'a>(
    mappings: impl Iterator<Item = &'a String>,
    api: &'a Api,
    plans: &[&'a Plan],
) -> Value {
    let flows = api
        .flows
        .iter()
        .chain(plans.iter().flat_map(|plan| &plan.flows));
    let mut named: Vec<(&str, &[String])> = mappings
        .map(|path| (path.as_str(), &[][..]))
        .chain(flows.filter(|flow| flow.enabled).flat_map(http_selectors))
        .collect();
    if named.is_empty() {
        named.push(("/", &[]));
    }
    // Templates that differ in the names of their parameters only are one path (OpenAPI 3.1 §4.8.8).
    let mut found: BTreeMap<String, (String, BTreeSet<String>)> = BTreeMap::new();
    for (path, methods) in named {
        let path = template(path);
        let (_, known) = found
            .entry(shape(&path))
            .or_insert_with(|| (path, BTreeSet::new()));
        if methods.is_empty() {
            known.extend(ANY_METHOD.iter().map(|method| (*method).to_owned()));
        }
        let methods = methods.iter().map(|method| method.to_ascii_lowercase());
        known.extend(methods.filter(|method| METHODS.contains(&method.as_str())));
    }
    let items = found
        .into_values()
        .map(|(path, methods)| (path.clone(), path_item(&path, &methods)));
    Value::Object(items.collect())
}

fn http_selectors(flow: &Flow) -> impl Iterator<Item = (&str, &[String])> {
    flow.selectors.iter().filter_map(|selector| match selector {
        Selector::Http { path, methods, .. } => Some((path.as_str(), methods.as_slice())),
        _ => None,
    })
}

fn path_item(path: &str, methods: &BTreeSet<String>) -> Value {
    let mut item = Map::new();
    let parameters: Vec<Value> = path
        .split('/')
        .filter_map(|segment| segment.strip_circumfix('{', '}'))
        .map(|name| {
            json!({"name": name, "in": "path", "required": true, "schema": {"type": "string"}})
        })
        .collect();
    if !parameters.is_empty() {
        item.insert("parameters".to_owned(), Value::Array(parameters));
    }
    for method in methods {
        let operation =
            json!({"responses": {"default": {"description": "The response of the upstream."}}});
        item.insert(method.clone(), operation);
    }
    Value::Object(item)
}

/// `/products/:id` as `/products/{id}`.
fn template(path: &str) -> String {
    let segments = path.trim_matches('/').split('/');
    let segments = segments.map(|segment| match segment.strip_prefix(':') {
        Some(name) => format!("{{{name}}}"),
        None => segment.to_owned(),
    });
    format!("/{}", segments.collect::<Vec<_>>().join("/"))
}

/// A template without the names of its parameters.
fn shape(template: &str) -> String {
    let segments = template.split('/');
    let segments = segments.map(|segment| {
        if segment.starts_with('{') {
            "{}"
        } else {
            segment
        }
    });
    segments.collect::<Vec<_>>().join("/")
}

/// Returns the security schemes and requirements: one alternative per plan, empty for a keyless
/// plan.
fn security(plans: &[&Plan]) -> (Map<String, Value>, Vec<Value>) {
    let mut schemes = Map::new();
    let mut alternatives = Vec::new();
    for security in plans.iter().filter_map(|plan| plan.security.as_ref()) {
        let mut name = security.kind.as_str().to_owned();
        let scheme = match security.kind {
            SecurityKind::KeyLess => None,
            SecurityKind::ApiKey => {
                let own = custom_key_header(&security.configuration);
                if let Some(header) = own {
                    name = format!("{name}-{header}");
                }
                let header = own.unwrap_or(API_KEY_HEADER);
                Some(json!({"type": "apiKey", "in": "header", "name": header}))
            }
            SecurityKind::Jwt => {
                Some(json!({"type": "http", "scheme": "bearer", "bearerFormat": "JWT"}))
            }
            SecurityKind::OAuth2 => Some(json!({"type": "http", "scheme": "bearer"})),
            SecurityKind::Mtls => Some(json!({"type": "mutualTLS"})),
        };
        let alternative = match scheme {
            None => json!({}),
            Some(scheme) => {
                schemes.insert(name.clone(), scheme);
                json!({name: []})
            }
        };
        if !alternatives.contains(&alternative) {
            alternatives.push(alternative);
        }
    }
    (schemes, alternatives)
}

/// Returns the custom API key header of a plan, if any.
fn custom_key_header(configuration: &Value) -> Option<&str> {
    let collector = ViolationCollector::default();
    let is_custom =
        JsonCursor::root(configuration, &collector).flag("enableCustomApiKeyHeader", false);
    configuration["apiKeyHeader"].as_str().filter(|_| is_custom)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn described(document: &Value) -> Option<Value> {
        openapi(&Api::from_canonical(document).unwrap(), document)
    }

    #[test]
    fn servers_paths_and_security_come_from_the_definition() {
        let selector = |path: &str, methods: &[&str]| json!({"type": "http", "path": path, "methods": methods});
        let document = json!({
            "id": "shop", "name": "Shop", "apiVersion": "2.1", "definitionVersion": "4.0.0",
            "type": "proxy", "description": "Sells.",
            "listeners": [{
                "type": "http",
                "paths": [{"path": "/shop"}, {"path": "/", "host": "shop.example.com"}],
                "pathMappings": ["/carts/:cart"],
                "entrypoints": [{"type": "http-proxy"}],
            }],
            "endpointGroups": [],
            "flows": [
                {"enabled": true, "selectors": [selector("/products/:id", &["GET", "CONNECT"])]},
                {"enabled": false, "selectors": [selector("/hidden", &[])]},
                {"enabled": true, "selectors": [selector("/carts/:id", &["GET"])]},
            ],
            "plans": [
                {"id": "a", "name": "Free", "status": "published", "security": {"type": "key-less"}},
                {"id": "b", "name": "Gold", "status": "published", "security": {"type": "api-key"}},
                {"id": "c", "name": "Old", "status": "closed", "security": {"type": "jwt"}},
                {"id": "d", "name": "Own", "status": "published", "security": {
                    "type": "api-key",
                    "configuration": {"enableCustomApiKeyHeader": "true", "apiKeyHeader": "X-Shop"},
                }},
            ],
        });
        let described = described(&document).unwrap();
        assert_eq!(described["info"]["description"], "Sells.");
        assert_eq!(described["servers"][0]["url"], "/shop");
        assert_eq!(described["servers"][1]["url"], "https://shop.example.com/");
        let paths = described["paths"].as_object().unwrap();
        assert_eq!(
            paths.keys().collect::<Vec<_>>(),
            ["/carts/{cart}", "/products/{id}"]
        );
        assert_eq!(
            paths["/carts/{cart}"].as_object().unwrap().len(),
            1 + ANY_METHOD.len()
        );
        let product = paths["/products/{id}"].as_object().unwrap();
        assert_eq!(product.keys().collect::<Vec<_>>(), ["parameters", "get"]);
        assert_eq!(
            described["security"],
            json!([{}, {"api-key": []}, {"api-key-X-Shop": []}])
        );
        let schemes = &described["components"]["securitySchemes"];
        assert_eq!(schemes["api-key-X-Shop"]["name"], "X-Shop");
    }

    #[test]
    fn defaults_to_root_path_and_requires_http_listener() {
        let mut document = json!({
            "id": "a", "name": "A", "apiVersion": "1", "type": "proxy",
            "listeners": [{"type": "http", "paths": [{"path": "/a"}], "entrypoints": []}],
        });
        let all = described(&document).unwrap();
        assert_eq!(
            all["paths"]["/"].as_object().unwrap().len(),
            ANY_METHOD.len()
        );
        document["listeners"] = json!([{"type": "tcp", "hosts": ["a"], "entrypoints": []}]);
        assert_eq!(described(&document), None);
    }
}
