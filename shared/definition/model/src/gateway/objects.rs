//! What edges run: published routes, and the API of the rules that name none.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{Route, Rule, SequenceNumbers};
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
    /// Tells which of two matches is later.
    pub sequence: SequenceNumbers,
}

impl RouteObject {
    /// Returns the ID of the API that one of its rules is bound to.
    #[must_use]
    pub fn api_of(&self, rule: &Rule) -> Option<&ApiId> {
        self.apis.get(rule.api.as_ref()?)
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
    }
}
