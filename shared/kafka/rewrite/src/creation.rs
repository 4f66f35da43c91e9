//! Asking for a topic may create it, with the rights of the gateway.
//!
//! A request for metadata creates all missing topics in it or none. So brokers may create only if the client may create every
//! topic it asks for, or those that it may not are known to exist. Clients ask again for what is missing, and by then it is
//! known.

use std::{collections::HashSet, mem};

use bytes::Bytes;
use tidegate_kafka_codec::{
    ApiKey, Direction, Meaning, ReadError, RequestHead, Struct, Value, layout, request,
    typed::ResponseError,
};
use tidegate_policy::{KafkaOperation, KafkaResource};

use crate::{Cluster, names::Names};

/// The first version of requests for metadata that says whether missing topics are to be created. Those before create them.
const SAYS_SO: i16 = 4;

/// A request for metadata that does not say whether missing topics are to be created, as one that does. `None` for all others.
pub(crate) fn spell_out(
    head: &RequestHead,
    frame: &Bytes,
) -> Result<Option<(RequestHead, Bytes)>, ReadError> {
    if head.key != ApiKey::METADATA || head.version >= SAYS_SO {
        return Ok(None);
    }
    let layout = layout(Direction::Request, head.key, SAYS_SO).ok_or(ReadError::Unknown)?;
    let mut body = head.read_body(frame)?.in_version(layout);
    if head.version == 0 && body.structs("Topics").next().is_none() {
        // What is an empty list there is null since then: all topics.
        body.set("Topics", Value::Null);
    }
    let head = RequestHead {
        version: SAYS_SO,
        ..head.clone()
    };
    let frame = request(&head, &body).content();
    Ok(Some((RequestHead::read(&frame)?, frame)))
}

/// What one client may create by asking for it.
#[derive(Debug, Default)]
pub(crate) struct Creation {
    /// Topics that the client may not create and need not, by the broker's names. Known for one request only: they may be
    /// deleted.
    existing: HashSet<Box<str>>,
}

impl Creation {
    /// Lets a request for metadata, which has the names of the broker, create only what the client may. Says whether it had to
    /// be changed.
    pub(crate) fn restrict(&mut self, request: &mut Struct, names: &Names) -> bool {
        let existing = mem::take(&mut self.existing);
        let is_harmless = |topic: &Struct| match topic.meant(Meaning::Topic) {
            Some(Value::Text(name)) => may_create(name, names) || existing.contains(&**name),
            // Nothing is created by its id.
            _ => true,
        };
        let creates = request.get("AllowAutoTopicCreation") == Some(&Value::Bool(true));
        if !creates || request.structs("Topics").all(is_harmless) {
            return false;
        }
        request.set("AllowAutoTopicCreation", Value::Bool(false));
        true
    }

    /// Learns from the response to a restricted request, which has the names of the broker, what exists: if a topic is missing
    /// that the client may create, it asks again at once. A client that asked for a topic to be created, and may not do that, is
    /// told so.
    pub(crate) fn learn(&mut self, response: &mut Struct, names: &Names, cluster: &dyn Cluster) {
        let missing = ResponseError::UnknownTopicOrPartition.code();
        let mut existing = HashSet::new();
        let mut asks_again = false;
        let topics = response.get_mut("Topics").and_then(Value::as_list_mut);
        let topics = topics.into_iter().flatten();
        for topic in topics.filter_map(Value::as_struct_mut) {
            let Some(name) = topic.meant(Meaning::Topic).and_then(Value::as_text) else {
                continue;
            };
            let is_missing = topic.int("ErrorCode") == Some(missing.into());
            match (is_missing, may_create(name, names)) {
                (true, true) => asks_again = true,
                (false, true) => {}
                (false, false) => {
                    existing.insert(name.into());
                }
                // Where nobody creates topics by asking for them, clients wait until there is one.
                (true, false) if cluster.creates_topics() => {
                    let denied = ResponseError::TopicAuthorizationFailed.code();
                    topic.set("ErrorCode", Value::Int(denied.into()));
                }
                (true, false) => {}
            }
        }
        if asks_again {
            self.existing = existing;
        }
    }
}

fn may_create(name: &str, names: &Names) -> bool {
    let operation = Some(KafkaOperation::Create);
    names
        .outward(KafkaResource::Topic, name, operation)
        .is_some()
}

/// Whoever creates a topic is told how it is configured only with the right to know that. The response has the names of the
/// broker.
pub(crate) fn hide_configs(response: &mut Struct, names: &Names) {
    let topics = response.get_mut("Topics").and_then(Value::as_list_mut);
    let topics = topics.into_iter().flatten();
    for topic in topics.filter_map(Value::as_struct_mut) {
        let name = topic.text("Name").unwrap_or_default();
        let operation = Some(KafkaOperation::DescribeConfigs);
        let may_know = names.outward(KafkaResource::Topic, name, operation);
        if may_know.is_some() || topic.int("ErrorCode") != Some(0) {
            continue;
        }
        let denied = ResponseError::TopicAuthorizationFailed.code();
        topic.set("TopicConfigErrorCode", Value::Int(denied.into()));
        topic.set("NumPartitions", Value::Int(-1));
        topic.set("ReplicationFactor", Value::Int(-1));
        topic.set("Configs", Value::Null);
    }
}
