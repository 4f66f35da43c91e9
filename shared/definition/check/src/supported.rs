//! Finds what a draft may contain, but a deployment may not.
//!
//! A new rejection of definitions belongs here, and not among the violations of [`check`](crate::check). Edges do not call
//! this, so a stored deployment keeps running, and `doctor` reports it. Its draft can still be saved, as closing a plan and a
//! rollback require. A policy adds its own with `Check::Deployment`. A finding that matters only in a guard is a notice
//! with the severity `BlockerInGuard`.

use serde_json::Value;
use tidegate_model::{
    Kind, Violation,
    api::{Api, ApiKind, HTTP_PROXY, KafkaEndpoint, KafkaSasl, ListenerKind, MCP, TCP_PROXY},
    document::unknown_security_settings,
    gateway::KEYLESS_API_PREFIX,
    validate::{deployable, find_strings},
};

use crate::{
    addresses, guards, limits::VIOLATIONS_MAX, messages, open_access, origins, shell_variables,
    unresolved::unresolved,
};

/// Lists the deployment blockers of a definition. `document` is the part sent to edges, `api` its
/// parsed form.
#[must_use]
pub fn undeployable(document: &Value, api: &Api) -> Vec<Violation> {
    let mut reasons = deployable(api).err().unwrap_or_default();
    if api.kind == ApiKind::Message {
        reasons.extend(messages::undeployable(api));
    }
    if api.kind.is_proxy() {
        reasons.extend(api.mcp().and_then(Result::err).unwrap_or_default());
        check_connector_types(api, &mut reasons);
    }
    reasons.extend(api.kafka_endpoints().find_map(unsupported_mechanism));
    for (index, property) in api.properties.iter().enumerate() {
        if property.encrypted && !tidegate_sealing::is_sealed(&property.value) {
            let path = format!("properties[{index}].value");
            let expected = "a value that Tidegate encrypted, or clear text with `encryptable: true`: what another \
                            installation encrypted cannot be read";
            reasons.push(Violation::new(path, "(encrypted)", expected));
        }
    }
    reasons.extend(tidegate_policies::undeployable(api));
    reasons.extend(unknown_security_settings(document));
    check_discovery_providers(api, &mut reasons);
    reasons.extend(unresolved(document));
    reasons.extend(open_access::undeployable(api));
    reasons.extend(crate::tokens::undeployable(api));
    reasons.extend(origins::undeployable(api));
    reasons.extend(crate::inheritance::undeployable(document));
    reasons.extend(shell_variables::undeployable(Kind::Api, document));
    reasons.extend(crate::misspelt_fields::undeployable(Kind::Api, document));
    reasons.extend(unprintable_names(document));
    reasons.extend(crate::dynamic_values::property_violations(api));
    if api.id.as_str().starts_with(KEYLESS_API_PREFIX) {
        let expected = format!(
            "an API with another ID: those that begin with `{KEYLESS_API_PREFIX}` belong to gateways"
        );
        reasons.push(Violation::new("id", &api.id, expected));
    }
    let mut addresses = addresses::undeployable(document, api);
    addresses.retain(|address| reasons.iter().all(|reason| reason.path != address.path));
    reasons.extend(addresses);
    let of_guards = guards::of_api(document, api, &reasons);
    reasons.extend(of_guards);
    reasons
}

/// Finds the names of plans, flows, steps and endpoints that would control a terminal which shows a log.
pub(crate) fn unprintable_names(document: &Value) -> impl Iterator<Item = Violation> {
    let texts = find_strings(document, |text| text.contains(char::is_control)).into_iter();
    texts
        .filter(|(path, _)| path.ends_with("].name") && !path.contains("onfiguration"))
        .take(VIOLATIONS_MAX)
        .map(|(path, name)| {
            Violation::new(
                path,
                format!("{name:?}"),
                "a name without control characters",
            )
        })
}

/// Finds entrypoints and endpoints whose type does not match the listener. An edge would
/// misinterpret them or fail to connect.
fn check_connector_types(api: &Api, reasons: &mut Vec<Violation>) {
    for (index, listener) in api.listeners.iter().enumerate() {
        let kind = listener.kind();
        let connector = match kind {
            ListenerKind::Http if api.kind.is_ai() => api.kind.as_str(),
            ListenerKind::Http => HTTP_PROXY,
            ListenerKind::Tcp => TCP_PROXY,
            ListenerKind::Route => continue,
            // Proxy APIs cannot have these; that is checked on save.
            ListenerKind::Subscription | ListenerKind::Kafka => continue,
        };
        let expected = format!(
            "{connector}: the only connector supported for a listener of type {}",
            kind.as_str()
        );
        let entrypoints = listener.entrypoints().iter().enumerate();
        let entrypoints = entrypoints
            .filter(|(_, entrypoint)| connector != HTTP_PROXY || entrypoint.kind != MCP)
            .map(|(position, entrypoint)| {
                let path = format!("listeners[{index}].entrypoints[{position}].type");
                (path, &entrypoint.kind)
            });
        let groups = api.endpoint_groups.iter().enumerate();
        let groups = groups.map(|(position, group)| {
            let path = format!("endpointGroups[{position}].type");
            (path, &group.kind)
        });
        for (path, found) in entrypoints.chain(groups) {
            if found != connector {
                reasons.push(Violation::new(path, found, expected.as_str()));
            }
        }
    }
}

/// Finds a Kafka SASL mechanism that edges do not support.
fn unsupported_mechanism(cluster: KafkaEndpoint<'_>) -> Option<Violation> {
    let KafkaSasl::Other(mechanism) = cluster.configuration().ok()?.sasl else {
        return None;
    };
    let config_path = if cluster.endpoint.inherit_configuration {
        "endpointGroups[0].sharedConfiguration".to_owned()
    } else {
        format!("{}.sharedConfigurationOverride", cluster.path())
    };
    Some(Violation::new(
        format!("{config_path}.security.sasl.mechanism.type"),
        mechanism.as_str(),
        "NONE, PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, OAUTHBEARER_TOKEN, \
         DELEGATE_TO_BROKER, or AWS_MSK_IAM with an accessKey: edges support no other mechanism \
         and have no AWS credentials of their own",
    ))
}

/// Finds unsupported discovery providers.
fn check_discovery_providers(api: &Api, reasons: &mut Vec<Violation>) {
    for (index, group) in api.endpoint_groups.iter().enumerate() {
        let unknown = group
            .discovery()
            .filter(|service| !service.is_known_discovery());
        let found = unknown.and_then(|service| service.discovery().err());
        let path = format!("endpointGroups[{index}].services.discovery");
        reasons.extend(
            found
                .into_iter()
                .flatten()
                .map(|reason| reason.under(&path)),
        );
    }
}
