//! Takes one manifest through the stages of the conversion.

use serde_json::Value;
use tidegate_model::{
    Api, Edition, Kind, Notice, SourceDocument, Violation,
    lenient::Lenient as _,
    manifests,
    schema::{Shape, is_blank},
};

use super::{edit::SPEC, ignored::remove_ignored, shorten::shorten};
use crate::{
    edition::{
        audiences::confirm_any_audience,
        counters::confirm_counters,
        defaults::write_defaults,
        file::parse_file,
        inference::{confirm_prefixes, fill, items_mut},
        manifest::read_unchecked,
        overrides::confirm_overrides,
        shadowed_guards::confirm_open_flows,
        tags::spell_out_tags,
    },
    open_access::{plans_beside_a_rule, unrestricted_keyless_plans},
};

const API_VERSION: &str = "apiVersion";

/// The result of a conversion.
#[derive(Debug)]
pub struct Converted {
    /// The `tidegate/v2` manifest.
    pub manifest: Value,
    /// The settings that had no effect, by their paths in the original.
    pub left_out: Vec<Notice>,
    /// What the manifest keeps although `tidegate/v2` rejects it. It can be applied only if this is empty.
    pub rejected: Vec<Violation>,
}

/// Converts a manifest as an export writes it, which is `tidegate/v1` with a canonical `spec`. IDs, names, encrypted values
/// and the management data of Gravitee stay as they are.
#[must_use]
pub fn convert_to_v2(mut manifest: Value) -> Converted {
    let mut left_out = Vec::new();
    if let Some((kind, spec)) = manifests::find(<&str>::of_field(manifest.get("kind"))) {
        left_out = without_ignored(&mut manifest, spec.shape);
        write_old_defaults(*kind, &mut manifest[SPEC]);
        // An unused override is reported only once it differs from the configuration of its group.
        left_out.extend(without_ignored(&mut manifest, spec.shape));
        if let Ok(document) = read_unchecked(manifest.clone()) {
            confirm_counters(&document, &mut manifest[SPEC]);
            confirm_open_flows(&document, &mut manifest[SPEC]);
        }
        confirm_prefixes(&mut manifest[SPEC]);
        manifest[API_VERSION] = Edition::V2.api_version().into();
        confirm_overrides(&mut manifest[SPEC]);
        confirm_any_audience(&mut manifest[SPEC]);
        shorten(&mut manifest, *kind, spec.shape);
        // Shortening takes the confirmation for a default, and can leave out a setting that an override has repeated.
        confirm_overrides(&mut manifest[SPEC]);
        confirm_open_paths(&mut manifest);
    }
    spell_out_tags(&mut manifest);
    let violations = parse_file("", manifest.to_string().as_bytes()).violations;
    Converted {
        manifest,
        left_out,
        rejected: violations.into_iter().map(|(one, _)| one).collect(),
    }
}

/// Gives `paths: [/]` to the plans of which `tidegate/v2` asks whether they serve every path.
fn confirm_open_paths(manifest: &mut Value) {
    if items_mut(&mut manifest[SPEC], "plans").len() > 1
        && let Ok(SourceDocument::Api(read)) = read_unchecked(manifest.clone())
        && let Ok(api) = Api::from_canonical(&read.canonical)
    {
        for (index, _) in unrestricted_keyless_plans(&api).chain(plans_beside_a_rule(&api)) {
            if let Some(plan) = items_mut(&mut manifest[SPEC], "plans").get_mut(index) {
                fill(plan, "paths", ["/"]);
            }
        }
    }
}

fn without_ignored(manifest: &mut Value, shape: Shape) -> Vec<Notice> {
    let rounds = std::iter::repeat_with(|| remove_ignored(manifest, shape));
    rounds
        .take_while(|removed| !removed.is_empty())
        .flatten()
        .collect()
}

fn write_old_defaults(kind: Kind, spec: &mut Value) {
    if kind == Kind::Api {
        // Expressions can read the version, so it must not become the default of the new edition.
        fill(spec, API_VERSION, "");
        items_mut(spec, "endpointGroups")
            .iter_mut()
            .for_each(inherit_empty_configuration);
    }
    write_defaults(kind, spec, Edition::V1);
}

/// Inheriting nothing equals overriding with nothing, and lets the group state the old defaults once for all its endpoints.
fn inherit_empty_configuration(group: &mut Value) {
    if !group.get("sharedConfiguration").is_none_or(is_blank) {
        return;
    }
    for endpoint in items_mut(group, "endpoints")
        .iter_mut()
        .filter_map(Value::as_object_mut)
    {
        if endpoint
            .get("sharedConfigurationOverride")
            .is_none_or(is_blank)
        {
            endpoint.insert("inheritConfiguration".to_owned(), true.into());
        }
    }
}
