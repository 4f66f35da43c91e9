//! Takes one manifest through the stages of the reader.

use serde_json::Value;
use tidegate_model::{
    Edition, Kind, SourceDocument, Violation,
    document::{Lines, recognise},
    lenient::Lenient as _,
    lenient_structs,
    manifests::{self, METADATA},
    release::SUPPORTED,
    schema::{ApiType, Shape},
    test_suite,
};

use super::{
    counters,
    defaults::write_defaults_at,
    expansion::Expansion,
    inference::complete_selectors,
    names::{Names, field_names, suggesting},
    overrides,
    strictness::{self, merge},
    tags::ambiguous_tags,
};
use crate::{limits::VIOLATIONS_MAX, schema_node::Node};

const TOP_FIELDS: [&str; 4] = ["apiVersion", "kind", "metadata", "spec"];

lenient_structs! {
    struct Parts<'a> {
        kind: &'a str = "kind",
        metadata: &'a Value = "metadata",
        spec: &'a Value = "spec",
    }
}

/// Expands a `tidegate/v2` manifest and writes its defaults, but checks only what that needs. It is meant for comparing
/// manifests: what is stored must come from [`parse_source`](crate::parse_source).
///
/// # Errors
/// Fails for an invalid short form, or if the value is not a manifest.
pub fn read_unchecked(mut manifest: Value) -> Result<SourceDocument, Vec<Violation>> {
    if Edition::of_manifest(&manifest) != Some(Edition::V2) {
        return recognise(manifest);
    }
    let Expansion { violations, .. } = expand(&mut manifest);
    if !violations.is_empty() {
        return Err(violations);
    }
    with_defaults(manifest, SUPPORTED)
}

/// Reads and checks a `tidegate/v2` manifest. Violations have the paths that its author wrote, and `lines` learns those.
pub(super) fn read(
    mut manifest: Value,
    lines: &mut Lines,
    level: u32,
) -> Result<SourceDocument, Vec<Violation>> {
    let shape = spec_shape(Parts::of(&manifest).kind).map_err(|violation| vec![violation])?;
    let mut found = take_unknown_top_fields(&mut manifest, shape);
    found.extend(ambiguous_tags(&mut manifest));
    let Expansion {
        origins,
        violations,
    } = expand(&mut manifest);
    found.extend(violations);
    lines.set_origins(origins);

    let mut names = Names::default();
    let Parts {
        kind,
        metadata,
        spec,
    } = Parts::of(&manifest);
    names.check(metadata, METADATA.shape, METADATA.name);
    // The reader of tests is strict itself, and reports their fields together with their references.
    if kind != test_suite::KIND {
        names.check(spec, shape, "");
    }
    found.extend(overrides::violations(spec));
    if kind == Kind::Api.manifest_kind() {
        found.extend(super::members::violations(spec));
    }

    let mut document = with_defaults(manifest, level);
    let mut invalid = document
        .as_ref()
        .map_or_else(Vec::clone, strictness::violations);
    invalid.extend(document.iter().flat_map(counters::violations));
    if let Ok(read) = &mut document {
        invalid = merge(invalid, super::audiences::violations(read));
        invalid = merge(invalid, super::shadowed_guards::violations(read));
        invalid = merge(invalid, super::schema_keywords::violations(read));
        if level < SUPPORTED {
            super::audiences::remove_confirmations(read);
        }
    }
    for violation in &mut invalid {
        if let Some(name) = names.suggestions.get(&violation.path) {
            violation.expected = format!("{} (did you mean `{name}`?)", violation.expected);
        }
    }
    let mut later = merge(names.violations, invalid);
    for violation in &mut later {
        violation.path = lines.written_path(&violation.path);
    }
    let mut found = merge(found, later);
    // A rejected test does not reach its reader.
    if !found.is_empty()
        && let Some((_, of_cases)) = document.as_ref().ok().and_then(test_suite::TestSuite::read)
    {
        found = merge(found, of_cases);
    }
    found.truncate(VIOLATIONS_MAX);
    if found.is_empty() {
        document
    } else {
        Err(found)
    }
}

fn spec_shape(kind: &str) -> Result<Shape, Violation> {
    if let Some((_, spec)) = manifests::all().find(|(name, _)| *name == kind) {
        return Ok(spec.shape);
    }
    let known: Vec<_> = manifests::all().map(|(name, _)| name).collect();
    let expected = suggesting(&format!("one of {}", known.join(", ")), kind, &known);
    Err(Violation::new("kind", format!("{kind:?}"), expected))
}

/// They are removed because they would keep the rest from being read.
fn take_unknown_top_fields(manifest: &mut Value, spec: Shape) -> Vec<Violation> {
    let Value::Object(fields) = manifest else {
        return Vec::new();
    };
    let violation = |name: &str| {
        let mut parts = [(METADATA.name, METADATA.shape), ("spec", spec)].into_iter();
        let expected =
            match parts.find(|(_, shape)| field_names(Node::Declared(*shape)).contains(&name)) {
                Some((part, _)) => format!("`{name}` inside `{part}`"),
                None => suggesting(
                    &format!("one of {}", TOP_FIELDS.join(", ")),
                    name,
                    &TOP_FIELDS,
                ),
            };
        Violation::new(name, "an unknown field", expected)
    };
    let unknown = fields
        .keys()
        .map(String::as_str)
        .filter(|name| !TOP_FIELDS.contains(name));
    let found = unknown.take(VIOLATIONS_MAX).map(violation).collect();
    fields.retain(|name, _| TOP_FIELDS.contains(&name.as_str()));
    found
}

fn kind_of(manifest: &Value) -> Option<Kind> {
    manifests::find(Parts::of(manifest).kind).map(|(kind, _)| *kind)
}

fn expand(manifest: &mut Value) -> Expansion {
    let mut expansion = Expansion::default();
    expansion.tags(manifest);
    match (kind_of(manifest), manifest.get_mut("spec")) {
        (Some(Kind::Api), Some(spec)) => expansion.api(spec),
        (Some(Kind::Organization), Some(spec)) => complete_selectors(spec, ApiType::Http),
        _ => {}
    }
    expansion
}

/// Reads an expanded manifest.
fn with_defaults(mut manifest: Value, level: u32) -> Result<SourceDocument, Vec<Violation>> {
    let kind = kind_of(&manifest);
    if let Some(version) = manifest.get_mut("apiVersion") {
        *version = Edition::V1.api_version().into();
    }
    let mut document = recognise(manifest)?;
    match (&mut document, kind) {
        (SourceDocument::Api(api), Some(kind)) => {
            api.edition = Edition::V2;
            api.defaulted = write_defaults_at(kind, &mut api.canonical, Edition::V2, level);
        }
        (SourceDocument::Asset(asset), Some(kind)) => {
            asset.edition = Edition::V2;
            asset.defaulted = write_defaults_at(kind, &mut asset.canonical, Edition::V2, level);
        }
        (SourceDocument::Application(application), _) => application.edition = Edition::V2,
        (SourceDocument::Manifest(manifest), _) => manifest.edition = Edition::V2,
        _ => {}
    }
    Ok(document)
}
