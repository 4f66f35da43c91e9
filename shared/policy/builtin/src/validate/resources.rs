//! Resources that configurations name. One that an API does not have is missed by requests only, so it is said earlier.

use std::slice;

use serde_json::Value;
use tidegate_model::{Notice, api::Resource};

/// Members with the name of a resource, or several.
const MEMBERS: &[&str] = &[
    "authenticationProviders",
    "cacheName",
    "oauthCacheResource",
    "oauthResource",
    "resource",
    "resourceName",
];

/// Finds the names in the configuration at `path` that no enabled one of `resources` has.
pub(super) fn find_missing(
    configuration: &Value,
    path: &str,
    resources: &[Resource],
    notices: &mut Vec<Notice>,
) {
    let members = configuration.as_object();
    for (member, value) in members.into_iter().flatten() {
        let path = format!("{path}.{member}");
        if !MEMBERS.contains(&member.as_str()) {
            find_missing(value, &path, resources, notices);
            continue;
        }
        let names = match value {
            Value::Array(names) if names.is_empty() => {
                let message = "no resource is named, so every request is rejected";
                notices.push(Notice::new("missing-resource", &path, message));
                continue;
            }
            Value::Array(names) => names.as_slice(),
            name => slice::from_ref(name),
        };
        for name in names.iter().filter_map(Value::as_str).map(str::trim) {
            let mut enabled = resources.iter().filter(|resource| resource.enabled);
            // What an expression names is known when it is evaluated.
            let is_fine = name.is_empty() || name.contains('{');
            if !is_fine && !enabled.any(|resource| resource.name == name) {
                let message = format!("the API has no enabled resource '{name}'");
                notices.push(Notice::new("missing-resource", &path, message));
            }
        }
    }
}
