//! Validation of API-level fields: version, tags, properties and resources.

use std::collections::HashSet;

use crate::{
    api::Api,
    limits,
    read::{JsonCursor, ViolationCollector, is_same_label},
    tags::is_tag,
};

/// Accepted forms of the only supported definition version.
const DEFINITION_VERSIONS: &[&str] = &["4.0.0", "V4"];

pub(super) fn check(root: &JsonCursor<'_>, api: &Api, collector: &ViolationCollector) {
    if let Some(version) = root.field("definitionVersion") {
        let known = version.value().as_str().is_some_and(|text| {
            DEFINITION_VERSIONS
                .iter()
                .any(|known| is_same_label(known, text))
        });
        if !known {
            version.fail("4.0.0");
        }
    }
    for tag in root.list("tags", limits::TAGS) {
        if tag.value().as_str().is_some_and(|text| !is_tag(text)) {
            tag.fail("a tag without ',' and '!'");
        }
    }
    check_unique(
        collector,
        "properties",
        "key",
        api.properties.iter().map(|p| p.key.as_str()),
    );
    let named = api.resources.iter().map(|resource| resource.name.as_str());
    check_unique(collector, "resources", "name", named);
}

/// Reports every item with a duplicate name. Empty names are reported elsewhere.
pub(super) fn check_unique<'a>(
    collector: &ViolationCollector,
    list: &str,
    field: &str,
    names: impl Iterator<Item = &'a str>,
) {
    let mut seen = HashSet::new();
    for (index, name) in names.enumerate() {
        if !name.is_empty() && !seen.insert(name) {
            collector.report_text(
                format!("{list}[{index}].{field}"),
                name,
                format!("a {field} that no earlier item has"),
            );
        }
    }
}
