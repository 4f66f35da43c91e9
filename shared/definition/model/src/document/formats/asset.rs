//! Formats of shared policy groups, dictionaries and the organisation: Tidegate manifests, operator
//! manifests and Gravitee management API responses.

use serde_json::{Value, json};

use super::super::managed::METADATA;
use super::super::{
    AssetDocument, DocumentFormat, ExportInfo, SourceDocument, canonical, fields, gravitee_v2, yaml,
};
use super::fields::JsonObject;
use super::native;
use crate::asset::AssetKind;
use crate::asset::fields::{dictionary, organization, shared_policy_group};
use crate::document::parse::take_text;
use crate::edition::Edition;
use crate::read::{ViolationCollector, is_same_label};
use crate::slug::slug;
use crate::violation::Violation;

/// The `apiVersion` of the operator's manifests.
const GKO_GROUP: &str = "gravitee.io/v1alpha1";
/// Server-generated fields of Gravitee's management API. They are dropped on import.
const GENERATED_FIELDS: &[&str] = &[
    "version",
    "deployedAt",
    "createdAt",
    "updatedAt",
    "deployed_at",
    "created_at",
    "updated_at",
    "environmentId",
    "organizationId",
    "hrids",
    "contextRef",
    "originContext",
];

/// Detects the asset kind of a management API response from its distinctive fields.
pub(super) fn detect_kind(document: &JsonObject) -> Option<AssetKind> {
    let has = |names: &[&str]| names.iter().all(|name| document.contains_key(*name));
    let is_type = |names: &[&str]| {
        let label = document.get("type").and_then(Value::as_str);
        label.is_some_and(|label| names.iter().any(|name| is_same_label(name, label)))
    };
    if has(&["phase", "steps"]) {
        Some(AssetKind::SharedPolicyGroup)
    } else if is_type(&["manual", "dynamic"])
        && (document.contains_key("properties") || document.contains_key("provider"))
    {
        Some(AssetKind::Dictionary)
    } else if has(&["flowMode", "flows"]) {
        Some(AssetKind::Organization)
    } else {
        None
    }
}

/// Reads a manifest of Tidegate or of the operator.
pub(super) fn read_manifest(
    kind: AssetKind,
    manifest: JsonObject,
    is_gko: bool,
) -> Result<SourceDocument, Vec<Violation>> {
    if !is_gko {
        let (spec, etag) = native::flatten(manifest)?;
        return read(kind, spec, etag);
    }
    let collector = ViolationCollector::default();
    let (mut metadata, mut spec) = native::split(manifest, &collector);
    collector.finish(())?;
    // The operator references groups by resource name.
    if let Some(name) = metadata.get("name").cloned() {
        spec.entry("name").or_insert_with(|| name.clone());
        spec.entry("crossId").or_insert(name);
    }
    read(kind, spec, take_text(&mut metadata, "etag"))
}

/// Reads a response of Gravitee's management API.
pub(super) fn read_response(
    kind: AssetKind,
    mut document: JsonObject,
) -> Result<SourceDocument, Vec<Violation>> {
    // There `state` tells whether a dictionary is polled, so a manual one is stopped even while it is deployed.
    let label = document.get("type").and_then(Value::as_str);
    if kind == AssetKind::Dictionary && label.is_some_and(|label| is_same_label("manual", label)) {
        document.shift_remove("state");
    }
    read(kind, document, None)
}

/// Canonicalises an asset.
fn read(
    kind: AssetKind,
    mut document: JsonObject,
    etag: Option<String>,
) -> Result<SourceDocument, Vec<Violation>> {
    let mut notices = Vec::new();
    let desired_deployed = take_state(&mut document);
    for name in GENERATED_FIELDS {
        document.shift_remove(*name);
    }
    let shape = match kind {
        AssetKind::SharedPolicyGroup => {
            canonical::canonicalise_group(&mut document, &mut notices);
            shared_policy_group::SHAPE
        }
        AssetKind::Dictionary => {
            lower(&mut document, "type");
            dictionary::SHAPE
        }
        AssetKind::Organization => {
            take_flow_mode(&mut document);
            if has_old_flows(&document) {
                gravitee_v2::convert_organization(&mut document, &mut notices)?;
            }
            canonical::canonicalise_flows(&mut document, &mut notices);
            organization::SHAPE
        }
    };
    notices.extend(fields::unknown_field_notices(&document, shape));
    let text = |name: &str| {
        let text = document.get(name).and_then(Value::as_str);
        text.filter(|text| !text.is_empty()).map(str::to_owned)
    };
    let document = AssetDocument {
        kind,
        id: text("id"),
        name: text("name").unwrap_or_default(),
        desired_deployed,
        edition: Edition::V1,
        etag,
        notices,
        defaulted: Vec::new(),
        canonical: Value::Object(document),
    };
    Ok(SourceDocument::Asset(Box::new(document)))
}

/// Removes the deployed or started state, which is not part of the content.
fn take_state(document: &mut JsonObject) -> Option<bool> {
    let mut desired = None;
    for (name, yes, no) in [
        ("lifecycleState", "deployed", "undeployed"),
        ("state", "started", "stopped"),
    ] {
        let Some(state) = take_text(document, name) else {
            continue;
        };
        if is_same_label(&state, yes) {
            desired = Some(true);
        } else if is_same_label(&state, no) {
            desired = Some(false);
        }
    }
    desired
}

fn lower(document: &mut JsonObject, name: &str) {
    if let Some(Value::String(text)) = document.get_mut(name) {
        *text = text.to_ascii_lowercase().replace('_', "-");
    }
}

/// Gravitee's management API puts the mode next to the flows.
fn take_flow_mode(document: &mut JsonObject) {
    if let Some(mode) = take_text(document, "flowMode") {
        let execution = json!({ "mode": mode });
        document.entry("flowExecution").or_insert(execution);
    }
}

/// Returns `true` if any flow is in v2 form, which Gravitee uses for organisation flows.
fn has_old_flows(document: &JsonObject) -> bool {
    let old = [
        "pre",
        "post",
        "path-operator",
        "pathOperator",
        "consumers",
        "methods",
    ];
    let flows = document.get("flows").and_then(Value::as_array);
    flows
        .into_iter()
        .flatten()
        .filter_map(Value::as_object)
        .any(|flow| old.iter().any(|name| flow.contains_key(*name)))
}

/// Exports an asset; `None` if the format has no such kind.
pub(super) fn write(
    kind: AssetKind,
    mut document: JsonObject,
    format: DocumentFormat,
    info: &ExportInfo,
) -> Option<String> {
    match (format, kind) {
        (DocumentFormat::Native, _) => {
            let manifest = native::manifest(kind.manifest_kind(), document, info);
            Some(yaml::to_yaml(&manifest))
        }
        (DocumentFormat::Gko, AssetKind::SharedPolicyGroup) => {
            let cross_id = take_text(&mut document, "crossId");
            document.shift_remove("id");
            document.shift_remove(METADATA);
            upper(&mut document, &["apiType", "phase"]);
            let name = document.get("name").and_then(Value::as_str);
            let name = cross_id.unwrap_or_else(|| slug(name.unwrap_or_default()));
            Some(yaml::to_yaml(&json!({
                "apiVersion": GKO_GROUP,
                "kind": kind.manifest_kind(),
                "metadata": { "name": name },
                "spec": document,
            })))
        }
        (DocumentFormat::Gko, AssetKind::Dictionary | AssetKind::Organization) => None,
        (DocumentFormat::Envelope | DocumentFormat::Runtime, _) => {
            document.shift_remove(METADATA);
            match kind {
                AssetKind::SharedPolicyGroup => upper(&mut document, &["apiType", "phase"]),
                AssetKind::Dictionary => upper(&mut document, &["type"]),
                AssetKind::Organization => {
                    let mode = document.shift_remove("flowExecution");
                    let mode = mode.and_then(|at| at.get("mode")?.as_str().map(str::to_owned));
                    let mode = mode.unwrap_or_else(|| "default".to_owned());
                    document.insert("flowMode".to_owned(), json!(mode));
                    upper(&mut document, &["flowMode"]);
                }
            }
            Some(super::fields::json_text(&Value::Object(document)))
        }
    }
}

fn upper(document: &mut JsonObject, names: &[&str]) {
    for name in names {
        if let Some(Value::String(text)) = document.get_mut(*name) {
            *text = text.to_ascii_uppercase().replace('-', "_");
        }
    }
}
