//! Reads which member a request comes from, and which topics it names.

use std::collections::BTreeSet;

use bytes::Bytes;
use tidegate_kafka_codec::{
    ApiKey, RequestHead, Struct, TEXT_BYTES_MAX, Text, Value, request,
    schema::{Embedded, embedded},
};
use tidegate_kafka_rewrite::{Renaming, Stamp};

/// A request of a consumer, with the client's names.
#[derive(Debug)]
pub(crate) struct MemberRequest<'r> {
    pub(super) head: &'r RequestHead,
    frame: &'r Bytes,
    pub(crate) group: Text,
    pub(crate) member: Text,
    pub(super) stage: Stage,
}

/// The sender's relation to its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// It has no partitions yet.
    Joining,
    Joined,
    /// It commits without a generation.
    Outside,
}

/// Whether requests of this type keep up a membership or depend on one.
pub(crate) fn is_of_member(key: ApiKey) -> bool {
    matches!(key, ApiKey::JOIN_GROUP | ApiKey::OFFSET_FETCH) || generation_field(key).is_some()
}

fn generation_field(key: ApiKey) -> Option<&'static str> {
    match key {
        ApiKey::HEARTBEAT | ApiKey::SYNC_GROUP => Some("GenerationId"),
        ApiKey::OFFSET_COMMIT | ApiKey::TXN_OFFSET_COMMIT => Some("GenerationIdOrMemberEpoch"),
        ApiKey::CONSUMER_GROUP_HEARTBEAT | ApiKey::SHARE_GROUP_HEARTBEAT => Some("MemberEpoch"),
        _ => None,
    }
}

impl<'r> MemberRequest<'r> {
    /// Returns `None` for a request that needs no check, or is malformed.
    pub(crate) fn read(head: &'r RequestHead, frame: &'r Bytes) -> Option<Self> {
        let peek = |field: &str| head.peek(frame, field).ok().flatten();
        let (Value::Text(group), Value::Text(member)) = (peek("GroupId")?, peek("MemberId")?)
        else {
            return None;
        };
        let stage = match generation_field(head.key) {
            None if peek("ProtocolType")?.as_text() != Some("consumer") => return None,
            None if member.is_empty() => Stage::Joining,
            None => Stage::Joined,
            Some(field) => match (head.key, peek(field)?.as_int()?) {
                (_, 1..) if !member.is_empty() => Stage::Joined,
                (ApiKey::OFFSET_COMMIT, _) => Stage::Outside,
                (ApiKey::CONSUMER_GROUP_HEARTBEAT | ApiKey::SHARE_GROUP_HEARTBEAT, 0) => {
                    Stage::Joining
                }
                _ => return None,
            },
        };
        Some(Self {
            head,
            frame,
            group,
            member,
            stage,
        })
    }

    /// Whether it is a heartbeat of the protocols in which brokers assign partitions (KIP-848, KIP-932).
    pub(super) fn is_group_heartbeat(&self) -> bool {
        matches!(
            self.head.key,
            ApiKey::CONSUMER_GROUP_HEARTBEAT | ApiKey::SHARE_GROUP_HEARTBEAT
        )
    }

    /// Whether coordinators store its subscription and its client ID.
    pub(super) fn subscribes(&self) -> bool {
        self.is_group_heartbeat() || self.head.key == ApiKey::JOIN_GROUP
    }

    /// Whether it has the instance ID of a classic static member.
    pub(super) fn is_static(&self) -> bool {
        matches!(
            self.head.peek(self.frame, "GroupInstanceId"),
            Ok(Some(Value::Text(_)))
        )
    }

    /// Whether the member ID alone shows that the member joined under these rules. That of a classic dynamic member
    /// is the client ID with which it joined, a hyphen and a UUID.
    pub(super) fn has_id_of(&self, renaming: &Renaming) -> bool {
        if let Some((_, stamp)) = Stamp::find(&self.member) {
            return stamp.rules == renaming.rules() && !self.is_group_heartbeat();
        }
        let rest = self.member.strip_prefix(self.client_id());
        !renaming.renames()
            && !self.is_static()
            && rest.is_some_and(|rest| rest.starts_with('-') && rest.len() == 37)
    }

    fn client_id(&self) -> &str {
        self.head.client_id.as_deref().unwrap_or_default()
    }

    /// Returns the broker's names of the topics that it subscribes to or commits; `None` if it does not say.
    pub(super) fn topics(&self, renaming: &Renaming) -> Option<BTreeSet<String>> {
        let body = self.head.read_body(self.frame).ok()?;
        let names = match self.head.key {
            ApiKey::JOIN_GROUP => subscription(body.structs("Protocols").next()?, "Metadata")?,
            ApiKey::OFFSET_COMMIT | ApiKey::TXN_OFFSET_COMMIT => {
                let names = body
                    .structs("Topics")
                    .filter_map(|topic| topic.text("Name"));
                names.map(str::to_owned).collect()
            }
            _ => texts(&body, "SubscribedTopicNames")?,
        };
        let renamed = names.iter().filter_map(|name| renaming.broker_topic(name));
        Some(renamed.map(String::from).collect())
    }

    /// Returns the frame with the stamp at the end of its client ID.
    pub(crate) fn stamped(&self, stamp: Stamp) -> Option<Bytes> {
        let mut id = format!("{}{stamp}", self.client_id());
        if id.len() > TEXT_BYTES_MAX {
            id = stamp.to_string();
        }
        let head = RequestHead {
            client_id: Some(Text::from_string(id)),
            ..self.head.clone()
        };
        Some(request(&head, &self.head.read_body(self.frame).ok()?).content())
    }
}

/// Returns the topics of a classic member's encoded subscription.
pub(super) fn subscription(parent: &Struct, field: &str) -> Option<BTreeSet<String>> {
    let bytes = parent.get(field)?.as_bytes()?;
    let version = bytes.first_chunk::<2>()?;
    let layout = embedded(Embedded::Subscription, i16::from_be_bytes(*version))?;
    let (body, _) = layout.read_prefix(bytes, version.len()).ok()?;
    texts(&body, "Topics")
}

/// Returns the strings of an array; `None` if it is null or absent.
pub(super) fn texts(parent: &Struct, field: &str) -> Option<BTreeSet<String>> {
    let Value::List(items) = parent.get(field)? else {
        return None;
    };
    Some(
        items
            .iter()
            .filter_map(Value::as_text)
            .map(str::to_owned)
            .collect(),
    )
}
