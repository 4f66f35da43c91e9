//! Subscription manifests and the resolution of their references.

use super::{SourceDocument, formats::manifest_name};
use crate::violation::Notice;

/// The name of a Kubernetes object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectName {
    /// Its name.
    pub name: String,
    /// Its namespace, if given.
    pub namespace: Option<String>,
}

/// A subscription of an application to a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubscriptionDocument {
    /// The manifest's name; may be empty.
    pub name: String,
    /// The API, by manifest name, ID or name.
    pub api: ObjectName,
    /// The application, in the same way.
    pub application: ObjectName,
    /// The plan: its key in the manifest of the API, or its ID or name.
    pub plan: String,
    /// End of the validity, in milliseconds since 1970.
    pub ending_ms: Option<u64>,
    /// Notices about dropped fields.
    pub notices: Vec<Notice>,
}

impl ObjectName {
    /// Returns `true` if a reference matches this object. A missing namespace matches any.
    pub(super) fn matches_reference(&self, name: &str, namespace: Option<&str>) -> bool {
        let is_same_namespace = match (namespace, &self.namespace) {
            (Some(requested), Some(own)) => requested == own,
            (None, _) | (_, None) => true,
        };
        is_same_namespace && name == self.name
    }

    /// Replaces this reference with the ID or name of its target, if that is in `known`.
    fn resolve(&mut self, known: &[(Self, String)]) {
        let (name, namespace) = (self.name.as_str(), self.namespace.as_deref());
        let target = known
            .iter()
            .find(|(object, _)| object.matches_reference(name, namespace));
        if let Some((_, id)) = target {
            *self = Self {
                name: id.clone(),
                namespace: None,
            };
        }
    }
}

/// Rewrites subscriptions to reference the APIs and applications of the same request by ID, or else
/// by name.
pub(super) fn resolve(documents: &mut [(String, SourceDocument)]) {
    let (mut apis, mut applications) = (Vec::new(), Vec::new());
    for (_, document) in documents.iter() {
        if let SourceDocument::Api(api) = document {
            let id = api.id.as_ref().unwrap_or(&api.name);
            apis.push((manifest_name(&api.canonical), id.clone()));
        } else if let SourceDocument::Application(application) = document {
            let id = application.id.as_ref().unwrap_or(&application.name);
            let own = ObjectName {
                name: application.name.clone(),
                namespace: None,
            };
            let object_name = application.manifest.clone().unwrap_or(own);
            applications.push((object_name, id.clone()));
        }
    }
    for (_, document) in documents {
        if let SourceDocument::Subscription(subscription) = document {
            subscription.api.resolve(&apis);
            subscription.application.resolve(&applications);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{SourceDocument, SubscriptionDocument};
    use crate::document::{parse_source, resolve_references};

    const FILES: &str = "apiVersion: gravitee.io/v1alpha1
kind: ApiV4Definition
metadata: {name: orders-api, namespace: shops}
spec: {name: Orders, listeners: []}
---
apiVersion: gravitee.io/v1alpha1
kind: Application
metadata: {name: partner, namespace: shops}
spec: {name: First Partner}
";

    /// A subscription beside an API and an application in the namespace `shops`.
    fn resolved(metadata: &str, spec: &str) -> SubscriptionDocument {
        let text = format!(
            "{FILES}---\napiVersion: gravitee.io/v1alpha1\nkind: Subscription\n\
             metadata: {metadata}\nspec: {spec}\n"
        );
        let documents = parse_source("a.yaml", text.as_bytes()).unwrap();
        let named = documents.into_iter().map(|one| ("a.yaml".to_owned(), one));
        let mut documents: Vec<_> = named.collect();
        resolve_references(&mut documents);
        match documents.pop() {
            Some((_, SourceDocument::Subscription(subscription))) => subscription,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn resolves_references_within_request() {
        let spec = "{api: {name: orders-api}, application: {name: partner}, plan: Gold}";
        for (namespace, api, application) in [
            ("shops", "Orders", "First Partner"),
            ("banks", "orders-api", "partner"),
        ] {
            let found = resolved(&format!("{{name: s, namespace: {namespace}}}"), spec);
            let names = (found.api.name.as_str(), found.application.name.as_str());
            assert_eq!(names, (api, application), "{namespace}");
            assert_eq!((found.plan.as_str(), found.ending_ms), ("Gold", None));
        }
        let found = resolved("{name: s}", spec);
        assert_eq!(found.api.name, "Orders", "no namespace fits any");
    }
}
