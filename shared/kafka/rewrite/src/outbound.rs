//! Response rewriting: maps visible items to client-side names and removes the rest, with one
//! traversal for all message types.

use std::borrow::Cow;

use tidegate_kafka_codec::{Field, FieldRole, Layout, Shape, Struct, Text, Value};
use tidegate_policy::{KafkaOperation, KafkaResource};

use crate::{
    Cluster, config_names,
    config_names::text,
    error_text, membership,
    names::Names,
    naming::{NAMES, NameContext, is_consumer_protocol, mentions_any},
    permissions::Rule,
};

/// Fields that can leak information about a name without being one.
const INDIRECT_MEANINGS: &[FieldRole] = &[FieldRole::Message, FieldRole::Operations];

/// Operations by the bit that stands for them. Source: Kafka's `AclOperation`.
const OPERATIONS: &[(i64, KafkaOperation)] = &[
    (3, KafkaOperation::Read),
    (4, KafkaOperation::Write),
    (5, KafkaOperation::Create),
    (6, KafkaOperation::Delete),
    (7, KafkaOperation::Alter),
    (8, KafkaOperation::Describe),
    (9, KafkaOperation::ClusterAction),
    (10, KafkaOperation::DescribeConfigs),
    (11, KafkaOperation::AlterConfigs),
    (12, KafkaOperation::IdempotentWrite),
];

/// State for rewriting one response.
#[derive(Debug)]
pub(crate) struct Outbound<'a> {
    pub(crate) names: &'a Names,
    pub(crate) cluster: &'a dyn Cluster,
    pub(crate) rule: &'static Rule,
    pub(crate) naming: NameContext,
}

/// Returns true if any nested field depends on names or permissions. Topic IDs are the same on both
/// sides.
pub(crate) fn depends_on_names(layout: &Layout) -> bool {
    mentions_any(layout, NAMES) || mentions_any(layout, INDIRECT_MEANINGS)
}

impl Outbound<'_> {
    /// Maps the names in a structure recursively, removing hidden items. Returns false if the
    /// structure itself is hidden.
    pub(crate) fn rewrite_struct(&mut self, body: &mut Struct) -> bool {
        if let Some(is_consumer) = is_consumer_protocol(body) {
            self.naming.is_consumer = is_consumer;
        }
        self.learn_topic_id(body);
        if !self.rewrite_own_fields(body) {
            return false;
        }
        if config_names::has_configs(self.rule.key) && self.names.has_steps() {
            config_names::map_response(body, self.names);
        }
        for (field, value) in body.iter_mut() {
            match (&field.shape, &mut *value) {
                (Shape::Texts, Value::List(names)) => {
                    if let Some(resource) = self.naming.resource(field, None) {
                        names.retain_mut(|name| self.rewrite_name(resource, name));
                    }
                }
                (Shape::Structs(layout), Value::List(elements)) if depends_on_names(layout) => {
                    elements.retain_mut(|element| {
                        let inner = element.as_struct_mut();
                        inner.is_none_or(|inner| self.rewrite_struct(inner))
                    });
                }
                (Shape::Struct(layout), Value::Struct(inner)) if depends_on_names(layout) => {
                    let is_visible = self.rewrite_struct(inner);
                    if !is_visible {
                        *value = field.blank();
                    }
                }
                (_, Value::Bytes(bytes)) if self.naming.is_consumer => {
                    if let Some(renamed) = self.rewrite_membership(field, bytes) {
                        *bytes = renamed;
                    }
                }
                _ => {}
            }
        }
        true
    }

    /// Remembers which topic has which ID.
    fn learn_topic_id(&self, body: &Struct) {
        let id = body.by_role(FieldRole::TopicId).and_then(Value::as_id);
        if let (Some(id), Some(Value::Text(name))) = (id, body.by_role(FieldRole::Topic)) {
            self.cluster.learn_topic(id, name);
        }
    }

    fn rewrite_own_fields(&self, body: &mut Struct) -> bool {
        let kind = body.int("ResourceType");
        let mut owner = (KafkaResource::Cluster, Text::default());
        for (field, value) in body.iter_mut() {
            if let Some(resource) = self.naming.resource(field, kind) {
                if !self.rewrite_name(resource, value) {
                    return false;
                }
                if let Value::Text(name) = value {
                    owner = (resource, name.clone());
                }
            }
        }
        for (field, value) in body.iter_mut() {
            match (field.role, &mut *value) {
                (Some(FieldRole::Operations), Value::Int(allowed)) => {
                    *allowed = self.intersect(*allowed, owner.0, &owner.1);
                }
                (Some(FieldRole::Message), Value::Text(message)) if self.names.has_steps() => {
                    let rewritten = error_text::rewrite(message, self.names, &owner.1);
                    *message = Text::from_string(rewritten);
                }
                // The pattern refers to broker-side names.
                _ if field.name == "SubscribedTopicRegex" && self.names.renames() => {
                    *value = Value::Null;
                }
                _ => {}
            }
        }
        true
    }

    fn rewrite_name(&self, resource: KafkaResource, value: &mut Value) -> bool {
        let Value::Text(name) = value else {
            return true;
        };
        let operation = self.rule.required_to_see(resource);
        let Some(mapped) = self.names.to_client(resource, name, operation) else {
            return false;
        };
        if let Cow::Owned(mapped) = mapped {
            *name = Text::from_string(mapped);
        }
        true
    }

    fn rewrite_membership(&self, field: &Field, bytes: &bytes::Bytes) -> Option<bytes::Bytes> {
        let operation = self.rule.required_to_see(KafkaResource::Topic);
        let rename = |name: &Text| {
            let mapped = self
                .names
                .to_client(KafkaResource::Topic, name, operation)?;
            Some(text(name, mapped))
        };
        membership::rename(field.role?, bytes, &rename)
    }

    /// Intersects the operations that the broker allows the gateway with the client's permissions.
    /// A value that was not requested is left as it is.
    fn intersect(&self, allowed: i64, resource: KafkaResource, name: &str) -> i64 {
        if allowed == i64::from(i32::MIN) || !self.names.has_steps() {
            return allowed;
        }
        let may = |operation| {
            self.names
                .to_broker(resource, name, Some(operation))
                .is_some()
        };
        let bits = OPERATIONS.iter().filter(|(_, operation)| may(*operation));
        allowed & bits.fold(0, |bits, (bit, _)| bits | 1 << bit)
    }
}
