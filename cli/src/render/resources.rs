//! Resources and reports as JSON values.

use std::time::Duration;

use serde::Serialize;
use serde_json::{Map, Value, json};
use tidegate_proto::{admin::v1 as pb, report::v1 as report};

use super::deployable::deployment;
use crate::{
    output::{Column, column, merge, wide},
    timestamp,
};

pub(crate) const API_COLUMNS: &[Column] = &[
    column("NAME", "name"),
    column("STATE", "state"),
    column("DEPLOYMENT", "deploymentState"),
    column("NUMBER", "deploymentNumber"),
    column("ENTRYPOINTS", "effectiveEntrypoints"),
    wide("TAGS", "tags"),
    wide("ETAG", "etag"),
    wide("ID", "id"),
    wide("OWNER", "primaryOwner"),
    wide("REVIEW", "reviewState"),
    column("CATEGORIES", "categories"),
    column("HEALTH", "health"),
];

pub(crate) const PLAN_COLUMNS: &[Column] = &[
    column("NAME", "name"),
    column("SECURITY", "security"),
    column("STATUS", "status"),
    column("API", "apiName"),
    column("ID", "id"),
];

pub(crate) const DEPLOYMENT_COLUMNS: &[Column] = &[
    column("NUMBER", "number"),
    column("CURRENT", "current"),
    column("LABEL", "label"),
    column("AUTHOR", "author"),
    column("CREATED", "createdAt"),
    column("MESSAGE", "message"),
    column("REJECTED BY", "rejectedBy"),
    wide("ROLLBACK OF", "rollbackOf"),
    wide("REJECTIONS", "rejections"),
];

pub(crate) const APPLICATION_COLUMNS: &[Column] = &[
    column("NAME", "name"),
    column("CLIENT ID", "clientId"),
    column("ID", "id"),
    wide("CREATED", "createdAt"),
];

pub(crate) const ASSET_COLUMNS: &[Column] = &[
    column("NAME", "name"),
    column("DEPLOYMENT", "deploymentState"),
    column("NUMBER", "deploymentNumber"),
    column("ALIAS", "alias"),
    column("ERROR", "error"),
    wide("FETCHED", "fetchedAt"),
    wide("ETAG", "etag"),
    column("ID", "id"),
];

pub(crate) const KEY_COLUMNS: &[Column] = &[
    column("ID", "id"),
    column("HINT", "hint"),
    column("CREATED", "createdAt"),
    column("EXPIRES", "expiresAt"),
    column("REVOKED", "revokedAt"),
];

pub(crate) const EDGE_COLUMNS: &[Column] = &[
    column("ID", "id"),
    column("CONNECTED", "connected"),
    column("REGION", "region"),
    column("TAGS", "tags"),
    column("REVISION", "revision"),
    column("LAG", "lag"),
    column("STATE", "state"),
    column("VERSION", "version"),
    column("REJECTED AT", "lastRejectionAt"),
    column("LAST REJECTION", "lastRejection"),
    wide("NODE", "nodeId"),
    wide("LAST SEEN", "lastSeenAt"),
    wide("ENVIRONMENT", "environment"),
];

pub(crate) const SECRET_COLUMNS: &[Column] = &[
    column("REFERENCE", "reference"),
    column("STATE", "state"),
    column("AGE", "age"),
    column("LEASE", "leaseRemaining"),
    column("LAST ERROR", "lastError"),
];

pub(crate) const TOKEN_COLUMNS: &[Column] = &[
    column("ID", "id"),
    column("NAME", "name"),
    column("ROLE", "role"),
    column("EXPIRES", "expiresAt"),
    column("USES LEFT", "usesLeft"),
    wide("TAGS", "tags"),
    wide("CREATED", "createdAt"),
    column("USER", "user"),
];

pub(crate) const TAG_COLUMNS: &[Column] = &[
    column("TAG", "tag"),
    column("APIS", "apis"),
    column("PLANS", "plans"),
    column("EDGES", "edges"),
];

pub(crate) const QUOTA_COLUMNS: &[Column] = &[
    column("API", "api"),
    column("COUNTER", "name"),
    column("LIMIT", "limit"),
    column("SPENT", "spent"),
    column("RESETS IN", "resetsIn"),
    column("EDGES", "edgeCount"),
    wide("OWNER", "ownerNode"),
    column("ID", "id"),
    wide("KEY", "key"),
];

pub(crate) const KAFKA_SESSION_COLUMNS: &[Column] = &[
    column("PRINCIPAL", "principal"),
    column("CLIENT", "clientId"),
    column("SOFTWARE", "software"),
    column("MECHANISM", "mechanism"),
    column("BROKER", "broker"),
    column("SENT", "sent"),
    column("RECEIVED", "received"),
    column("SINCE", "since"),
    column("EDGE", "edge"),
    wide("ADDRESS", "address"),
    wide("PLAN", "plan"),
    wide("APPLICATION", "application"),
];

/// A connection of a Kafka client.
pub(crate) fn kafka_session(edge: &str, session: &report::KafkaSession) -> Value {
    json!({
        "principal": session.principal,
        "clientId": text(&session.client_id),
        "software": text(&session.software),
        "mechanism": text(&session.mechanism),
        "broker": session.broker,
        "sent": session.sent,
        "received": session.received,
        "since": timestamp::to_text(session.since_ms),
        "edge": edge,
        "address": session.remote,
        "plan": text(&session.plan_id),
        "application": text(&session.application_id),
    })
}

/// A counter of a limit.
pub(crate) fn quota(quota: &pb::Quota) -> Value {
    let resets_in = Duration::from_secs(quota.remaining_ms.div_ceil(1000));
    json!({
        "id": quota.id,
        "key": quota.key,
        "name": if quota.name.is_empty() { &quota.key } else { &quota.name },
        "api": text(&quota.api_name),
        "limit": quota.limit,
        "spent": quota.spent,
        "resetsIn": humantime::format_duration(resets_in).to_string(),
        "remainingMs": quota.remaining_ms,
        "edgeCount": quota.edge_count,
        "ownerNode": quota.node_id,
    })
}

/// A counter with each edge's share.
pub(crate) fn described_quota(found: &pb::Quota) -> Value {
    let edges = found.edges.iter().map(|edge| {
        json!({
            "edge": edge.id,
            "granted": edge.granted,
            "used": edge.used,
            "returned": edge.returned,
        })
    });
    let shares =
        json!({"used": found.used, "lost": found.gone, "edges": edges.collect::<Vec<_>>()});
    merge(quota(found), shares)
}

pub(crate) fn application(application: &pb::Application) -> Value {
    json!({
        "id": application.id,
        "name": application.name,
        "description": application.description,
        "clientId": text(&application.client_id),
        "hasClientCertificate": !application.client_certificate.is_empty(),
        "etag": application.etag,
        "createdAt": timestamp::to_text(application.created_ms),
        "updatedAt": timestamp::to_text(application.updated_ms),
    })
}

pub(crate) fn key(key: &pb::ApiKey) -> Value {
    json!({
        "id": key.id,
        "subscription": key.subscription_id,
        "hint": key.hint,
        "createdAt": timestamp::to_text(key.created_ms),
        "expiresAt": timestamp::to_text(key.expires_ms),
        "revokedAt": timestamp::to_text(key.revoked_ms),
    })
}

pub(crate) fn edge(edge: &pb::Edge) -> Value {
    json!({
        "id": edge.id,
        "connected": edge.connected,
        "state": strip_enum_prefix(edge.state().as_str_name(), "EDGE_STATE_"),
        "environment": edge.environment,
        "region": edge.region,
        "tags": edge.tags,
        "revision": edge.revision,
        "lag": edge.lag,
        "lastRejection": text(&edge.last_refusal),
        "lastRejectionAt": timestamp::to_text(edge.last_refusal_ms),
        "trustsAllClients": edge.trusts_all_clients,
        "nodeId": edge.node_id,
        "relay": text(&edge.relay),
        "version": edge.version,
        "connectedSince": timestamp::to_text(edge.connected_since_ms),
        "lastSeenAt": timestamp::to_text(edge.last_seen_ms),
        "addresses": sorted(&edge.addresses, |value| json!(value)),
        "alarms": sorted(&edge.alarms, |value| json!(value)),
        "rejections": edge.refusals.iter().map(object_rejection).collect::<Vec<_>>(),
    })
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct EdgeHealth<'a> {
    endpoints: Option<Vec<Value>>,
    ejections: Option<Vec<Value>>,
    discovery: Option<Vec<Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    left_out: Option<u32>,
    secrets: Option<Vec<Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    secrets_omitted: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    secrets_unlocked: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    query_error: Option<&'a str>,
}

/// An edge with the health of its endpoints and secrets, which are null if the edge did not respond.
pub(crate) fn described_edge(edge: &pb::Edge) -> Value {
    let (watched, secrets) = (edge.watched.as_ref(), edge.secrets.as_ref());
    let health = EdgeHealth {
        endpoints: watched.map(|all| all.endpoints.iter().map(endpoint_health).collect()),
        ejections: watched.map(|all| all.ejections.iter().map(ejection).collect()),
        discovery: watched.map(|all| all.groups.iter().map(discovered_group).collect()),
        left_out: watched.map(|all| all.left_out).filter(|count| *count > 0),
        secrets: secrets.map(|all| all.secrets.iter().map(secret).collect()),
        secrets_omitted: secrets.map(|all| all.omitted).filter(|count| *count > 0),
        secrets_unlocked: secrets.map(|all| all.unlocked).filter(|count| *count > 0),
        query_error: text(&edge.unanswered),
    };
    merge(self::edge(edge), health)
}

fn secret(secret: &report::SecretStatus) -> Value {
    let seconds = |ms: u64| humantime::format_duration(Duration::from_secs(ms / 1000)).to_string();
    json!({
        "reference": secret.reference,
        "state": secret.state,
        "age": secret.age_ms.map(seconds),
        "ageMs": secret.age_ms,
        "leaseRemaining": secret.lease_remaining_ms.map(seconds),
        "leaseRemainingMs": secret.lease_remaining_ms,
        "lastError": text(&secret.last_error),
    })
}

fn endpoint_health(endpoint: &report::EndpointHealth) -> Value {
    json!({
        "api": endpoint.api_name,
        "apiId": endpoint.api_id,
        "group": endpoint.group,
        "endpoint": endpoint.endpoint,
        "status": endpoint.status,
        "since": timestamp::to_text(endpoint.since_ms),
        "lastError": text(&endpoint.last_error),
    })
}

fn ejection(ejected: &report::EjectedEndpoint) -> Value {
    json!({
        "api": ejected.api_name,
        "apiId": ejected.api_id,
        "group": ejected.group,
        "endpoint": ejected.endpoint,
        "until": timestamp::to_text(ejected.until_ms),
        "lastError": text(&ejected.last_error),
    })
}

fn discovered_group(group: &report::DiscoveredGroup) -> Value {
    json!({
        "api": group.api_name,
        "apiId": group.api_id,
        "group": group.group,
        "source": group.source,
        "status": group.status,
        "lastError": text(&group.last_error),
        "responses": group.answers,
        "failures": group.failures,
        "found": group.found,
        "addresses": group.addresses,
    })
}

fn object_rejection(rejection: &pb::ObjectRefusal) -> Value {
    json!({
        "kind": rejection.kind,
        "id": rejection.id,
        "name": text(&rejection.name),
        "code": rejection.code,
        "path": rejection.path,
        "message": rejection.message,
    })
}

pub(crate) fn token(token: &pb::Token) -> Value {
    json!({
        "id": token.id,
        "name": token.name,
        "role": token_role(token.role(), &token.user, token.is_session),
        "tags": token.tags,
        "createdAt": timestamp::to_text(token.created_ms),
        "expiresAt": timestamp::to_text(token.expires_ms),
        "usesLeft": token.uses_left,
        "user": text(&token.user),
    })
}

pub(crate) fn identity(identity: &pb::Identity, is_session: bool) -> Value {
    json!({
        "id": identity.token_id,
        "name": identity.name,
        "role": token_role(identity.role(), &identity.user, is_session),
        "expiresAt": timestamp::to_text(identity.expires_ms),
        "user": text(&identity.user),
    })
}

/// Returns the role of a token, or `user` or `session` for one that acts as a user.
fn token_role(role: pb::Role, user: &str, is_session: bool) -> String {
    match (user, is_session) {
        ("", _) => strip_enum_prefix(role.as_str_name(), "ROLE_").to_lowercase(),
        (_, true) => "session".to_owned(),
        (_, false) => "user".to_owned(),
    }
}

pub(crate) fn tag(tag: &pb::TagUse) -> Value {
    json!({ "tag": tag.tag, "apis": tag.apis, "plans": tag.plans, "edges": tag.edges })
}

pub(crate) fn apply_outcome(result: &pb::ApplyResult) -> String {
    strip_enum_prefix(result.outcome().as_str_name(), "OUTCOME_").to_lowercase()
}

/// Says what has become of a new deployment, such as `deployed as number 2`.
pub(crate) fn deployment_outcome(deployment: &pb::Deployment) -> String {
    if deployment.rolling_out {
        format!("rolling out as number {}", deployment.number)
    } else {
        format!("deployed as number {}", deployment.number)
    }
}

pub(crate) fn apply_result(result: &pb::ApplyResult) -> Value {
    json!({
        "source": result.source,
        "kind": result.kind,
        "id": result.id,
        "name": result.name,
        "outcome": apply_outcome(result),
        "etag": result.etag,
        "notices": result.notices.iter().map(super::notices::value).collect::<Vec<_>>(),
        "deployment": result.deployment.as_ref().map(deployment),
        "diff": text(&result.diff),
    })
}

pub(crate) fn difference(difference: &pb::Difference) -> Value {
    let side = |json_text: &str| match json_text {
        "" => Value::Null,
        text => serde_json::from_str(text).unwrap_or_else(|_not_json| json!(text)),
    };
    json!({
        "path": difference.path,
        "from": side(&difference.from),
        "to": side(&difference.to),
    })
}

#[derive(Serialize)]
pub(crate) struct WatchEvent<'a> {
    pub operation: &'a str,
    pub kind: &'a str,
    pub id: &'a str,
    pub name: &'a str,
    pub revision: u64,
    pub time: Option<String>,
    pub actor: &'a str,
}

pub(crate) fn watch_event(event: &pb::WatchEvent) -> WatchEvent<'_> {
    WatchEvent {
        operation: strip_enum_prefix(event.operation().as_str_name(), "OPERATION_"),
        kind: &event.kind,
        id: &event.id,
        name: &event.name,
        revision: event.revision,
        time: timestamp::to_text(event.time_ms),
        actor: &event.actor,
    }
}

/// Returns `None` for an empty string, which JSON shows as null.
pub(crate) fn text(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

pub(super) fn strip_enum_prefix<'a>(name: &'a str, prefix: &str) -> &'a str {
    name.trim_prefix(prefix)
}

/// Sorts a protobuf map by key, so that `-o json` is deterministic.
pub(super) fn sorted<T>(
    map: &std::collections::HashMap<String, T>,
    value: impl Fn(&T) -> Value,
) -> Map<String, Value> {
    let mut members: Vec<_> = map.iter().collect();
    members.sort_by_key(|(name, _)| *name);
    members
        .into_iter()
        .map(|(name, item)| (name.clone(), value(item)))
        .collect()
}
