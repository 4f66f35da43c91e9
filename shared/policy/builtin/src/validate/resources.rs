//! Reports references to missing resources, which would otherwise only fail at request time.

use std::slice;

use serde_json::Value;
use tidegate_model::{Notice, NoticeCode, api::Resource};

/// Fields that hold one or more resource names.
const RESOURCE_FIELDS: &[&str] = &[
    "authenticationProviders",
    "cacheName",
    "oauthCacheResource",
    "oauthResource",
    "resource",
    "resourceName",
];

/// Adds a notice for each name in the configuration at `path` that matches no enabled resource.
pub(super) fn find_missing(
    configuration: &Value,
    path: &str,
    resources: &[Resource],
    notices: &mut Vec<Notice>,
) {
    let fields = configuration.as_object();
    for (field, value) in fields.into_iter().flatten() {
        let path = format!("{path}.{field}");
        if !RESOURCE_FIELDS.contains(&field.as_str()) {
            find_missing(value, &path, resources, notices);
            continue;
        }
        let names = match value {
            Value::Array(names) if names.is_empty() => {
                let message = "no resource is named, so every request is rejected";
                notices.push(Notice::new(NoticeCode::MissingResource, &path, message));
                continue;
            }
            Value::Array(names) => names.as_slice(),
            name => slice::from_ref(name),
        };
        for name in names.iter().filter_map(Value::as_str).map(str::trim) {
            let mut enabled = resources.iter().filter(|resource| resource.enabled);
            // A name with an expression is not known until it is evaluated.
            let is_skipped = name.is_empty() || name.contains('{');
            if !is_skipped && !enabled.any(|resource| resource.name == name) {
                let message = format!("the API has no enabled resource '{name}'");
                notices.push(Notice::new(NoticeCode::MissingResource, &path, message));
            }
        }
    }
}
