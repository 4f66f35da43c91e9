//! Keeps the requests of a route protected while it has lost a listener.

use tidegate_model::gateway::{LISTENERS_MAX, Parent, host_intersection};

use super::{attachment::allows, summary::Attachment};
use crate::{
    objects::{Cluster, Key, ObjectKind, route::RouteSpec},
    translate::{context::Context, gateway::Listener, names},
};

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
pub(super) fn keep_lost(
    ctx: &Context<'_>,
    key: &Key,
    parents: &mut Vec<Parent>,
    stored: &[Parent],
) {
    for old in stored {
        let name = old.listener.trim_start_matches(PREFIX);
        let is_attached = parents
            .iter()
            .any(|it| it.gateway == old.gateway && it.listener == name);
        if !is_attached && parents.len() < LISTENERS_MAX && !is_evicted(ctx, key, old) {
            parents.push(Parent {
                listener: format!("{PREFIX}{name}"),
                ..old.clone()
            });
        }
    }
}

/// Whether the Gateway no longer allows the route where it was. This ignores `parentRefs`, which the route's owner controls.
pub(crate) fn is_evicted(ctx: &Context<'_>, key: &Key, old: &Parent) -> bool {
    let all = &ctx.gateways.parents;
    let Some((gateway, state)) = all.iter().find(|(it, _)| {
        it.kind == ObjectKind::Gateway && names::manifest(&ctx.settings.tag, it) == old.gateway
    }) else {
        return false;
    };
    let name = old.listener.trim_start_matches(PREFIX);
    for (owner, parent) in all.iter().filter(|(_, it)| it.gateway == *gateway) {
        let mut listeners = parent.listeners.iter();
        if let Some(same) = listeners.find(|it| names::listener(owner, &it.spec) == name) {
            return !allows(ctx, owner, same, key);
        }
    }
    // The listener is gone. The namespace may still use another for these hosts, or recreate its own ListenerSet.
    let has_host = |listener: &Listener| {
        listener.spec.hostname.as_deref().is_none_or(|host| {
            old.hosts.is_empty()
                || old
                    .hosts
                    .iter()
                    .any(|it| host_intersection(host, it).is_some())
        })
    };
    let may_move = state
        .listeners
        .iter()
        .any(|it| has_host(it) && allows(ctx, gateway, it, key));
    let set = Key::new(ObjectKind::ListenerSet, &key.namespace, "");
    let may_recreate = name.starts_with(&set.qualified_name())
        && ctx.cluster.gateways.get(gateway).is_some_and(|it| {
            ctx.cluster
                .allows(&it.spec.allowed_listeners.namespaces, gateway, &set)
        });
    !may_move && !may_recreate
}
