//! What is kept and cannot be deployed: constructs that no edge of this release runs, each named with its place.

use serde_json::Value;
use tidegate_model::{
    Violation,
    api::{Api, ApiKind, HTTP_PROXY, KafkaSasl, ListenerKind, NATIVE_KAFKA, TCP_PROXY},
    document::unknown_security_settings,
    validate::deployable,
};

use crate::unresolved::unresolved;

/// Lists what keeps a definition from being deployed. `document` is the part that edges would get, `api` what was
/// read of it.
#[must_use]
pub fn undeployable(document: &Value, api: &Api) -> Vec<Violation> {
    let mut reasons = deployable(api).err().unwrap_or_default();
    if api.kind == ApiKind::Message {
        let expected = "proxy or native: no edge can run this type yet";
        reasons.push(Violation::new("type", "message", expected));
    }
    if api.kind == ApiKind::Proxy {
        foreign_connectors(api, &mut reasons);
    }
    reasons.extend(unknown_mechanism(api));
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
    unknown_discoveries(api, &mut reasons);
    reasons.extend(unresolved(document));
    reasons
}

/// Finds entrypoints and endpoints that are not those of the API's listener: an edge would take them for what they are
/// not, or reach nothing.
fn foreign_connectors(api: &Api, reasons: &mut Vec<Violation>) {
    for (index, listener) in api.listeners.iter().enumerate() {
        let kind = listener.kind();
        let connector = match kind {
            ListenerKind::Http => HTTP_PROXY,
            ListenerKind::Tcp => TCP_PROXY,
            // No proxy API has them, which is checked when it is saved.
            ListenerKind::Subscription | ListenerKind::Kafka => continue,
        };
        let expected = format!(
            "{connector}: edges have nothing else for a listener of type {}",
            kind.as_str()
        );
        let entrypoints = listener.entrypoints().iter().enumerate();
        let entrypoints = entrypoints.map(|(position, entrypoint)| {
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

/// Finds a login to a Kafka cluster that edges cannot do.
fn unknown_mechanism(api: &Api) -> Option<Violation> {
    let group = api.endpoint_groups.first()?;
    let endpoint = group.endpoints.first()?;
    let configuration =
        (endpoint.kind == NATIVE_KAFKA).then(|| endpoint.kafka_configuration(group));
    let KafkaSasl::Other(mechanism) = configuration?.ok()?.sasl else {
        return None;
    };
    let place = if endpoint.inherit_configuration {
        "endpointGroups[0].sharedConfiguration"
    } else {
        "endpointGroups[0].endpoints[0].sharedConfigurationOverride"
    };
    Some(Violation::new(
        format!("{place}.security.sasl.mechanism.type"),
        mechanism.as_str(),
        "NONE, PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, OAUTHBEARER_TOKEN, DELEGATE_TO_BROKER, or AWS_MSK_IAM \
         with an accessKey: edges speak no other mechanism and have no account at AWS",
    ))
}

/// Finds discovery providers that edges do not have.
fn unknown_discoveries(api: &Api, reasons: &mut Vec<Violation>) {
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
