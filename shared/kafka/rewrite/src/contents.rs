//! The records in requests to produce and in responses to fetch: each partition's are shown to the steps, under the name
//! that the client has for the topic.

use tidegate_kafka_codec::{
    ApiKey, Direction, Meaning, Struct, Text, Value, layout, typed::ResponseError,
};
use tidegate_policy::KafkaResource;

use crate::{
    Cluster,
    inward::{text, without_arrays},
    names::Names,
    records::{Records, Room},
    refusals::{Answers, Refusals},
};

/// What is needed to show records to the steps.
#[derive(Debug)]
pub(crate) struct Contents<'a> {
    pub(crate) names: &'a Names,
    pub(crate) cluster: &'a dyn Cluster,
    pub(crate) records: &'a Records,
    /// What the records of this one message may take.
    pub(crate) room: Room,
}

impl Contents<'_> {
    /// Takes out of a request to produce what the steps refuse. The request has the names of the broker. Says whether it is
    /// another one now.
    pub(crate) fn produce(
        &mut self,
        request: &mut Struct,
        version: i16,
        refusals: &mut Refusals,
    ) -> bool {
        let acks = request.int("Acks").and_then(|acks| acks.try_into().ok());
        let layout = layout(Direction::Response, ApiKey::PRODUCE, version);
        let topics = request.get_mut("TopicData").and_then(Value::as_list_mut);
        let (Some(answers), Some(topics)) = (layout.and_then(Answers::of), topics) else {
            return false;
        };
        let mut is_changed = false;
        topics.retain_mut(|element| {
            let Some(topic) = element.as_struct_mut() else {
                return true;
            };
            let Some(name) = self.name(topic) else {
                // It was known a moment ago. Nobody can say what applies to it: the client looks it up, and so do we.
                refusals.refuse(element, answers, ResponseError::UnknownTopicId);
                is_changed = true;
                return false;
            };
            let mut asked = without_arrays(topic);
            let (partitions, inner) = (topic.get_mut("PartitionData"), answers.inner());
            let (Some(Value::List(partitions)), Some(inner)) = (partitions, inner) else {
                return true;
            };
            let mut refused = Refusals::default();
            partitions.retain_mut(|element| {
                let Some(partition) = element.as_struct_mut() else {
                    return true;
                };
                let acks = acks.unwrap_or_default();
                let produced = self.records.produce(&name, acks, partition, &mut self.room);
                match produced {
                    Ok(changed) => {
                        is_changed |= changed;
                        true
                    }
                    Err(reason) => {
                        refused.refuse_records(element, inner, &reason);
                        false
                    }
                }
            });
            if refused.is_empty() {
                return true;
            }
            is_changed = true;
            if let Some(known_as @ Value::Text(_)) = asked.meant_mut(Meaning::Topic) {
                *known_as = Value::Text(name);
            }
            refusals.refuse_parts(asked, answers, refused);
            !partitions.is_empty()
        });
        is_changed
    }

    /// Leaves in a response to fetch what the steps let through. The response has the names of the broker.
    pub(crate) fn fetch(&mut self, response: &mut Struct) {
        let topics = response.get_mut("Responses").and_then(Value::as_list_mut);
        let topics = topics.into_iter().flatten();
        for topic in topics.filter_map(Value::as_struct_mut) {
            let name = self.name(topic);
            let partitions = topic.get_mut("Partitions").and_then(Value::as_list_mut);
            let partitions = partitions.into_iter().flatten();
            for partition in partitions.filter_map(Value::as_struct_mut) {
                if let Some(name) = &name {
                    self.records.fetch(name, partition, &mut self.room);
                } else {
                    // Nobody can say what applies to it. The client looks the topic up, and so do we.
                    let code = ResponseError::UnknownTopicId.code();
                    partition.set("ErrorCode", Value::Int(code.into()));
                    partition.set("Records", Value::Bytes(bytes::Bytes::new()));
                }
            }
        }
    }

    /// What the client calls a topic.
    fn name(&self, topic: &Struct) -> Option<Text> {
        let name = match topic.meant(Meaning::Topic) {
            Some(Value::Text(name)) => name.clone(),
            _ => self
                .cluster
                .topic(topic.meant(Meaning::TopicId)?.as_id()?)?,
        };
        let known_as = self.names.outward(KafkaResource::Topic, &name, None)?;
        Some(text(&name, known_as))
    }
}
