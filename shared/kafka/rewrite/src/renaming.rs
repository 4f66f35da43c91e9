//! How a connection renames topics, and the stamp that records it for a group member.

use std::{borrow::Cow, collections::BTreeSet, fmt, sync::Arc};

use tidegate_policy::{KafkaNames, KafkaOperation, KafkaResource};

use crate::names::Names;

/// Precedes the two digests of a stamp, which have eight hexadecimal digits each.
const MARKER: &str = "_tg";

/// The names of one connection, for requests that the gateway makes about its client.
#[derive(Debug)]
pub struct Renaming {
    names: Names,
    rules: u32,
}

/// A suffix of a member's client ID that says what its topic names meant when it joined. Brokers store it, so its format
/// and its digests must be the same in all releases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// See [`Renaming::rules`].
    pub rules: u32,
    /// A digest of the subscribed topics, with their names on both sides.
    pub topics: u32,
}

impl Renaming {
    /// Takes the steps of [`ClientPolicy::names`](crate::ClientPolicy::names).
    #[must_use]
    pub fn new(steps: Vec<Arc<dyn KafkaNames>>) -> Self {
        let rules = steps.iter().map(|step| step.topic_rules());
        Self {
            rules: digest(rules.filter(|rules| !rules.is_empty())),
            names: Names::new(steps),
        }
    }

    /// Whether any name can differ between client and broker.
    #[must_use]
    pub fn renames(&self) -> bool {
        self.names.renames()
    }

    /// Returns a digest of the rules for all topics.
    #[must_use]
    pub fn rules(&self) -> u32 {
        self.rules
    }

    /// Returns the broker's name of a group; `None` if the client may not join it.
    #[must_use]
    pub fn broker_group<'a>(&self, name: &'a str) -> Option<Cow<'a, str>> {
        self.names
            .to_broker(KafkaResource::Group, name, Some(KafkaOperation::Read))
    }

    /// Returns the broker's name of a topic; `None` if the client cannot reach it.
    #[must_use]
    pub fn broker_topic<'a>(&self, name: &'a str) -> Option<Cow<'a, str>> {
        self.names.to_broker(KafkaResource::Topic, name, None)
    }

    /// Returns the client's name of a topic; `None` if it has none.
    #[must_use]
    pub fn client_topic<'a>(&self, name: &'a str) -> Option<Cow<'a, str>> {
        self.names.to_client(KafkaResource::Topic, name, None)
    }

    /// Returns the stamp of a member that subscribes to these topics of the broker.
    #[must_use]
    pub fn stamp(&self, topics: &BTreeSet<String>) -> Stamp {
        let names = topics.iter().flat_map(|topic| {
            [
                Cow::Borrowed(topic.as_str()),
                self.client_topic(topic).unwrap_or_default(),
            ]
        });
        Stamp {
            rules: self.rules,
            topics: digest(names),
        }
    }
}

impl Stamp {
    /// Finds the last stamp in a client ID or a member ID, and returns it with the text before it.
    #[must_use]
    pub fn find(id: &str) -> Option<(&str, Self)> {
        let (before, digits) = id.rsplit_once(MARKER)?;
        let number = |at: usize| u32::from_str_radix(digits.get(at..at + 8)?, 16).ok();
        Some((
            before,
            Self {
                rules: number(0)?,
                topics: number(8)?,
            },
        ))
    }
}

impl fmt::Display for Stamp {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{MARKER}{:08x}{:08x}", self.rules, self.topics)
    }
}

/// FNV-1a of texts, each followed by a byte that UTF-8 does not use.
fn digest(texts: impl Iterator<Item = impl AsRef<str>>) -> u32 {
    texts.fold(0x811c_9dc5, |hash: u32, text| {
        let bytes = text.as_ref().bytes().chain([0xff]);
        bytes.fold(hash, |hash, byte| {
            (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
        })
    })
}
