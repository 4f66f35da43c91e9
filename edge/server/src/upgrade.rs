//! Keeps an upgrade from 0.4.0 from silently changing whom an edge trusts, and what its APIs can reach.

use std::{net::IpAddr, path::Path};

use serde_json::{Map, Value};
use tidegate_model::ObjectKind;
use tidegate_net::AddressRule;
use tidegate_view::VerifiedView;

use crate::{
    cache::{
        CachedState,
        disk::{FileSystem, replace},
    },
    config::{ChangedDefault, Config},
};

/// The file that names the release which first ran in a data directory. Releases up to 0.4.0 wrote none.
const MARKER: &str = "release";

/// Fails if the data is from 0.4.0, and a changed default would apply to it. Otherwise marks the data as current.
pub(crate) fn check(config: &Config, cached: &CachedState) -> anyhow::Result<()> {
    let marker = config.data_dir.join(MARKER);
    if marker.exists() {
        return Ok(());
    }
    if cached.trust.is_some() {
        let mut needed = vec![ChangedDefault::TrustedProxies];
        if let Some(view) = &cached.view {
            find_in_view(view, &mut needed);
        }
        let remedies: Vec<_> = config
            .changed_defaults
            .iter()
            .filter(|setting| needed.contains(setting))
            .map(|setting| setting.remedy())
            .collect();
        anyhow::ensure!(
            remedies.is_empty(),
            "{} is from a release whose defaults allowed more: set {}",
            config.data_dir.display(),
            remedies.join("; set ")
        );
    }
    write_marker(&marker);
    Ok(())
}

fn write_marker(path: &Path) {
    if let Err(error) = replace(&FileSystem, path, tidegate_version::VERSION.as_bytes()) {
        // A full disk must not keep the edge from serving.
        tracing::warn!(%error, path = %path.display(), "cannot record the release");
    }
}

fn find_in_view(view: &VerifiedView, needed: &mut Vec<ChangedDefault>) {
    for (kind, _, bytes) in view.iter() {
        if !matches!(kind.parse::<ObjectKind>(), Ok(ObjectKind::Subscription))
            && let Ok(object) = serde_json::from_slice::<Value>(bytes)
        {
            find("", &object, needed);
        }
    }
}

/// Adds the settings that `value` of the field `name` may need. It errs towards too many, which costs only a line of settings.
fn find(name: &str, value: &Value, needed: &mut Vec<ChangedDefault>) {
    match value {
        Value::Array(items) => {
            for item in items {
                find(name, item, needed);
            }
        }
        Value::Object(fields) => {
            if names_file(name, fields) {
                needed.push(ChangedDefault::StoreDirs);
            }
            if may_send_token(fields) {
                needed.push(ChangedDefault::DiscoveryTokenUrls);
            }
            for (name, field) in fields {
                find(name, field, needed);
            }
        }
        // Gravitee's formats allow a configuration as text.
        Value::String(text) if text.trim_start().starts_with('{') => {
            if let Ok(inner) = serde_json::from_str::<Value>(text) {
                find(name, &inner, needed);
            }
        }
        Value::String(text) if is_link_local_target(name, text) => {
            needed.push(ChangedDefault::AllowLinkLocal);
        }
        _ => {}
    }
}

fn field_text<'a>(fields: &'a Map<String, Value>, name: &str) -> Option<&'a str> {
    let text = fields.get(name)?.as_str()?;
    Some(text).filter(|text| !text.trim().is_empty())
}

fn has_any(fields: &Map<String, Value>, names: &[&str]) -> bool {
    names.iter().any(|name| field_text(fields, name).is_some())
}

fn names_file(name: &str, fields: &Map<String, Value>) -> bool {
    let is_store = name.eq_ignore_ascii_case("trustStore") || name.eq_ignore_ascii_case("keyStore");
    let has_key_file = field_text(fields, "keyResolver")
        .is_some_and(|resolver| !resolver.eq_ignore_ascii_case("INLINE"));
    (is_store && has_any(fields, &["path", "location", "certPath", "keyPath"]))
        || has_key_file
        || has_any(fields, &["caFile", "tokenFile"])
}

/// The pod's own token needs the list too if its server is not verified in the default way.
fn may_send_token(fields: &Map<String, Value>) -> bool {
    let is_kubernetes = field_text(fields, "type") == Some("kubernetes-service-discovery");
    let sets_tls = fields
        .get("configuration")
        .is_some_and(|configuration| configuration.get("ssl").is_some());
    has_any(fields, &["tokenFile", "caFile"]) || (is_kubernetes && sets_tls)
}

/// Whether the field names a server by a link-local address, with or without a scheme and a port.
fn is_link_local_target(name: &str, text: &str) -> bool {
    let fields = [
        "target",
        "url",
        "host",
        "serverHost",
        "bootstrapServers",
        "contextSourceUrl",
        "servers",
    ];
    fields.contains(&name) && text.split(',').map(str::trim).any(is_link_local_server)
}

fn is_link_local_server(text: &str) -> bool {
    let literal = text.parse::<IpAddr>().ok().or_else(|| {
        let authority = text.split_once("://").map_or(text, |(_, rest)| rest);
        let url = url::Url::parse(&format!("http://{authority}")).ok()?;
        url.host_str()?.trim_matches(['[', ']']).parse().ok()
    });
    literal.is_some_and(|address| !AddressRule::NotLinkLocal.allows(address))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_definition_needs_the_settings_of_its_files_and_servers() {
        let files = &[ChangedDefault::StoreDirs][..];
        let tokens = &[ChangedDefault::DiscoveryTokenUrls][..];
        let both = &[files[0], tokens[0]][..];
        let link_local = &[ChangedDefault::AllowLinkLocal][..];
        let discovery = |configuration: Value| json!({"type": "kubernetes-service-discovery", "configuration": configuration});
        for (definition, expected) in [
            (json!({"ssl": {"trustStore": {"path": "ca.pem"}}}), files),
            (json!([{"keyStore": {"location": "edge.jks"}}]), files),
            (json!({"configuration": r#"{"keyResolver": "PEM"}"#}), files),
            (discovery(json!({"tokenFile": "token"})), both),
            (discovery(json!({"ssl": {"trustAll": true}})), tokens),
            (json!({"target": "http://[fe80::1]:8080/a"}), link_local),
            (json!({"target": {"host": "fe80::1"}}), link_local),
            (json!({"servers": ["[fe80::1]:53"]}), link_local),
            (
                json!({"contextSourceUrl": "ldap://a/dc=b,dc=c, ldap://[fe80::1]"}),
                link_local,
            ),
            (discovery(json!({"service": "web"})), &[]),
            (json!({"trustStore": {"path": "", "content": "PEM"}}), &[]),
            (json!({"path": "/shop", "target": "http://10.0.0.1"}), &[]),
        ] {
            let mut needed = Vec::new();
            find("", &definition, &mut needed);
            assert_eq!(needed, expected, "{definition}");
        }
    }
}
