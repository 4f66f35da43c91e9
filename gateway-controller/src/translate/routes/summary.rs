//! What the controller remembers of a translated route.

use crate::{objects::Key, translate::cause::Cause};

/// The parents, errors and references of a route, from which statuses are computed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RouteSummary {
    /// The name of the route's manifest, also if it has none.
    pub name: String,
    pub(in crate::translate) generation: i64,
    pub(in crate::translate) attachments: Vec<Attachment>,
    /// The Services and ConfigMaps that the translation looked up, sorted.
    pub(in crate::translate) references: Box<[Key]>,
    pub(in crate::translate) rejected: Option<Cause>,
    pub(in crate::translate) unresolved: Option<Cause>,
    pub(in crate::translate) partially_invalid: Option<Cause>,
}

impl RouteSummary {
    /// Returns whether the route's translation reads this Service or ConfigMap, existing or not.
    pub fn depends_on(&self, key: &Key) -> bool {
        self.references.binary_search(key).is_ok()
    }

    /// Returns the parent and the name of each listener that accepts the route, maybe repeatedly.
    pub(in crate::translate) fn listeners(&self) -> impl Iterator<Item = (&Key, &str)> {
        self.attachments
            .iter()
            .filter(|_| self.rejected.is_none())
            .flat_map(|it| {
                it.listeners
                    .iter()
                    .flatten()
                    .map(move |name| (&it.parent, name.as_str()))
            })
    }
}

/// The result of a `parentRef` that names a Gateway or a ListenerSet of this controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::translate) struct Attachment {
    /// The position in `parentRefs`.
    pub index: usize,
    pub parent: Key,
    /// The names of the listeners that accept the route.
    pub listeners: Result<Vec<String>, Cause>,
    /// Whether any of these listeners serves requests.
    pub is_served: bool,
}
