//! Finds the secret references of a definition.

use std::collections::HashSet;

use serde_json::{Map, Value};
use tidegate_expression::{SecretUse, Template};
use tidegate_model::Violation;

use super::fields::{accepts_secrets, declares_secrets};

/// Keeps one definition from using up the limit of an edge.
const SECRETS_MAX: usize = 100;
const CONFIGURATIONS: [&str; 3] = [
    "configuration",
    "sharedConfiguration",
    "sharedConfigurationOverride",
];
/// The parts of an API whose expressions are evaluated when it is compiled.
const DEPLOY_TIME_PARTS: [&str; 2] = ["endpointGroups", "resources"];

/// One reference in a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecretField {
    /// The path of the field in the document.
    pub path: String,
    /// What it reads.
    pub secret: SecretUse,
    /// Whether it is read when the API is compiled, rather than for each request.
    pub is_deploy_time: bool,
}

/// Lists the references of a canonical document. One that is malformed, or in a field that accepts none, is a violation.
///
/// Parts such as plans, flows, steps and endpoints are skipped unless `is_used` accepts them. It gets the name of the
/// list or field that holds the part.
#[must_use]
pub fn find_secrets(
    document: &Value,
    is_used: &dyn Fn(&str, &Map<String, Value>) -> bool,
) -> Vec<Result<SecretField, Violation>> {
    find(document, is_used, accepts_secrets)
}

/// Lists the references that block a deployment: the violations of [`find_secrets`], and those in a field that only another
/// broker has.
#[must_use]
pub fn misplaced_secrets(document: &Value) -> Vec<Violation> {
    let found = find(document, &|_, _| true, declares_secrets);
    found.into_iter().filter_map(Result::err).collect()
}

fn find(
    document: &Value,
    is_used: &dyn Fn(&str, &Map<String, Value>) -> bool,
    accepts: fn(&str, &str) -> bool,
) -> Vec<Result<SecretField, Violation>> {
    let mut finder = Finder {
        is_used,
        accepts,
        path: String::new(),
        names: Vec::new(),
        found: Vec::new(),
    };
    finder.visit(document, None);
    let mut paths = HashSet::new();
    let mut fields = finder.found.iter().flatten();
    if let Some(field) =
        fields.find(|field| paths.insert(&field.secret.path) && paths.len() > SECRETS_MAX)
    {
        let expected = format!("at most {SECRETS_MAX} different secrets in a definition");
        return vec![Err(Violation::new(&field.path, "#secrets", expected))];
    }
    finder.found
}

struct Finder<'d> {
    is_used: &'d dyn Fn(&str, &Map<String, Value>) -> bool,
    /// Whether a field of a plugin may have references.
    accepts: fn(&str, &str) -> bool,
    path: String,
    /// The field names in `path`.
    names: Vec<&'d str>,
    found: Vec<Result<SecretField, Violation>>,
}

/// The plugin whose configuration is being visited.
#[derive(Clone, Copy)]
struct Plugin<'d> {
    name: &'d str,
    /// The number of names up to the configuration.
    depth: usize,
}

impl<'d> Finder<'d> {
    fn visit(&mut self, value: &'d Value, plugin: Option<Plugin<'d>>) {
        let length = self.path.len();
        match value {
            Value::String(text) if text.contains("#secrets") => self.text(text, plugin),
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.path.push_str(&format!("[{index}]"));
                    self.visit(item, plugin);
                    self.path.truncate(length);
                }
            }
            Value::Object(fields) => {
                let part = self.names.last().filter(|_| plugin.is_none());
                if part.is_some_and(|part| !(self.is_used)(part, fields)) {
                    return;
                }
                for (name, field) in fields {
                    self.path.extend((length > 0).then_some('.'));
                    self.path.push_str(name);
                    self.names.push(name);
                    self.visit(field, plugin.or_else(|| self.plugin(fields, name)));
                    self.names.pop();
                    self.path.truncate(length);
                }
            }
            _ => {}
        }
    }

    /// Returns the plugin of `part` if its field `name` is a configuration.
    fn plugin(&self, part: &'d Map<String, Value>, name: &str) -> Option<Plugin<'d>> {
        let plugin = part.get("policy").or_else(|| part.get("type"))?.as_str()?;
        // An entrypoint has the same type as an endpoint, but evaluates nothing.
        let is_entrypoint = self.names.first() == Some(&"listeners");
        (CONFIGURATIONS.contains(&name) && !is_entrypoint).then_some(Plugin {
            name: plugin,
            depth: self.names.len(),
        })
    }

    fn text(&mut self, text: &str, plugin: Option<Plugin<'_>>) {
        let is_accepted = plugin.is_some_and(|Plugin { name, depth }| {
            (self.accepts)(name, &self.names[depth..].join("."))
        });
        let uses = match Template::compile(text) {
            Ok(template) => template.secrets(),
            // Not every field that accepts secrets is otherwise checked as an expression.
            Err(error) if is_accepted => vec![Err(format!("a valid expression ({error})"))],
            Err(_) => Vec::new(),
        };
        let violation = |expected| Violation::new(&self.path, "#secrets", expected);
        if !is_accepted && !uses.is_empty() {
            let expected = "no secret: this field accepts none".to_owned();
            return self.found.push(Err(violation(expected)));
        }
        let part = self.names.first();
        let field = |secret| SecretField {
            path: self.path.clone(),
            secret,
            is_deploy_time: part.is_some_and(|part| DEPLOY_TIME_PARTS.contains(part)),
        };
        let uses = uses.into_iter();
        self.found
            .extend(uses.map(|secret| secret.map(field).map_err(violation)));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const SECRET: &str = "{#secrets.get('/v/shop:key')}";

    fn found(document: &Value) -> Vec<String> {
        let is_used =
            |_: &str, part: &Map<String, Value>| part.get("enabled") != Some(&json!(false));
        let describe = |found: Result<SecretField, Violation>| match found {
            Ok(field) if field.is_deploy_time => format!("deploy {}", field.path),
            Ok(field) => format!("request {}", field.path),
            Err(violation) => format!("blocked {}", violation.path),
        };
        let found = find_secrets(document, &is_used);
        found.into_iter().map(describe).collect()
    }

    #[test]
    fn endpoints_and_resources_read_secrets_at_deployment() {
        let store = json!({"keyStore": {"type": SECRET, "keyContent": SECRET}});
        let document = json!({
            "name": SECRET,
            "endpointGroups": [
                {"type": "http-proxy", "sharedConfiguration": {"ssl": store, "proxy": {"enabled": false, "port": SECRET}}},
                {"endpoints": [{"type": "tcp-proxy", "configuration": {"target": SECRET}}]},
            ],
            "resources": [
                {"type": "auth-provider-http-resource", "configuration": {"url": SECRET, "body": SECRET}},
                {"type": "cache-redis", "enabled": false, "configuration": {"password": SECRET}},
            ],
        });
        let expected = [
            "blocked name",
            "blocked endpointGroups[0].sharedConfiguration.ssl.keyStore.type",
            "deploy endpointGroups[0].sharedConfiguration.ssl.keyStore.keyContent",
            "deploy endpointGroups[0].sharedConfiguration.proxy.port",
            "blocked endpointGroups[1].endpoints[0].configuration.target",
            "deploy resources[0].configuration.url",
            "blocked resources[0].configuration.body",
        ];
        assert_eq!(found(&document), expected);
    }

    #[test]
    fn a_definition_has_a_limit_of_secrets() {
        let document = |count: usize| {
            let url: String = (0..count)
                .map(|index| format!("{{#secrets.get('/v/{index}')}}"))
                .collect();
            json!({"steps": [{"policy": "policy-http-callout", "configuration": {"url": url}}]})
        };
        assert_eq!(found(&document(SECRETS_MAX)).len(), SECRETS_MAX);
        assert_eq!(
            found(&document(SECRETS_MAX + 1)),
            ["blocked steps[0].configuration.url"]
        );
    }

    #[test]
    fn policies_read_secrets_in_listed_fields_only() {
        let headers = json!([
            {"name": SECRET, "value": SECRET},
            {"name": "#secrets", "value": "{#secrets.get(#request.path)}"},
            {"name": "a", "value": "{#secrets.get('/v/a'"},
        ]);
        let step = json!({"policy": "transform-headers", "condition": SECRET, "configuration": {"addHeaders": headers}});
        let expected = [
            "blocked steps[0].condition",
            "blocked steps[0].configuration.addHeaders[0].name",
            "request steps[0].configuration.addHeaders[0].value",
            "blocked steps[0].configuration.addHeaders[1].value",
            "blocked steps[0].configuration.addHeaders[2].value",
        ];
        assert_eq!(found(&json!({"steps": [step]})), expected);
    }
}
