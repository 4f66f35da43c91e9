//! The parts of an export beside the definition: adds pages and media, and leaves out what is not wanted.

use std::collections::{BTreeMap, BTreeSet};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use tidegate_control_access::Principal;
use tidegate_model::{
    document::{DocumentFormat, SOURCE_BYTES_MAX},
    media::linked_hashes,
    page::{PAGE_SOURCE_BYTES_MAX, Page, TemplateMode, to_gravitee},
};
use tidegate_state::StateReader;

use super::{
    apply::contents::{FILE_NAME, KEY, TEMPLATE, keys},
    text,
};
use crate::{
    AdminError,
    media::{self, Media},
    pages,
};

/// Maximum size of the pages and media of an export, so that it can be imported.
const CONTENTS_BYTES_MAX: usize = PAGE_SOURCE_BYTES_MAX - SOURCE_BYTES_MAX;
/// What a request can exclude, with the fields of the canonical document.
const PARTS: [(&str, &[&str]); 6] = [
    ("groups", &["groups"]),
    ("media", &["apiMedia"]),
    ("members", &["members"]),
    ("metadata", &["metadata"]),
    ("pages", &["pages", "apiMedia"]),
    ("plans", &["plans"]),
];

/// Returns the fields that have these parts.
pub(super) fn excluded_fields(parts: &[String]) -> Result<BTreeSet<&'static str>, AdminError> {
    let mut fields = BTreeSet::new();
    for part in parts {
        let found = PARTS
            .iter()
            .find(|(name, _)| name.eq_ignore_ascii_case(part));
        let unknown = || {
            AdminError::field(
                "exclude",
                &format!("some of {}", PARTS.map(|(name, _)| name).join(", ")),
            )
        };
        fields.extend(found.ok_or_else(unknown)?.1);
    }
    Ok(fields)
}

/// The pages of an API, and the files that it has or that they use.
pub(crate) struct ApiContents {
    pages: Vec<Page>,
    files: BTreeMap<String, Media>,
}

impl ApiContents {
    /// Reads those that the caller sees, who must have the permission to read the documentation.
    pub(crate) fn read(
        state: &dyn StateReader,
        principal: &Principal<'_>,
        environment: &str,
        api: &str,
    ) -> Result<Self, AdminError> {
        let (mut pages, mut sees_all) = (Vec::new(), true);
        for page in pages::all_of(state, environment, api)? {
            match pages::may_read_page(state, principal, environment, &page.id)? {
                Some(true) => pages.push(page),
                _ => sees_all = false,
            }
        }
        // A file that none of these pages uses may belong to a hidden one.
        let own = media::of_api(state, environment, api)?.into_iter();
        let own = own.filter(|_| sees_all);
        let mut files: BTreeMap<_, _> = own.map(|file| (file.hash.clone(), file)).collect();
        let mut used = BTreeSet::new();
        for page in &pages {
            used.extend(page.attached_media.iter().map(|file| file.hash.clone()));
            used.extend(
                page.contents()
                    .flat_map(|(_, content)| linked_hashes(content)),
            );
        }
        for hash in used {
            files.extend(
                media::find(state, environment, Some(api), &hash)?.map(|file| (hash, file)),
            );
        }
        Ok(Self { pages, files })
    }

    pub(crate) fn without_files(self) -> Self {
        Self {
            files: BTreeMap::new(),
            ..self
        }
    }

    /// Returns whether an export can have them.
    pub(crate) fn fits(&self) -> bool {
        let pages = self
            .pages
            .iter()
            .map(|page| json!(page).to_string().len() as u64);
        // In base64.
        let files = self.files.values().map(|file| file.size.div_ceil(3) * 4);
        pages.chain(files).sum::<u64>() <= CONTENTS_BYTES_MAX as u64
    }

    /// Adds them to a canonical document, after the entries that its draft has kept.
    pub(crate) fn add_to(
        &self,
        state: &dyn StateReader,
        environment: &str,
        format: DocumentFormat,
        document: &mut Value,
    ) -> Result<(), AdminError> {
        if !self.fits() {
            let message = format!(
                "the pages and media of the API exceed {CONTENTS_BYTES_MAX} bytes: exclude one of them"
            );
            return Err(AdminError::precondition("LIMIT", message));
        }
        if !self.pages.is_empty() {
            let mut entries = self.entries(document);
            if format == DocumentFormat::Gko {
                name_parents(&mut entries);
            }
            document["pages"] = Value::Array(entries);
            self.identify_terms(document);
        }
        if !self.files.is_empty() {
            let mut entries = document["apiMedia"].as_array().cloned().unwrap_or_default();
            for file in self.files.values() {
                let (kind, subtype) = file.content_type.split_once('/').unwrap_or_default();
                entries.push(json!({
                    "hash": file.hash, "type": kind, "subType": subtype, "fileName": file.name, "size": file.size,
                    "data": STANDARD.encode(media::content(state, environment, file)?),
                }));
            }
            document["apiMedia"] = Value::Array(entries);
        }
        Ok(())
    }

    fn entries(&self, document: &Value) -> Vec<Value> {
        let ids: BTreeSet<_> = self.pages.iter().map(|page| page.id.as_str()).collect();
        let kept = document["pages"].as_array().into_iter().flatten();
        let (of_pages, others): (Vec<_>, Vec<_>) =
            kept.partition(|entry| text(entry, "id").is_some_and(|id| ids.contains(id)));
        let sources = of_pages
            .iter()
            .filter_map(|entry| Some((text(entry, "id")?, entry.get("source")?)));
        let sources: BTreeMap<_, _> = sources.collect();
        let mut entries: Vec<Value> = others.into_iter().cloned().collect();
        for page in &self.pages {
            let first = entries.len();
            entries.extend(to_gravitee(page));
            let entry = &mut entries[first];
            if let Some(source) = sources.get(page.id.as_str()) {
                entry["source"] = (*source).clone();
            }
            if !page.file_name.is_empty() {
                entry[FILE_NAME] = json!(page.file_name);
            }
            if page.template == TemplateMode::None {
                entry[TEMPLATE] = json!("none");
            }
        }
        entries
    }

    /// Makes plans name their terms by ID, because entries do not have the names of pages.
    fn identify_terms(&self, document: &mut Value) {
        let plans = document.get_mut("plans").and_then(Value::as_array_mut);
        for terms in plans
            .into_iter()
            .flatten()
            .filter_map(|plan| plan.get_mut("generalConditions"))
        {
            if let Some(page) = self.pages.iter().find(|page| *terms == page.name) {
                *terms = json!(page.id);
            }
        }
    }
}

/// Adds `parent`, the key of the folder in an operator manifest.
fn name_parents(entries: &mut [Value]) {
    let keys = keys(entries);
    let ids = entries
        .iter()
        .map(|entry| text(entry, "id").map(str::to_owned));
    let by_id: BTreeMap<_, _> = ids
        .zip(&keys)
        .filter_map(|(id, key)| Some((id?, key)))
        .collect();
    for (entry, key) in entries
        .iter_mut()
        .zip(&keys)
        .filter(|(entry, _)| entry.is_object())
    {
        entry[KEY] = json!(key);
        if let Some(parent) = text(entry, "parentId").and_then(|id| by_id.get(id)) {
            entry["parent"] = json!(parent);
        }
    }
}
