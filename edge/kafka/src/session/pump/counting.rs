//! Per-topic record counting, if enabled. Records that a policy has removed are not counted.

use bytes::Bytes;
use tidegate_kafka_codec::{FieldRole, Frame, RequestHead, Struct, Text, Value, response_body};
use tidegate_kafka_rewrite::PendingRequest;

use super::run::Pump;
use crate::usage::{self, Produced, Receiver, TopicUsage};

impl Pump<'_> {
    /// Notes the records of a produce request, which count when the broker has accepted them. With `acks=0` there is no response,
    /// so they count now, under `(others)` unless the topic is known to exist.
    pub(super) fn track_produced(
        &self,
        request: &Frame,
        pending: &PendingRequest,
    ) -> Option<Box<Produced>> {
        self.usage_application.as_ref()?;
        let request = request.content();
        // A malformed request closes the connection elsewhere.
        let body = RequestHead::read(&request).ok()?.read_body(&request).ok()?;
        if pending.expects_response {
            return Some(Box::new(Produced::new(&body)));
        }
        for (topic, amount) in usage::records(&body) {
            let name = self.client_topic_name(topic);
            let name = name.filter(|name| self.cells.usage.has(name));
            self.count(name.as_deref(), Receiver::Cluster, amount);
        }
        None
    }

    /// Counts the records that the broker has accepted, according to its response.
    pub(super) fn count_produced(
        &self,
        produced: &Produced,
        pending: &PendingRequest,
        response: &Bytes,
    ) {
        let Ok(body) = response_body(response, pending.key, pending.version) else {
            return;
        };
        for (topic, amount) in produced.accepted(&body) {
            let name = self.client_topic_name(topic);
            self.count(name.as_deref(), Receiver::Cluster, amount);
        }
    }

    /// Counts the records of a fetch response.
    pub(super) fn count_consumed(&self, pending: &PendingRequest, response: &Frame) {
        if self.usage_application.is_none() {
            return;
        }
        let Ok(body) = response_body(&response.content(), pending.key, pending.version) else {
            return;
        };
        for (topic, amount) in usage::records(&body) {
            let name = match topic.by_role(FieldRole::Topic) {
                // The response already has the client's names.
                Some(Value::Text(name)) => Some(name.clone()),
                _ => self.client_topic_name(topic),
            };
            self.count(name.as_deref(), Receiver::Client, amount);
        }
    }

    fn count(&self, topic: Option<&str>, to: Receiver, amount: TopicUsage) {
        if let Some(application) = &self.usage_application {
            self.cells.usage.add(application, topic, to, amount);
        }
        match (&self.meter, to) {
            (Some(meter), Receiver::Cluster) => meter.add_published(amount.records),
            (Some(meter), Receiver::Client) => meter.add_delivered(amount.records),
            (None, _) => {}
        }
    }

    /// The client's name of a topic of the broker; `None` for an unknown topic ID.
    fn client_topic_name(&self, topic: &Struct) -> Option<Text> {
        let rewriter = self.rewriter.borrow();
        match topic.by_role(FieldRole::Topic) {
            Some(Value::Text(name)) => Some(rewriter.client_topic_name(name.clone())),
            _ => rewriter.topic(topic.by_role(FieldRole::TopicId)?.as_id()?),
        }
    }
}
