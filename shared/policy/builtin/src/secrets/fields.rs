//! The fields that accept references to secrets. A field is a path in a plugin's configuration, without list indexes.

use std::sync::LazyLock;

use tidegate_model::Kind;

use super::marks::Marks;
use crate::resources::find_resource;

/// The configurations that accept any, by connector, service, policy or type of plan. A connector has several.
static CONFIGURATIONS: LazyLock<Vec<&(&str, Marks)>> = LazyLock::new(|| {
    let mut all: Vec<&(&str, Marks)> = Vec::new();
    if let Some(api) = Marks::of(Kind::Api) {
        api.visit("", &mut |_, marks| all.extend(marks.plugins));
    }
    all.retain(|(_, marks)| {
        marks
            .fields
            .iter()
            .any(|(_, field)| field.accepts_references)
    });
    all
});

/// Whether `field` of the plugin `plugin` accepts secrets.
pub(super) fn accepts_secrets(plugin: &str, field: &str) -> bool {
    if let Some(resource) = find_resource(plugin) {
        let name = field.split('.').next().unwrap_or_default();
        return !resource.deferred_fields.contains(&name);
    }
    CONFIGURATIONS
        .iter()
        .any(|(name, marks)| name.eq_ignore_ascii_case(plugin) && accepts(marks, "", field))
}

/// `marks` are those of the field `parent`.
fn accepts(marks: &Marks, parent: &str, path: &str) -> bool {
    match path.split_once('.') {
        Some((name, rest)) => marks
            .field(name)
            .is_some_and(|field| field.accepts_references && accepts(field, name, rest)),
        // The fields of a store also have older names, which are not declared.
        None => marks.field(path).map_or_else(
            || is_store(parent),
            |field| field.accepts_references && field.fields.is_empty(),
        ),
    }
}

fn is_store(name: &str) -> bool {
    name.eq_ignore_ascii_case("keyStore") || name.eq_ignore_ascii_case("trustStore")
}

/// Whether `field` of a connector's shared configuration belongs to its proxy, trust store or key store. These fields
/// are expressions only if they refer to a secret: a password may look like one.
#[must_use]
pub fn is_store_or_proxy_field(connector: &str, field: &str) -> bool {
    let parent = field.rsplit('.').nth(1).unwrap_or_default();
    (parent == "proxy" || is_store(parent)) && accepts_secrets(connector, field)
}
