//! Counts records by topic, if the edge is configured to. Records that a policy has removed do not count.

use bytes::Bytes;
use tidegate_kafka_codec::{Frame, Meaning, RequestHead, Struct, Text, Value, response_body};
use tidegate_kafka_rewrite::Asked;

use super::run::Pump;
use crate::usage::{self, Produced, Receiver, Used};

impl Pump<'_> {
    /// Notes the records of a produce request, which count when the broker has accepted them. With `acks=0` there is no response,
    /// so they count now, under `(others)` unless the topic is known to exist.
    pub(super) fn note_produced(&self, request: &Frame, asked: &Asked) -> Option<Box<Produced>> {
        self.counted.as_ref()?;
        let request = request.content();
        // A malformed request ends the connection elsewhere.
        let body = RequestHead::read(&request).ok()?.read_body(&request).ok()?;
        if asked.is_answered {
            return Some(Box::new(Produced::new(&body)));
        }
        for (topic, used) in usage::records(&body) {
            let name = self.known_as(topic);
            let name = name.filter(|name| self.cells.usage.has(name));
            self.count(name.as_deref(), Receiver::Cluster, used);
        }
        None
    }

    /// Counts the records that the broker has accepted, according to its response.
    pub(super) fn count_produced(&self, produced: &Produced, asked: &Asked, answer: &Bytes) {
        let Ok(body) = response_body(answer, asked.key, asked.version) else {
            return;
        };
        for (topic, used) in produced.accepted(&body) {
            let name = self.known_as(topic);
            self.count(name.as_deref(), Receiver::Cluster, used);
        }
    }

    /// Counts the records of a fetch response.
    pub(super) fn count_consumed(&self, asked: &Asked, answer: &Frame) {
        if self.counted.is_none() {
            return;
        }
        let Ok(body) = response_body(&answer.content(), asked.key, asked.version) else {
            return;
        };
        for (topic, used) in usage::records(&body) {
            let name = match topic.meant(Meaning::Topic) {
                // The response already has the client's names.
                Some(Value::Text(name)) => Some(name.clone()),
                _ => self.known_as(topic),
            };
            self.count(name.as_deref(), Receiver::Client, used);
        }
    }

    fn count(&self, topic: Option<&str>, to: Receiver, used: Used) {
        if let Some(application) = &self.counted {
            self.cells.usage.add(application, topic, to, used);
        }
    }

    /// The client's name of a topic of the broker; `None` for an unknown topic id.
    fn known_as(&self, topic: &Struct) -> Option<Text> {
        let rewriter = self.rewriter.borrow();
        match topic.meant(Meaning::Topic) {
            Some(Value::Text(name)) => Some(rewriter.known_as(name.clone())),
            _ => rewriter.topic(topic.meant(Meaning::TopicId)?.as_id()?),
        }
    }
}
