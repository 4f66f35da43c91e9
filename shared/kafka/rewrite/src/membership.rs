//! What members of a consumer group tell each other through the broker: topics they subscribe to, partitions they get.
//!
//! Brokers read some of it themselves, to keep the offsets of topics that are subscribed to, and members of the same group may
//! come through different APIs. So the names in there are translated like all others. What an assignor adds for itself
//! (`UserData`) stays as it is.

use bytes::{Bytes, BytesMut};
use tidegate_kafka_codec::{
    Meaning, Struct, Text, Value,
    schema::{Embedded, embedded},
};

/// Bytes with other names in them; `None` if they stay as they are, such as those that are no subscription or assignment.
/// Topics for which `rename` gives nothing are left out.
pub(crate) fn rename(
    meaning: Meaning,
    bytes: &Bytes,
    rename: &dyn Fn(&Text) -> Option<Text>,
) -> Option<Bytes> {
    let kind = match meaning {
        Meaning::Subscription => Embedded::Subscription,
        Meaning::Assignment => Embedded::Assignment,
        _ => return None,
    };
    let version = bytes.first_chunk::<2>()?;
    let layout = embedded(kind, i16::from_be_bytes(*version))?;
    let (mut body, end) = layout.read_prefix(bytes, version.len()).ok()?;
    let before = body.clone();
    for (_, value) in body.iter_mut() {
        if let Value::List(topics) = value {
            topics.retain_mut(|topic| rename_one(topic, rename));
        }
    }
    if body == before {
        return None;
    }
    let mut renamed = BytesMut::from(version.as_slice());
    renamed.extend_from_slice(&body.to_bytes());
    // What a newer version adds.
    renamed.extend_from_slice(bytes.get(end..).unwrap_or_default());
    Some(renamed.freeze())
}

fn rename_one(topic: &mut Value, rename: &dyn Fn(&Text) -> Option<Text>) -> bool {
    let name = match topic {
        Value::Struct(assigned) => Struct::meant_mut(assigned, Meaning::Topic),
        name => Some(name),
    };
    let Some(Value::Text(name)) = name else {
        return true;
    };
    let renamed = rename(name);
    let is_known = renamed.is_some();
    if let Some(renamed) = renamed {
        *name = renamed;
    }
    is_known
}
