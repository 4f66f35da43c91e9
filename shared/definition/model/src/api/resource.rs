//! A resource of an API.

use serde_json::Value;

use crate::{limits, read::At};

/// Something policies refer to by name: a cache, an OAuth2 server.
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
    pub(super) fn read(at: &At<'_>) -> Option<Self> {
        at.members()?;
        // A Kubernetes reference is resolved by the operator's side; its plugin is not known here.
        let is_reference = at.member("ref").is_some();
        let text = |name| {
            if is_reference {
                at.text(name, limits::NAME).unwrap_or_default()
            } else {
                at.required_text(name, limits::NAME)
            }
        };
        Some(Self {
            name: text("name"),
            kind: text("type"),
            enabled: at.flag("enabled", true),
            configuration: at.object("configuration"),
        })
    }
}
