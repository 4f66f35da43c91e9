//! Names of topics on both sides.
//!
//! A name is only good if it leads there and back again. All rules follow from that: two names never mean one topic, and a
//! topic that has another name for clients cannot be reached by its own.

use std::borrow::Cow;

use tidegate_policy::{KafkaNames, KafkaResource};

use crate::kafka::support::{NamePattern, TOPIC_FORM, is_topic};

/// The names of a topic, or of all topics whose names begin alike.
#[derive(Debug)]
pub(super) struct Mapping {
    pub(super) client: NamePattern,
    pub(super) broker: NamePattern,
}

/// The names of all topics.
#[derive(Debug)]
pub(super) struct Topics {
    mappings: Box<[Mapping]>,
    only_mapped: bool,
}

/// A mapping that cannot be followed.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Fault {
    pub(super) index: usize,
    pub(super) member: &'static str,
    pub(super) found: String,
    pub(super) expected: &'static str,
}

impl Topics {
    /// # Errors
    /// A name is none for a topic, or one of several mappings for the same name could never be used.
    pub(super) fn new(mappings: Vec<Mapping>, only_mapped: bool) -> Result<Self, Fault> {
        let topics = Self {
            mappings: mappings.into(),
            only_mapped,
        };
        for (index, mapping) in topics.mappings.iter().enumerate() {
            let (client, broker) = (&mapping.client, &mapping.broker);
            let fault = |member, pattern: &NamePattern, expected| Fault {
                index,
                member,
                found: format!("{:?}", pattern.text),
                expected,
            };
            for (member, pattern) in [("client", client), ("broker", broker)] {
                let is_everything = pattern.is_prefix && pattern.text.is_empty();
                if !is_topic(&pattern.text) && !is_everything {
                    return Err(fault(member, pattern, TOPIC_FORM));
                }
            }
            if client.is_prefix != broker.is_prefix {
                let expected = "a * at the end of both names or of none";
                return Err(fault("broker", broker, expected));
            }
            let expected = "a name that no mapping before it has";
            if topics.to_broker(&client.text).as_deref() != Some(&*broker.text) {
                return Err(fault("client", client, expected));
            }
            if topics.to_client(&broker.text).as_deref() != Some(&*client.text) {
                return Err(fault("broker", broker, expected));
            }
        }
        Ok(topics)
    }

    fn to_broker<'n>(&self, name: &'n str) -> Option<Cow<'n, str>> {
        self.translated(name, |mapping| (&mapping.client, &mapping.broker))
    }

    fn to_client<'n>(&self, name: &'n str) -> Option<Cow<'n, str>> {
        self.translated(name, |mapping| (&mapping.broker, &mapping.client))
    }

    fn translated<'n>(
        &self,
        name: &'n str,
        sides: impl Fn(&Mapping) -> (&NamePattern, &NamePattern),
    ) -> Option<Cow<'n, str>> {
        let mut fitting = self.mappings.iter().filter_map(|mapping| {
            let (from, to) = sides(mapping);
            Some(Cow::Owned(format!("{}{}", to.text, from.rest(name)?)))
        });
        let unmapped = (!self.only_mapped).then_some(Cow::Borrowed(name));
        fitting.next().or(unmapped)
    }
}

impl KafkaNames for Topics {
    fn inward<'a>(&self, resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        if resource != KafkaResource::Topic {
            return Some(Cow::Borrowed(name));
        }
        let inward = self.to_broker(name)?;
        (self.to_client(&inward)? == name).then_some(inward)
    }

    fn outward<'a>(&self, resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        if resource != KafkaResource::Topic {
            return Some(Cow::Borrowed(name));
        }
        let outward = self.to_client(name)?;
        (self.to_broker(&outward)? == name).then_some(outward)
    }

    fn renames(&self) -> bool {
        true
    }
}
