//! Rewrites broker addresses. Node IDs are kept; only hosts and ports change.

use tidegate_kafka_codec::{FieldRole, Layout, Struct, Text, Value, typed::ResponseError};

use crate::{Cluster, Stamp};

/// Replaces broker addresses with advertised ones, at any depth. Returns false if the structure
/// must be removed: a broker without an advertised address.
pub(crate) fn rewrite_addresses(body: &mut Struct, cluster: &dyn Cluster) -> bool {
    if is_endpoint(body.layout()) && !rewrite_endpoint(body, cluster) {
        return false;
    }
    for (field, value) in body.iter_mut() {
        if field.name == "ClientHost" {
            // A group member's host as brokers see it, which for proxied clients is the gateway's.
            *value = Value::Text(Text::default());
            continue;
        }
        if field.name == "ClientId"
            && let Some((own, _)) = value.as_text().and_then(Stamp::find)
        {
            *value = Value::from(own.to_owned());
        }
        let may_have = |layout: &Layout| layout.mentions(FieldRole::Host);
        if !field.shape.layout().is_some_and(may_have) {
            continue;
        }
        match value {
            Value::Struct(inner) => {
                rewrite_addresses(inner, cluster);
            }
            Value::List(elements) => elements.retain_mut(|element| {
                let inner = element.as_struct_mut();
                inner.is_none_or(|inner| rewrite_addresses(inner, cluster))
            }),
            _ => {}
        }
    }
    true
}

/// A host without a node is an application's own, such as that of a member of a streams group.
fn is_endpoint(layout: &Layout) -> bool {
    let has = |role| layout.position_by_role(role).is_some();
    has(FieldRole::Node) && has(FieldRole::Host) && has(FieldRole::Port)
}

fn rewrite_endpoint(endpoint: &mut Struct, cluster: &dyn Cluster) -> bool {
    let number = |role| endpoint.by_role(role).and_then(Value::as_int);
    let node = number(FieldRole::Node).and_then(|node| i32::try_from(node).ok());
    let port = number(FieldRole::Port).and_then(|port| u16::try_from(port).ok());
    let host = endpoint.by_role(FieldRole::Host).and_then(Value::as_text);
    let (Some(node), Some(host)) = (node, host) else {
        return false;
    };
    if node < 0 {
        // No broker: clients expect an empty host and port -1.
        set(endpoint, Text::default(), -1);
        return true;
    }
    if let Some(port) = port
        && !host.is_empty()
    {
        cluster.learn_broker(node, host, port);
    }
    if let Some((host, port)) = cluster.address(node) {
        set(endpoint, host, port.into());
        return true;
    }
    set(endpoint, Text::default(), -1);
    let Some(error) = endpoint.by_role_mut(FieldRole::Error) else {
        return false;
    };
    *error = Value::Int(ResponseError::CoordinatorNotAvailable.code().into());
    if let Some(node) = endpoint.by_role_mut(FieldRole::Node) {
        *node = Value::Int(-1);
    }
    true
}

fn set(endpoint: &mut Struct, host: Text, port: i64) {
    for (role, value) in [
        (FieldRole::Host, Value::Text(host)),
        (FieldRole::Port, Value::Int(port)),
    ] {
        if let Some(slot) = endpoint.by_role_mut(role) {
            *slot = value;
        }
    }
}
