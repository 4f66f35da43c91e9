//! Responses: the client's names for all that it may see, and nothing else. One traversal for all messages.

use std::borrow::Cow;

use tidegate_kafka_codec::{Field, Layout, Meaning, Shape, Struct, Text, Value};
use tidegate_policy::{KafkaOperation, KafkaResource};

use crate::{
    Cluster, config_names, error_text,
    inward::text,
    membership,
    names::Names,
    naming::{NAMES, Naming, mentions_any, protocol},
    rights::Rule,
};

/// What tells of a name without being one.
const TRACES: &[Meaning] = &[Meaning::Message, Meaning::Operations];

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

/// One response on its way out.
#[derive(Debug)]
pub(crate) struct Outbound<'a> {
    pub(crate) names: &'a Names,
    pub(crate) cluster: &'a dyn Cluster,
    pub(crate) rule: &'static Rule,
    pub(crate) naming: Naming,
}

/// Whether a structure has anything that depends on names or rights, however deep. Ids of topics are the same on both sides.
pub(crate) fn depends_on_names(layout: &Layout) -> bool {
    mentions_any(layout, NAMES) || mentions_any(layout, TRACES)
}

impl Outbound<'_> {
    /// Puts the client's names into a structure and everything in it, without what the client may not see. Says whether it may
    /// see the structure itself.
    pub(crate) fn reveal(&mut self, body: &mut Struct) -> bool {
        if let Some(is_consumer) = protocol(body) {
            self.naming.is_consumer = is_consumer;
        }
        self.learn(body);
        if !self.reveal_own(body) {
            return false;
        }
        if config_names::has_configs(self.rule.key) && self.names.decide() {
            config_names::map_response(body, self.names);
        }
        for (field, value) in body.iter_mut() {
            match (&field.shape, &mut *value) {
                (Shape::Texts, Value::List(names)) => {
                    if let Some(resource) = self.naming.resource(field, None) {
                        names.retain_mut(|name| self.reveal_name(resource, name));
                    }
                }
                (Shape::Structs(layout), Value::List(elements)) if depends_on_names(layout) => {
                    elements.retain_mut(|element| {
                        let inner = element.as_struct_mut();
                        inner.is_none_or(|inner| self.reveal(inner))
                    });
                }
                (Shape::Struct(layout), Value::Struct(inner)) if depends_on_names(layout) => {
                    let is_known = self.reveal(inner);
                    if !is_known {
                        *value = field.blank();
                    }
                }
                (_, Value::Bytes(bytes)) if self.naming.is_consumer => {
                    if let Some(renamed) = self.reveal_membership(field, bytes) {
                        *bytes = renamed;
                    }
                }
                _ => {}
            }
        }
        true
    }

    /// Remembers which topic has which id.
    fn learn(&self, body: &Struct) {
        let id = body.meant(Meaning::TopicId).and_then(Value::as_id);
        if let (Some(id), Some(Value::Text(name))) = (id, body.meant(Meaning::Topic)) {
            self.cluster.learn(id, name);
        }
    }

    fn reveal_own(&self, body: &mut Struct) -> bool {
        let kind = body.int("ResourceType");
        let mut owner = (KafkaResource::Cluster, Text::default());
        for (field, value) in body.iter_mut() {
            if let Some(resource) = self.naming.resource(field, kind) {
                if !self.reveal_name(resource, value) {
                    return false;
                }
                if let Value::Text(name) = value {
                    owner = (resource, name.clone());
                }
            }
        }
        for (field, value) in body.iter_mut() {
            match (field.meaning, &mut *value) {
                (Some(Meaning::Operations), Value::Int(allowed)) => {
                    *allowed = self.intersect(*allowed, owner.0, &owner.1);
                }
                (Some(Meaning::Message), Value::Text(message)) if self.names.decide() => {
                    let rewritten = error_text::rewrite(message, self.names, &owner.1);
                    *message = Text::from_string(rewritten);
                }
                // It is about the names of the broker.
                _ if field.name == "SubscribedTopicRegex" && self.names.rename() => {
                    *value = Value::Null;
                }
                _ => {}
            }
        }
        true
    }

    fn reveal_name(&self, resource: KafkaResource, value: &mut Value) -> bool {
        let Value::Text(name) = value else {
            return true;
        };
        let operation = self.rule.sees(resource);
        let Some(revealed) = self.names.outward(resource, name, operation) else {
            return false;
        };
        if let Cow::Owned(revealed) = revealed {
            *name = Text::from_string(revealed);
        }
        true
    }

    fn reveal_membership(&self, field: &Field, bytes: &bytes::Bytes) -> Option<bytes::Bytes> {
        let operation = self.rule.sees(KafkaResource::Topic);
        let rename = |name: &Text| {
            let revealed = self.names.outward(KafkaResource::Topic, name, operation)?;
            Some(text(name, revealed))
        };
        membership::rename(field.meaning?, bytes, &rename)
    }

    /// What the client may do of what the broker allows the gateway. Without a question there is no answer to cut down.
    fn intersect(&self, allowed: i64, resource: KafkaResource, name: &str) -> i64 {
        if allowed == i64::from(i32::MIN) || !self.names.decide() {
            return allowed;
        }
        let may = |operation| self.names.inward(resource, name, Some(operation)).is_some();
        let bits = OPERATIONS.iter().filter(|(_, operation)| may(*operation));
        allowed & bits.fold(0, |bits, (bit, _)| bits | 1 << bit)
    }
}
