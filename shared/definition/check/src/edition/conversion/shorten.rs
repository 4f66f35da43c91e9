//! Applies the edits that do not change what the reader makes of a manifest.

use serde_json::Value;
use tidegate_model::{Api, Kind, SourceDocument, schema::Shape};

use super::{
    edit::{Edit, SPEC},
    flows, omissions, short_forms,
};
use crate::edition::{manifest::read_unchecked, upgrade::changed_defaults};

/// How often one list of edits may have the manifest read. The edits that remain are skipped.
const READS_MAX: usize = 200;

/// Where a manifest can have its ID.
const ID_POINTERS: [&str; 2] = ["/metadata/id", "/spec/id"];

/// The fields that an API begins with.
const FIRST_FIELDS: [&str; 10] = [
    "type",
    "apiVersion",
    "description",
    "host",
    "port",
    "path",
    "listeners",
    "cors",
    "target",
    "endpointGroups",
];

/// Shortens a `tidegate/v2` manifest that has only long forms.
pub(super) fn shorten(manifest: &mut Value, kind: Kind, shape: Shape) {
    let Some(meaning) = Meaning::of(manifest) else {
        return;
    };
    let has_id = ID_POINTERS
        .iter()
        .any(|pointer| manifest.pointer(pointer).is_some_and(Value::is_string));
    let mut attempt = |propose: &dyn Fn(&Value) -> Vec<Edit>| {
        let edits = propose(&manifest[SPEC]);
        apply_neutral(manifest, &meaning, &edits);
    };
    attempt(&|spec| omissions::edition_defaults(kind, spec, has_id));
    if kind != Kind::Api {
        return;
    }
    attempt(&|spec| omissions::common_defaults(spec, shape));
    for pattern in omissions::INFERRED {
        attempt(&|spec| omissions::inferred(spec, pattern));
    }
    attempt(&omissions::plain_types);
    attempt(&flows::propose_limits);
    attempt(&flows::propose_targets);
    attempt(&short_forms::propose_cors);
    attempt(&short_forms::propose);
    for pattern in flows::IMPLIED {
        let implied = |spec: &Value| {
            flows::in_flows(spec, pattern)
                .into_iter()
                .map(|(path, _)| Edit::Omit(path))
                .collect()
        };
        attempt(&implied);
    }
    attempt(&flows::propose_urls);
    if let Value::Object(fields) = &mut manifest[SPEC] {
        let mut rest = std::mem::take(fields);
        fields.extend(
            FIRST_FIELDS
                .into_iter()
                .filter_map(|name| rest.shift_remove_entry(name)),
        );
        fields.extend(rest);
    }
}

/// Nearly all edits are neutral, so they are tried together, and halved to find the others.
fn apply_neutral(manifest: &mut Value, meaning: &Meaning, edits: &[Edit]) {
    let mut pending = vec![edits];
    for _ in 0..READS_MAX {
        let Some(batch) = pending.pop().filter(|batch| !batch.is_empty()) else {
            return;
        };
        let mut edited = manifest.clone();
        for edit in batch {
            edit.apply(&mut edited[SPEC]);
        }
        if Meaning::of(&edited).as_ref() == Some(meaning) {
            *manifest = edited;
        } else if batch.len() > 1 {
            let (first, second) = batch.split_at(batch.len() / 2);
            pending.extend([second, first]);
        }
    }
}

/// What the reader makes of a manifest.
#[derive(PartialEq)]
enum Meaning {
    Api(Box<Api>),
    /// An asset, or an API that cannot be parsed until its templates are resolved.
    Canonical(Value),
}

impl Meaning {
    fn of(manifest: &Value) -> Option<Self> {
        let document = read_unchecked(manifest.clone()).ok()?;
        // `lint` would take such a manifest for an export of the previous release.
        if !changed_defaults(&document).is_empty() {
            return None;
        }
        match document {
            SourceDocument::Api(api) => Some(match Api::from_canonical(&api.canonical) {
                Ok(read) => Self::Api(Box::new(read)),
                Err(_violations) => Self::Canonical(api.canonical),
            }),
            SourceDocument::Asset(asset) => Some(Self::Canonical(asset.canonical)),
            _ => None,
        }
    }
}
