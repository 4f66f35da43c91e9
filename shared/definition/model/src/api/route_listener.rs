//! The listener by which an API consents to the routes that name it.

use serde_json::Value;

use super::fields::{api, listener, route_consent};
use crate::{
    limits,
    read::{JsonCursor, ViolationCollector},
};

/// Lets routes run an API's plans and flows. It claims no host or path.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RouteListener {
    /// Whose routes can name the API; empty for none.
    pub allow: Vec<RouteConsent>,
}

/// The consent to some namespaces of one cluster, all in lower case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RouteConsent {
    /// The cluster's sharding tag.
    pub cluster: String,
    /// Names, or `*` for all.
    pub namespaces: Vec<String>,
}

impl RouteListener {
    /// Returns whether a route with this tag and namespace can name the API.
    #[must_use]
    pub fn allows(&self, tag: &str, namespace: &str) -> bool {
        let consents = self.allow.iter().filter(|one| one.cluster == tag);
        consents
            .flat_map(|one| &one.namespaces)
            .any(|one| one == "*" || one == namespace)
    }

    /// Reads only this listener of a canonical or deployed definition. An invalid part allows nothing.
    #[must_use]
    pub fn of_definition(definition: &Value) -> Option<Self> {
        let ignored = ViolationCollector::default();
        let listeners =
            JsonCursor::root(definition, &ignored).list(&api::listeners, limits::LISTENERS);
        let kind = Some(super::ListenerKind::Route);
        listeners
            .iter()
            .find(|at| kind == at.optional_label(&listener::r#type))
            .map(Self::read)
    }

    pub(super) fn read(at: &JsonCursor<'_>) -> Self {
        let allow = at.list(&listener::allow, limits::TAGS);
        Self {
            allow: allow.iter().filter_map(RouteConsent::read).collect(),
        }
    }
}

impl RouteConsent {
    fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let namespaces = at.texts(
            &route_consent::namespaces,
            limits::LISTENER_ITEMS,
            limits::NAME,
        );
        Some(Self {
            cluster: at
                .required_text(&route_consent::cluster, limits::NAME)
                .to_ascii_lowercase(),
            namespaces: namespaces
                .iter()
                .map(|name| name.to_ascii_lowercase())
                .collect(),
        })
    }
}
