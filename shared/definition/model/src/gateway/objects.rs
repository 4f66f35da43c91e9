//! What edges run: published routes, and the API of the rules that name none.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{Parent, Route, Rule, SequenceNumbers};
use crate::{ApiId, ApiObject};

/// Begins the ID of a gateway's [`keyless_api`].
pub const KEYLESS_API_PREFIX: &str = "gateway:";

/// A route in a view.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RouteObject {
    /// The stored route.
    pub route: Route,
    /// The ID for each `api` of its rules. A rule without an entry responds 500.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub apis: BTreeMap<String, ApiId>,
    /// Whether the route is deleted. Its rules then serve nothing, but still keep their requests from other namespaces.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub reserved: bool,
    /// A reservation leaves a request to an earlier rule for which it lacks a consent. These numbers tell which rule is earlier.
    pub sequence: SequenceNumbers,
    /// The ports that its listeners had when it was published. Empty unless a rule names an API.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<ListenerPorts>,
    /// Where its suspended rules still serve.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub partial: Vec<PartialSuspension>,
}

/// The ports on which the requests of a route stay protected if its listener moves.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListenerPorts {
    /// The name of the gateway.
    pub gateway: String,
    /// The name of the listener.
    pub listener: String,
    /// The port of the listener. A listener that does not exist has the ports that the route had in its place.
    pub ports: BTreeSet<u16>,
}

/// Suspended rules that keep running their APIs on the hosts for which they lack no consent.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PartialSuspension {
    /// The positions of the rules in their route.
    pub rules: Vec<usize>,
    /// The listeners and hosts that the rules still serve.
    pub parents: Vec<Parent>,
}

impl RouteObject {
    /// Returns the recorded ports of the listener of `parent`.
    pub fn ports_of(&self, parent: &Parent) -> impl Iterator<Item = u16> {
        let mut all = self.ports.iter();
        let found = all.find(|it| it.gateway == parent.gateway && it.listener == parent.listener);
        found.into_iter().flat_map(|it| &it.ports).copied()
    }

    /// Returns the listeners and hosts that the suspended rule at `position` still serves.
    #[must_use]
    pub fn still_served(&self, position: usize) -> &[Parent] {
        let found = self.partial.iter().find(|it| it.rules.contains(&position));
        found.map_or(&[], |it| &it.parents)
    }

    /// Returns the ID of the API that one of its rules is bound to.
    #[must_use]
    pub fn api_of(&self, rule: &Rule) -> Option<&ApiId> {
        self.apis
            .get(rule.api.as_ref().filter(|_| !rule.suspended)?)
    }
}

/// Returns the ID of a gateway's [`keyless_api`].
#[must_use]
pub fn keyless_api_id(gateway: &str) -> ApiId {
    ApiId::unchecked(format!("{KEYLESS_API_PREFIX}{gateway}"))
}

/// Returns the API under which the rules of a gateway run if they name none. It exists only on edges.
#[must_use]
pub fn keyless_api(environment: &str, gateway: &str, tag: &str) -> ApiObject {
    let id = keyless_api_id(gateway);
    let definition = json!({
        "id": id,
        "name": id,
        "apiVersion": "1",
        "type": "proxy",
        "tags": [tag],
        "listeners": [{"type": "route", "allow": [{"cluster": tag, "namespaces": ["*"]}]}],
        "plans": [{"id": id, "name": "Keyless", "status": "published", "security": {"type": "key-less"}}],
        "analytics": {"enabled": true},
    });
    ApiObject {
        id,
        environment: environment.to_owned(),
        definition: definition.into(),
        started: true,
        deployment_number: 1,
        deployed_ms: 0,
        groups: BTreeMap::new(),
        owner_group: None,
        messaging: None,
        enforces_tenants: false,
    }
}
