//! Checks the entrypoints and endpoints of message APIs.
//!
//! Problems block the deployment, but not the saving: earlier releases stored these configurations unchecked.

use tidegate_expression::Template;
use tidegate_model::{
    Notice, Violation,
    api::{
        Api, ApiKind, Entrypoint, HTTP_GET, HTTP_POST, Listener, MessageEndpoint, SSE, TextField,
        incompatible_qos,
    },
};

/// The variables that differ between requests.
const REQUEST_VARIABLES: [&str; 5] = ["request", "response", "context", "subscription", "message"];

/// Lists what keeps a message API from being deployed.
pub(crate) fn undeployable(api: &Api) -> Vec<Violation> {
    let mut reasons = Vec::new();
    for (index, listener) in api.listeners.iter().enumerate() {
        if let Listener::Subscription(_) = listener {
            let expected = "http: edges do not deliver to webhooks yet";
            reasons.push(Violation::new(
                format!("listeners[{index}].type"),
                "subscription",
                expected,
            ));
        }
    }
    let default_group = api.endpoint_groups.first();
    for (path, entrypoint) in entrypoints(api) {
        reasons.extend(
            entrypoint
                .message_configuration(&path)
                .err()
                .into_iter()
                .flatten(),
        );
        if let Some(group) =
            default_group.filter(|group| incompatible_qos(&group.kind, entrypoint.qos).is_some())
        {
            let expected = format!(
                "none or auto: a {} endpoint cannot resume from a message ID",
                group.kind
            );
            reasons.push(Violation::new(
                format!("{path}.qos"),
                entrypoint.qos.as_str(),
                expected,
            ));
        }
    }
    for endpoint in endpoints(api) {
        for reason in endpoint.map_or_else(
            |violations| violations,
            |endpoint| expression_violations(&endpoint),
        ) {
            // An inherited setting is read once for each endpoint.
            if !reasons.contains(&reason) {
                reasons.push(reason);
            }
        }
    }
    reasons
}

/// Reports an entrypoint that no endpoint can serve.
pub(crate) fn check(api: &Api, notices: &mut Vec<Notice>) {
    if api.kind != ApiKind::Message {
        return;
    }
    let Ok(endpoints) = endpoints(api).collect::<Result<Vec<_>, _>>() else {
        return;
    };
    let has_consumer = endpoints.iter().any(|endpoint| endpoint.consumer.is_some());
    let has_producer = endpoints.iter().any(|endpoint| endpoint.producer.is_some());
    for (path, entrypoint) in entrypoints(api) {
        let side = match entrypoint.kind.as_str() {
            HTTP_POST if !has_producer => "producer",
            HTTP_GET | SSE if !has_consumer => "consumer",
            _ if !has_consumer && !has_producer => "consumer",
            _ => continue,
        };
        let message = format!("every request fails: no endpoint has {side}.enabled");
        notices.push(Notice::new("unserved-entrypoint", path, message));
    }
}

fn entrypoints(api: &Api) -> impl Iterator<Item = (String, &Entrypoint)> {
    let listeners = api.listeners.iter().enumerate();
    listeners
        .filter(|(_, listener)| matches!(listener, Listener::Http(_)))
        .flat_map(|(index, listener)| {
            let entrypoints = listener.entrypoints().iter().enumerate();
            entrypoints.map(move |(position, entrypoint)| {
                (
                    format!("listeners[{index}].entrypoints[{position}]"),
                    entrypoint,
                )
            })
        })
}

fn endpoints(api: &Api) -> impl Iterator<Item = Result<MessageEndpoint, Vec<Violation>>> {
    api.endpoint_groups
        .iter()
        .enumerate()
        .flat_map(|(position, group)| {
            let path = format!("endpointGroups[{position}]");
            let endpoints = group.endpoints.iter().enumerate();
            endpoints
                .map(move |(index, endpoint)| endpoint.message_configuration(group, &path, index))
        })
}

fn expression_violations(endpoint: &MessageEndpoint) -> Vec<Violation> {
    let fixed = endpoint.deploy_time_fields().into_iter();
    let fixed = fixed.filter_map(|field| expression_violation(field, &REQUEST_VARIABLES));
    let topics = endpoint.consumer.iter().chain(&endpoint.producer).flatten();
    fixed
        .chain(topics.filter_map(|field| expression_violation(field, &[])))
        .collect()
}

fn expression_violation(field: &TextField, forbidden: &[&str]) -> Option<Violation> {
    match Template::compile(field.source.expose()) {
        // The text may be a password, so only the position is shown.
        Err(error) => Some(Violation::new(
            &field.path,
            format!("an error at position {}", error.position),
            error.expected,
        )),
        Ok(template) => {
            let variable = forbidden
                .iter()
                .find(|variable| template.mentions(variable))?;
            let expected =
                "a value that is the same for all requests, such as a property or a secret";
            Some(Violation::new(
                &field.path,
                format!("#{variable}"),
                expected,
            ))
        }
    }
}
