//! Checks the entrypoints and endpoints of message APIs.
//!
//! Problems block the deployment, but not the saving: stored drafts can have them.

use std::collections::HashSet;

use tidegate_expression::Template;
use tidegate_model::{
    Notice, NoticeCode, Violation,
    api::{
        Api, ApiKind, Endpoint, Entrypoint, HTTP_GET, HTTP_POST, KAFKA, Listener, MOCK,
        MessageEndpoint, MessageEntrypoint, RABBITMQ, SSE, TextField, WEBHOOK, incompatible_qos,
    },
};

use crate::lint::Lint;

/// The variables that differ between requests.
const REQUEST_VARIABLES: [&str; 5] = ["request", "response", "context", "subscription", "message"];

/// Lists what keeps a message API from being deployed.
pub(crate) fn undeployable(api: &Api) -> Vec<Violation> {
    let mut reasons = webhook_violations(api);
    let default_group = api.endpoint_groups.first();
    for (path, entrypoint) in entrypoints(api) {
        if entrypoint.kind == WEBHOOK {
            continue;
        }
        match entrypoint.message_configuration(&path) {
            Ok(
                MessageEntrypoint::HttpPost {
                    takes_tombstones: true,
                    ..
                }
                | MessageEntrypoint::WebSocket {
                    takes_tombstones: true,
                    ..
                },
            ) if default_group
                .is_some_and(|group| ![KAFKA, MOCK].contains(&group.kind.as_str())) =>
            {
                reasons.push(Violation::new(
                    format!("{path}.configuration.tombstones"),
                    "true",
                    "false: only Kafka has tombstones",
                ))
            }
            other => reasons.extend(other.err().into_iter().flatten()),
        }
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
            |endpoint| {
                expression_violations(&endpoint)
                    .into_iter()
                    .chain(endpoint.vpn_violation())
                    .collect()
            },
        ) {
            // An inherited setting is read once for each endpoint.
            if !reasons.contains(&reason) {
                reasons.push(reason);
            }
        }
    }
    reasons
}

fn webhook_violations(api: &Api) -> Vec<Violation> {
    let Some((path, entrypoint)) = api.webhook() else {
        return Vec::new();
    };
    let mut reasons = entrypoint.webhook_options(&path).err().unwrap_or_default();
    if let Some(target) = &entrypoint.dead_letter_endpoint
        && let Some(expected) = dead_letter_problem(api, target)
    {
        reasons.push(Violation::new(
            format!("{path}.dlq.endpoint"),
            target,
            expected,
        ));
    }
    reasons
}

/// Returns what is expected of the dead-letter endpoint or group `target`, if it is unfit.
fn dead_letter_problem(api: &Api, target: &str) -> Option<&'static str> {
    let definitions = api.endpoint_groups.iter().flat_map(|group| {
        group
            .endpoints
            .iter()
            .map(move |endpoint| (group, endpoint))
    });
    let all: Vec<_> = definitions
        .zip(endpoints(api).collect::<Result<Vec<_>, _>>().ok()?)
        .collect();
    let is_target = |group: &str, endpoint: &str| group == target || endpoint == target;
    // RabbitMQ routes by the exchange too.
    let read: HashSet<_> = all
        .iter()
        .filter(|((group, _), _)| group.kind != RABBITMQ)
        .flat_map(|((_, endpoint), parsed)| places(endpoint, parsed.consumer.as_deref()))
        .collect();
    let mut writers = all
        .iter()
        .filter(|((group, endpoint), parsed)| {
            is_target(&group.name, &endpoint.name) && parsed.producer.is_some()
        })
        .peekable();
    if writers.peek().is_none() {
        return Some("an endpoint that has producer.enabled");
    }
    let mut written =
        writers.flat_map(|((_, endpoint), parsed)| places(endpoint, parsed.producer.as_deref()));
    written
        .any(|place| read.contains(&place))
        .then_some("an endpoint that writes no topic which the API reads")
}

/// Returns each topic with the address of its broker.
fn places<'a>(
    endpoint: &'a Endpoint,
    topics: Option<&'a [TextField]>,
) -> impl Iterator<Item = (String, &'a String)> {
    topics
        .into_iter()
        .flatten()
        .map(|topic| (endpoint.configuration.to_string(), topic.source.expose()))
}

/// Reports an entrypoint that no endpoint can serve, or not with its quality of service.
pub(crate) fn check(lint: &mut Lint<'_>) {
    let (api, notices) = (lint.api, &mut lint.notices);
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
            HTTP_GET | SSE | WEBHOOK if !has_consumer => "consumer",
            _ if !has_consumer && !has_producer => "consumer",
            _ => continue,
        };
        let message = format!("every request fails: no endpoint has {side}.enabled");
        notices.push(Notice::new(NoticeCode::UnservedEntrypoint, path, message));
    }
}

fn entrypoints(api: &Api) -> impl Iterator<Item = (String, &Entrypoint)> {
    let listeners = api.listeners.iter().enumerate();
    listeners
        .filter(|(_, listener)| matches!(listener, Listener::Http(_) | Listener::Subscription(_)))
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
