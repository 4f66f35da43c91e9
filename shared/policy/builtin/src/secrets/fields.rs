//! The fields that accept references to secrets. A field is a path in a plugin's configuration, without list indexes.

use std::sync::LazyLock;

use tidegate_model::{
    Kind,
    api::{MQTT5, RABBITMQ, SOLACE},
};

use super::marks::Marks;
use crate::resources::find_resource;

/// The configurations that accept any, by connector, service, policy or type of plan. A connector has several.
static CONFIGURATIONS: LazyLock<Vec<&(&str, Marks)>> = LazyLock::new(|| {
    let mut all: Vec<&(&str, Marks)> = Vec::new();
    if let Some(api) = Marks::of(Kind::Api) {
        api.visit("", &mut |_, marks| all.extend(marks.plugins));
    }
    all.retain(|(_, marks)| {
        marks
            .fields
            .iter()
            .any(|(_, field)| field.accepts_references)
    });
    all
});

/// Whether edges resolve secrets in `field` of the plugin `plugin`.
pub(super) fn accepts_secrets(plugin: &str, field: &str) -> bool {
    // Stored deployments of these connectors can have references in each other's fields.
    let brokers = [MQTT5, RABBITMQ, SOLACE];
    if brokers.contains(&plugin) {
        brokers.iter().any(|broker| declares_secrets(broker, field))
    } else {
        declares_secrets(plugin, field)
    }
}

/// Whether the plugin `plugin` has `field`, and it accepts secrets.
pub(super) fn declares_secrets(plugin: &str, field: &str) -> bool {
    if let Some(resource) = find_resource(plugin) {
        let name = field.split('.').next().unwrap_or_default();
        return !resource.deferred_fields.contains(&name);
    }
    CONFIGURATIONS
        .iter()
        .any(|(name, marks)| name.eq_ignore_ascii_case(plugin) && accepts(marks, "", field))
}

/// `marks` are those of the field `parent`.
fn accepts(marks: &Marks, parent: &str, path: &str) -> bool {
    match path.split_once('.') {
        Some((name, rest)) => marks
            .field(name)
            .is_some_and(|field| field.accepts_references && accepts(field, name, rest)),
        // The fields of a store also have older names, which are not declared.
        None => marks.field(path).map_or_else(
            || is_store(parent),
            |field| field.accepts_references && field.fields.is_empty(),
        ),
    }
}

fn is_store(name: &str) -> bool {
    name.eq_ignore_ascii_case("keyStore") || name.eq_ignore_ascii_case("trustStore")
}

/// Whether `field` of a connector's shared configuration belongs to its proxy, trust store or key store. These fields
/// are expressions only if they refer to a secret: a password may look like one.
#[must_use]
pub fn is_store_or_proxy_field(connector: &str, field: &str) -> bool {
    let parent = field.rsplit('.').nth(1).unwrap_or_default();
    (parent == "proxy" || is_store(parent)) && accepts_secrets(connector, field)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fields_of_stored_deployments_accept_references() {
        let store = "path content password alias keyPassword certPath certContent keyPath keyContent location certificates certificateChain key";
        let sasl = "username password token tokenUrl clientId clientSecret accessKey secretKey sessionToken saslExtensions.extensionValue";
        let server = "serverHost serverPort virtualHost url vpnName security.auth.username security.auth.password";
        let (http, brokers) = (
            "http-proxy llm-proxy mcp-proxy",
            "native-kafka kafka mqtt5 rabbitmq solace",
        );
        let mut rejected = Vec::new();
        for (plugins, prefix, fields) in [
            (
                http,
                "",
                "target headers.value proxy.host proxy.port proxy.username proxy.password",
            ),
            (http, "ssl.trustStore.", store),
            (http, "ssl.keystore.", store),
            (brokers, "security.ssl.truststore.", store),
            (brokers, "security.ssl.keyStore.", store),
            ("native-kafka kafka", "security.sasl.mechanism.", sasl),
            ("kafka", "", "bootstrapServers security.sasl.saslJaasConfig"),
            ("mqtt5 rabbitmq solace", "", server),
        ] {
            for plugin in plugins.split(' ') {
                let paths = fields.split(' ').map(|field| format!("{prefix}{field}"));
                rejected.extend(
                    paths
                        .filter(|path| !accepts_secrets(plugin, path))
                        .map(|path| (plugin, path)),
                );
            }
        }
        assert!(rejected.is_empty(), "{rejected:?}");
    }

    #[test]
    fn a_broker_declares_only_its_own_fields() {
        assert!(declares_secrets(SOLACE, "vpnName"));
        assert!(!declares_secrets(MQTT5, "vpnName"));
        assert!(!declares_secrets(SOLACE, "virtualHost"));
    }
}
