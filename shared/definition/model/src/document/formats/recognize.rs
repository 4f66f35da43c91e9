//! Detects the format of a document and converts it to canonical form.

use serde_json::Value;

use super::{application, asset, envelope, fields::JsonObject, gko, native, subscription};
use crate::{
    asset::AssetKind,
    codes::NoticeCode,
    document::{
        ApiDocument, DocumentFormat, Manifest, SourceDocument, canonical, differences, gravitee_v2,
        skipped::TEST_KIND,
    },
    edition::Edition,
    read::{display_value, is_same_label},
    violation::{Notice, Violation},
};

/// Recognises a document and makes it canonical.
///
/// # Errors
/// Fails if it is in no known format, and for `tidegate/v2`, whose defaults and checks `tidegate-check` has.
pub fn recognise(value: Value) -> Result<SourceDocument, Vec<Violation>> {
    let is_native = value["apiVersion"] == native::API_VERSION;
    let mut document = read(value)?;
    match &mut document {
        SourceDocument::Api(api) if !is_native => {
            api.notices.extend(differences::notices(&api.canonical));
        }
        SourceDocument::Asset(asset) if !is_native => {
            asset.notices.extend(differences::notices(&asset.canonical));
        }
        _ => {}
    }
    Ok(document)
}

fn read(value: Value) -> Result<SourceDocument, Vec<Violation>> {
    let Value::Object(document) = value else {
        let found = display_value("", &value);
        return Err(vec![Violation::new(
            "",
            found,
            "an object: an API definition or a manifest",
        )]);
    };
    let text = |name: &str| {
        document
            .get(name)
            .and_then(Value::as_str)
            .map(str::to_owned)
    };
    if let (Some(group), Some(kind)) = (text("apiVersion"), text("kind")) {
        return manifest(document, &group, &kind);
    }
    if document.get("api").is_some_and(Value::is_object) {
        return envelope::read(document);
    }
    if let Some(kind) = asset::detect_kind(&document) {
        return asset::read_response(kind, document);
    }
    let markers = [
        "definitionVersion",
        "gravitee",
        "listeners",
        "endpointGroups",
        "proxy",
    ];
    if markers.iter().any(|marker| document.contains_key(*marker)) {
        return finish(document, DocumentFormat::Runtime, Extras::default());
    }
    if ["openapi", "swagger"]
        .iter()
        .any(|marker| document.contains_key(*marker))
    {
        let expected = "an API definition: `tidegate import` makes one of it";
        return Err(vec![Violation::new("", "an OpenAPI document", expected)]);
    }
    let fields: Vec<&str> = document.keys().take(8).map(String::as_str).collect();
    let found = format!("an object with {}", fields.join(", "));
    let expected = "an API definition (listeners, endpointGroups …), an export (api, plans …), a \
                    shared policy group (phase, steps), a dictionary (type, properties) or a manifest (apiVersion, \
                    kind, spec)";
    Err(vec![Violation::new("", found, expected)])
}

fn manifest(
    document: JsonObject,
    group: &str,
    kind: &str,
) -> Result<SourceDocument, Vec<Violation>> {
    if group == Edition::V2.api_version() {
        // A test has neither short forms nor defaults, and its own reader is strict.
        if kind == TEST_KIND {
            return Ok(plain(document, kind, Edition::V2));
        }
        let expected = format!("{} in this place", native::API_VERSION);
        return Err(vec![Violation::new("apiVersion", group, expected)]);
    }
    let is_gko = group.starts_with("gravitee.io/");
    if let Some(kind) = AssetKind::from_manifest_kind(kind)
        && (group == native::API_VERSION || (is_gko && kind == AssetKind::SharedPolicyGroup))
    {
        return asset::read_manifest(kind, document, is_gko);
    }
    match (group, kind) {
        (native::API_VERSION, "Api") => native::read(document),
        (_, "ApiV4Definition") if is_gko => gko::read(document),
        (_, "ApiDefinition") if is_gko => gko::read_v2(document),
        (_, "ApiResource") if is_gko => gko::read_resource(document),
        (_, "Application") if is_gko || group == native::API_VERSION => {
            application::read(&document)
        }
        (_, "Subscription") if is_gko => subscription::read(&document),
        (_, "ManagementContext") if is_gko => Ok(SourceDocument::LeftOut {
            kind: kind.to_owned(),
            name: metadata_name(&document),
            notice: Notice::new(
                NoticeCode::LeftOut,
                "",
                "a ManagementContext is left out: it only holds the address of Gravitee",
            ),
        }),
        (native::API_VERSION, _) => Ok(plain(document, kind, Edition::V1)),
        _ => Ok(SourceDocument::Unsupported {
            kind: format!("{kind} of {group}"),
            name: metadata_name(&document),
        }),
    }
}

fn plain(fields: JsonObject, kind: &str, edition: Edition) -> SourceDocument {
    SourceDocument::Manifest(Manifest {
        kind: kind.to_owned(),
        edition,
        name: metadata_name(&fields),
        fields,
    })
}

fn metadata_name(manifest: &JsonObject) -> String {
    let metadata = manifest.get("metadata");
    let name = metadata.and_then(|metadata| metadata.get("name")?.as_str());
    name.unwrap_or_default().to_owned()
}

/// Information that a format carries besides the definition.
#[derive(Debug, Default)]
pub(super) struct Extras {
    pub(super) etag: Option<String>,
    pub(super) started: Option<bool>,
    pub(super) notices: Vec<Notice>,
}

/// Canonicalises a definition, converting it to v4 if needed.
pub(super) fn finish(
    mut document: JsonObject,
    format: DocumentFormat,
    extras: Extras,
) -> Result<SourceDocument, Vec<Violation>> {
    let Extras {
        etag,
        started,
        mut notices,
    } = extras;
    if let Some(version) = other_version(&document) {
        if !gravitee_v2::is_converted(&version) {
            let name = document
                .get("name")
                .and_then(Value::as_str)
                .unwrap_or_default()
                .to_owned();
            let kind = format!("API definition of version {version} (only v4 and v2 can be read)");
            return Ok(SourceDocument::Unsupported { kind, name });
        }
        document = gravitee_v2::convert(document, &mut notices)?;
    }
    let started = started.or_else(|| take_state(&mut document));
    canonical::canonicalise(&mut document, &mut notices);
    if document
        .get("state")
        .is_some_and(|state| !state.is_null() && state != "")
    {
        let message = "neither started nor stopped; it is kept but has no effect";
        notices.push(Notice::new(NoticeCode::UnknownField, "state", message));
    }
    let text = |name: &str| {
        document
            .get(name)
            .and_then(Value::as_str)
            .map(str::to_owned)
    };
    let (id, name) = (
        text("id").filter(|id| !id.is_empty()),
        text("name").unwrap_or_default(),
    );
    Ok(SourceDocument::Api(ApiDocument {
        id,
        name,
        canonical: Value::Object(document),
        desired_started: started,
        etag,
        format,
        edition: Edition::V1,
        notices,
        defaulted: Vec::new(),
    }))
}

/// The version of a definition that is not v4.
fn other_version(document: &JsonObject) -> Option<String> {
    let text = |name: &str| document.get(name).and_then(Value::as_str);
    match text("definitionVersion").or_else(|| text("gravitee")) {
        Some(version)
            if is_same_label(version, "v4") || version == canonical::DEFINITION_VERSION =>
        {
            None
        }
        Some(version) => Some(version.to_owned()),
        None => document.contains_key("proxy").then(|| "2.0.0".to_owned()),
    }
}

/// Removes runtime state from a definition and returns whether the API is started.
fn take_state(document: &mut JsonObject) -> Option<bool> {
    document.shift_remove("deploymentState");
    let state = document.get("state").and_then(Value::as_str)?;
    let is_known = |names: &[&str]| names.iter().any(|name| is_same_label(name, state));
    let started = if is_known(&["started"]) {
        true
    } else if is_known(&["stopped", "stopping", "closed", "initialized"]) {
        false
    } else {
        return None;
    };
    document.shift_remove("state");
    Some(started)
}
