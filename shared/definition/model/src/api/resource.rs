//! A resource of an API.

use serde_json::Value;

use super::fields::resource;
use crate::{limits, read::JsonCursor};

/// A named resource used by policies, such as a cache or an OAuth2 server.
#[derive(Clone, Debug, PartialEq)]
pub struct Resource {
    /// Its name, unique in the API.
    pub name: String,
    /// The plugin.
    pub kind: String,
    /// Whether it is started.
    pub enabled: bool,
    /// The plugin's configuration.
    pub configuration: Value,
}

impl Resource {
    pub(super) fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        // A Kubernetes reference is resolved by the operator, so its plugin type is unknown here.
        let is_reference = at.field(&resource::r#ref).is_some();
        let text = |name| {
            if is_reference {
                at.text(name, limits::NAME).unwrap_or_default()
            } else {
                at.required_text(name, limits::NAME)
            }
        };
        Some(Self {
            name: text(&resource::name),
            kind: text(&resource::r#type),
            enabled: at.is_set(resource::enabled),
            configuration: at.object(&resource::configuration),
        })
    }
}
