//! Access-log records of Kafka connections and requests, in the same format as for HTTP.
//!
//! A connection is logged when it closes, once its byte counts are known. A request is logged only
//! if it is administrative or partly or fully denied.

use std::{
    collections::HashSet,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use ahash::RandomState;
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use tidegate_edge_core::{access_log::AccessRecord, error_keys};
use tidegate_kafka_codec::{ApiKey, FieldRole, Struct, Text, Value};
use uuid::Uuid;

use crate::{close_reason::CloseReason, routes::KafkaApi, sessions::KafkaSession};

/// Maximum number of names per record.
const NAMES_MAX: usize = 20;
/// Length at which a name is truncated; brokers allow no longer ones.
const NAME_CHARS_MAX: usize = 256;
/// Denials of one connection that are remembered.
const DENIALS_MAX: usize = 100;

/// Administrative requests, which modify a cluster.
const ADMINISTRATIVE: &[ApiKey] = &[
    ApiKey::CREATE_TOPICS,
    ApiKey::DELETE_TOPICS,
    ApiKey::DELETE_RECORDS,
    ApiKey::WRITE_TXN_MARKERS,
    ApiKey::CREATE_ACLS,
    ApiKey::DELETE_ACLS,
    ApiKey::ALTER_CONFIGS,
    ApiKey::INCREMENTAL_ALTER_CONFIGS,
    ApiKey::ALTER_REPLICA_LOG_DIRS,
    ApiKey::CREATE_PARTITIONS,
    ApiKey::DELETE_GROUPS,
    ApiKey::ELECT_LEADERS,
    ApiKey::ALTER_PARTITION_REASSIGNMENTS,
    ApiKey::OFFSET_DELETE,
    ApiKey::ALTER_CLIENT_QUOTAS,
    ApiKey::ALTER_SHARE_GROUP_OFFSETS,
    ApiKey::DELETE_SHARE_GROUP_OFFSETS,
];

/// Connection details for access-log records.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Connection<'a> {
    pub(crate) id: &'a str,
    pub(crate) api: &'a KafkaApi,
    /// The session, if the client was admitted.
    pub(crate) session: Option<&'a KafkaSession>,
    pub(crate) remote: std::net::SocketAddr,
    pub(crate) edge_id: &'a Arc<str>,
}

impl Connection<'_> {
    /// Builds the record of a closed connection. `name` is the SNI; empty without TLS.
    pub(crate) fn close_record(
        &self,
        name: String,
        reason: CloseReason,
        duration: Duration,
    ) -> Box<AccessRecord> {
        let bytes = self.session.map(KafkaSession::byte_counts);
        Box::new(AccessRecord {
            host: name,
            gateway_response_time_ms: duration.as_secs_f64() * 1000.0,
            request_content_length: bytes.map(|(sent, _)| sent),
            response_content_length: bytes.map(|(_, received)| received),
            error_key: reason.error_key(),
            ..self.record(duration)
        })
    }

    /// Builds the record of an administrative request, or of the denied part of a request.
    pub(crate) fn request_record(
        &self,
        key: ApiKey,
        names: String,
        is_denied: bool,
    ) -> Box<AccessRecord> {
        Box::new(AccessRecord {
            http_method: key.to_string(),
            uri: names,
            error_key: is_denied.then(|| error_keys::KAFKA_REQUEST_DENIED.to_owned()),
            ..self.record(Duration::ZERO)
        })
    }

    fn record(&self, elapsed: Duration) -> AccessRecord {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let started = now.unwrap_or_default().saturating_sub(elapsed);
        let text = |text: &Option<String>| text.as_deref().map(Into::into);
        let session = self.session;
        AccessRecord {
            timestamp: u64::try_from(started.as_millis()).unwrap_or(u64::MAX),
            transaction_id: self.id.to_owned(),
            request_id: Uuid::new_v4().to_string(),
            api_id: Some(self.api.id.as_str().into()),
            api_name: Some(Arc::clone(&self.api.name)),
            api_type: Some("NATIVE_KAFKA"),
            plan_id: session.and_then(|session| text(&session.plan)),
            application_id: session.and_then(|session| text(&session.application)),
            subscription_id: session.and_then(|session| text(&session.subscription)),
            client_identifier: session.and_then(|session| session.client_id.clone()),
            security_type: session.and_then(|session| session.mechanism),
            user: session.map(|session| session.principal.as_str().into()),
            http_version: "",
            scheme: "kafka",
            remote_address: Some(self.remote.ip().to_canonical().to_string()),
            gateway: Arc::clone(self.edge_id),
            ..AccessRecord::default()
        }
    }
}

/// Deduplicates the denials logged for one connection; a retrying client repeats a request several
/// times a second.
#[derive(Debug, Default)]
pub(crate) struct Denials(HashSet<u64, RandomState>);

impl Denials {
    /// Records a denial. Returns true if it has not been logged yet.
    pub(crate) fn insert(&mut self, key: ApiKey, names: &str) -> bool {
        if self.0.len() >= DENIALS_MAX {
            self.0.clear();
        }
        // Only a hash is stored: names may be long, and connections are many.
        let denial = self.0.hasher().hash_one((key, names));
        self.0.insert(denial)
    }
}

/// Whether a request is administrative.
pub(crate) fn is_administrative(key: ApiKey) -> bool {
    ADMINISTRATIVE.contains(&key)
}

/// Returns the comma-separated resource names in the messages, as the client sees them. `topic`
/// resolves topic IDs.
pub(crate) fn names<'a>(
    of: impl IntoIterator<Item = &'a Struct>,
    topic: &dyn Fn([u8; 16]) -> Option<Text>,
) -> String {
    let mut names = Vec::new();
    for body in of {
        collect(body, topic, &mut names);
    }
    names.join(",")
}

fn collect(body: &Struct, topic: &dyn Fn([u8; 16]) -> Option<Text>, names: &mut Vec<String>) {
    for (field, value) in body.iter() {
        let is_name = matches!(
            field.role,
            Some(
                FieldRole::Topic | FieldRole::Group | FieldRole::Transaction | FieldRole::Resource
            )
        );
        let elements = value.as_list().unwrap_or(std::slice::from_ref(value));
        for element in elements {
            match element {
                _ if names.len() >= NAMES_MAX => return,
                Value::Text(text) if is_name => {
                    names.push(text.chars().take(NAME_CHARS_MAX).collect());
                }
                Value::Uuid(_) if field.role == Some(FieldRole::TopicId) => {
                    names.extend(element.as_id().map(|id| match topic(id) {
                        Some(name) => name.to_string(),
                        // As Kafka's tools write it.
                        None => URL_SAFE_NO_PAD.encode(id),
                    }));
                }
                Value::Struct(inner) => collect(inner, topic, names),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tidegate_kafka_codec::{Direction, api_key::Disposition, layout, schema};

    use super::*;

    #[test]
    fn resolves_topic_ids_to_names() {
        let layout = layout(Direction::Request, ApiKey::DELETE_TOPICS, 6).unwrap();
        let position = layout.position("Topics").unwrap();
        let element = layout.fields()[position].shape.layout().unwrap();
        let topics = [1, 2].map(|id| {
            let mut topic = Struct::blank(element);
            topic.set("TopicId", Value::Uuid([id; 16]));
            Value::Struct(topic)
        });
        let mut body = Struct::blank(layout);
        body.set("Topics", Value::List(topics.into()));
        let known = |id: [u8; 16]| (id == [1; 16]).then(|| Text::from_static_str("orders"));
        assert_eq!(names([&body], &known), "orders,AgICAgICAgICAgICAgICAg");
    }

    #[test]
    fn logs_cluster_wide_admin_requests() {
        for key in schema::api_keys().filter(|key| key.disposition() == Disposition::Restricted) {
            let name = key.name().unwrap();
            let read_only = name.starts_with("Describe") || name.starts_with("List");
            assert_eq!(is_administrative(key), !read_only, "{key}");
        }
    }

    #[test]
    fn repeated_denial_is_logged_once() {
        let mut denials = Denials::default();
        for (name, expected) in [("a", true), ("b", true), ("a", false)] {
            assert_eq!(denials.insert(ApiKey::FETCH, name), expected);
        }
        assert!(denials.insert(ApiKey::PRODUCE, "a"));
    }
}
