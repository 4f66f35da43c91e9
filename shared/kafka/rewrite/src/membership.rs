//! Rewrites the subscriptions and assignments that consumer group members exchange through the
//! broker.
//!
//! Brokers read subscriptions to retain the offsets of subscribed topics, and members of one group
//! may use different APIs. So these names are mapped like all others. An assignor's `UserData` is
//! left unchanged.

use bytes::{Bytes, BytesMut};
use tidegate_kafka_codec::{
    FieldRole, Struct, Text, Value,
    schema::{Embedded, embedded},
};

/// Returns the bytes with mapped topic names; `None` if they are unchanged or not a subscription or
/// assignment. Topics for which `rename` returns `None` are removed.
pub(crate) fn rename(
    role: FieldRole,
    bytes: &Bytes,
    rename: &dyn Fn(&Text) -> Option<Text>,
) -> Option<Bytes> {
    let kind = match role {
        FieldRole::Subscription => Embedded::Subscription,
        FieldRole::Assignment => Embedded::Assignment,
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
    // Keeps the fields of newer versions.
    renamed.extend_from_slice(bytes.get(end..).unwrap_or_default());
    Some(renamed.freeze())
}

fn rename_one(topic: &mut Value, rename: &dyn Fn(&Text) -> Option<Text>) -> bool {
    let name = match topic {
        Value::Struct(assigned) => Struct::by_role_mut(assigned, FieldRole::Topic),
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
