//! Follows the Gateways and Routes of views. It loads only those that change.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
};

use bytes::Bytes;
use tidegate_edge_core::data_plane::{EncodedRoute, RoutingConfig};
use tidegate_edge_transport::server::{DynamicPorts, PortSockets};
use tidegate_model::{
    data_migration::current_route,
    gateway::{GATEWAY_KIND, ROUTE_KIND, RouteObject, Rule},
};
use tidegate_sync::edge::{AlarmCode, ObjectRejection};
use tidegate_view::{TreeChange, VerifiedView, ViewTree, diff, object_hash};

use super::{
    gateway::{GatewayLoader, GatewayPorts},
    ports::Ports,
    rejection::{PORT_UNAVAILABLE, of_gateway},
};
use crate::{cache::Quarantine, certificates::Loader, node_state::NodeState};

const QUARANTINED: &str =
    "the edge crashed repeatedly soon after receiving this version; it tries it again later";
const WITHHELD: &str = "the edge serves nothing: it is excluded, has crashed repeatedly, or cannot run the organisation's flows";

/// The kind and the ID of an object.
type Key = (&'static str, Arc<str>);

/// The Gateways and Routes of the newest view. A rejected one has no previous version, which might protect less.
#[derive(Default)]
pub(crate) struct ViewRouting {
    tree: ViewTree,
    config: RoutingConfig,
    gateways: BTreeMap<Arc<str>, GatewayPorts>,
    rejected: BTreeMap<Key, Vec<ObjectRejection>>,
    ports: Ports,
}

impl ViewRouting {
    /// Returns what data planes compile.
    pub(crate) fn config(&self) -> &RoutingConfig {
        &self.config
    }

    /// Loads the objects that differ in `view` or were rejected, and binds their ports. Returns all rejections.
    pub(crate) fn stage(
        &mut self,
        view: &VerifiedView,
        quarantine: &Quarantine,
        loader: &Loader<'_>,
        listeners: &DynamicPorts,
    ) -> Vec<ObjectRejection> {
        let before = mem::replace(&mut self.tree, view.tree().clone());
        let mut keys: BTreeSet<_> = diff(&before, &self.tree)
            .into_iter()
            .filter_map(key_of)
            .collect();
        keys.extend(mem::take(&mut self.rejected).into_keys());
        let changes_ports = keys.iter().any(|(kind, _)| *kind == GATEWAY_KIND);
        for (kind, id) in keys {
            let leaf = view.tree().get(kind, &id);
            let is_quarantined = leaf.is_some_and(|leaf| {
                quarantine
                    .objects
                    .iter()
                    .any(|object| object.matches(&leaf))
            });
            let mut object = view.get(kind, &id).cloned();
            if kind == ROUTE_KIND
                && let Some(converted) = object.as_deref().and_then(current_route)
            {
                object = serde_json::to_vec(&converted).ok().map(Bytes::from);
            }
            if is_quarantined {
                self.rejected
                    .insert((kind, Arc::clone(&id)), vec![quarantined(kind, &id)]);
                object = object
                    .filter(|_| kind == ROUTE_KIND)
                    .and_then(|route| failing_route(&route));
            }
            if kind == GATEWAY_KIND {
                self.set_gateway(&id, object.as_deref(), loader);
            } else if let Some(json) = object {
                let hash = object_hash(&json);
                self.config.routes.insert(id, EncodedRoute { hash, json });
            } else {
                self.config.routes.remove(&id);
            }
        }
        if changes_ports || !self.ports.unbound.is_empty() {
            let wanted = self.gateways.values().flat_map(|gateway| &gateway.ports);
            self.ports.stage(wanted.collect(), listeners);
        }
        let rejected = self.rejected.values().flatten();
        rejected.chain(&self.ports.rejections).cloned().collect()
    }

    /// Stages a configuration without Gateways and Routes, and rejects the Gateways of `view`.
    pub(crate) fn withhold(&mut self, view: &VerifiedView) -> Vec<ObjectRejection> {
        *self = Self::default();
        self.ports.staged = Some(Vec::new());
        let gateways = view
            .tree()
            .leaves()
            .filter(|leaf| &*leaf.kind == GATEWAY_KIND);
        gateways
            .map(|leaf| {
                of_gateway(
                    &leaf.id,
                    PORT_UNAVAILABLE,
                    String::new(),
                    WITHHELD.to_owned(),
                )
            })
            .collect()
    }

    /// Accepts connections on the staged ports, and closes all others.
    pub(crate) fn activate(&mut self, listeners: &DynamicPorts, state: &NodeState) {
        if let Some(ports) = self.ports.staged.take() {
            listeners.activate(ports);
            let expiries = self.gateways.values().flat_map(|gateway| &gateway.expiries);
            state
                .gateway_certificates
                .store(Arc::new(expiries.cloned().collect()));
        }
    }

    /// Binds a port that was unavailable and has become free, if there is one.
    pub(crate) fn bind_freed(&self, listeners: &DynamicPorts) -> Option<Arc<PortSockets>> {
        self.ports
            .unbound
            .iter()
            .find_map(|port| listeners.bind(*port).ok())
    }

    fn set_gateway(&mut self, id: &Arc<str>, object: Option<&[u8]>, loader: &Loader<'_>) {
        let before = self.config.gateways.remove(id);
        let previous = self.gateways.remove(id).unwrap_or_default();
        let mut loading = GatewayLoader::new(id, loader, previous);
        if let Some(new) = object.and_then(|object| loading.load(object)) {
            let unchanged = before
                .filter(|old| old.spec == new.spec && old.backend_identity == new.backend_identity);
            let gateway = unchanged.unwrap_or_else(|| Arc::new(new));
            self.config.gateways.insert(Arc::clone(id), gateway);
            self.gateways.insert(Arc::clone(id), loading.loaded);
        }
        if !loading.rejections.is_empty() {
            self.rejected
                .insert((GATEWAY_KIND, Arc::clone(id)), loading.rejections);
        }
    }
}

fn quarantined(kind: &str, id: &str) -> ObjectRejection {
    let code = AlarmCode::CrashLoop.as_str();
    ObjectRejection {
        kind: kind.to_owned(),
        ..of_gateway(id, code, String::new(), QUARANTINED.to_owned())
    }
}

/// Reduces a Route with protected rules to matches that respond 500. Without it, a wider rule could serve their requests
/// without a plan. Returns `None` for any other Route.
fn failing_route(object: &[u8]) -> Option<Bytes> {
    let mut object: RouteObject = serde_json::from_slice(object).ok()?;
    object.route.apis().next()?;
    for rule in &mut object.route.rules {
        *rule = Rule {
            name: rule.name.take(),
            matches: mem::take(&mut rule.matches),
            api: rule.api.take(),
            invalid: Some(QUARANTINED.to_owned()),
            ..Rule::default()
        };
    }
    serde_json::to_vec(&object).ok().map(Bytes::from)
}

fn key_of(change: TreeChange) -> Option<Key> {
    let (kind, id) = match change {
        TreeChange::Put(leaf) => (leaf.kind, leaf.id),
        TreeChange::Remove { kind, id } => (kind, id),
    };
    let kind = [GATEWAY_KIND, ROUTE_KIND]
        .into_iter()
        .find(|known| **known == *kind)?;
    Some((kind, id.into()))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_quarantined_route_keeps_its_protected_requests() {
        let reduce =
            |rule: Value| failing_route(json!({"route": {"rules": [rule]}}).to_string().as_bytes());
        assert_eq!(reduce(json!({"backends": [{}]})), None);
        let matches = json!([{"path": {"exact": "/orders"}}]);
        let kept = reduce(json!({"api": "shop", "matches": matches, "backends": [{}]}));
        let kept: Value = serde_json::from_slice(&kept.unwrap()).unwrap();
        let expected = json!([{"api": "shop", "matches": matches, "invalid": QUARANTINED}]);
        assert_eq!(kept.pointer("/route/rules"), Some(&expected));
    }
}
