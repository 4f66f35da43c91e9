//! Keeps the requests of a route protected while it has lost a listener.

use tidegate_model::gateway::{LISTENERS_MAX, Parent};

use super::summary::Attachment;
use crate::objects::{Cluster, Key, ObjectKind, route::RouteSpec};

/// No listener's name begins with it.
const PREFIX: &str = "detached:";

/// Whether a `parentRef` names an object that does not exist, or one of this controller that does not serve the route.
pub(super) fn lacks_parent(
    cluster: &Cluster,
    key: &Key,
    spec: &RouteSpec,
    attachments: &[Attachment],
) -> bool {
    let is_missing = |gateway: &Key| {
        gateway.kind == ObjectKind::Gateway && !cluster.gateways.contains_key(gateway)
    };
    let mut parents = spec.parent_refs.iter().filter_map(|it| it.parent(key));
    attachments.iter().any(|it| !it.is_served)
        || parents.any(|parent| match cluster.listener_sets.get(&parent) {
            Some(set) => {
                let gateway = set.spec.parent_ref.key(ObjectKind::Gateway, &parent);
                gateway.is_none_or(|it| is_missing(&it))
            }
            None => parent.kind == ObjectKind::ListenerSet || is_missing(&parent),
        })
}

/// Adds each `stored` parent that is lost, under the name of no listener. Edges then guard its hosts, but do not serve them.
pub(super) fn keep_lost(parents: &mut Vec<Parent>, stored: &[Parent]) {
    for old in stored {
        let name = old.listener.trim_start_matches(PREFIX);
        let is_attached = parents
            .iter()
            .any(|it| it.gateway == old.gateway && it.listener == name);
        if !is_attached && parents.len() < LISTENERS_MAX {
            parents.push(Parent {
                listener: format!("{PREFIX}{name}"),
                ..old.clone()
            });
        }
    }
}
