//! The parts of an export beside the definition: adds pages and media, and leaves out what is not wanted.

use std::collections::{BTreeMap, BTreeSet};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use tidegate_control_admin_core::{AdminError, definition::text};
use tidegate_control_admin_portal::{media, media::Media, pages};
use tidegate_control_rights::Principal;
use tidegate_model::{
    ErrorCode,
    document::{DocumentFormat, SOURCE_BYTES_MAX},
    lenient::Lenient as _,
    limits::PAGE_SOURCE_BYTES_MAX,
    media::linked_hashes,
    outline::Outline,
    page::{Page, STORED_MARK, TemplateMode, to_gravitee},
};
use tidegate_state::{ApiId, EnvironmentId, StateReader};

use crate::apply::contents::{FILE_NAME, KEY, SEPARATE, TEMPLATE, is_reference, keys, restore};

/// Maximum size of the pages and media of an export, so that it can be imported.
const CONTENTS_BYTES_MAX: usize = PAGE_SOURCE_BYTES_MAX - SOURCE_BYTES_MAX;
/// Stands for the fields that the stored draft lacks, and that an export spells out.
pub(super) const OLD_DEFAULTS: &str = "x-tidegate-old-defaults";
/// What a request can exclude, with the fields of the canonical document.
const PARTS: [(&str, &[&str]); 8] = [
    ("defaults", &[OLD_DEFAULTS]),
    ("groups", &["groups"]),
    ("media", &["apiMedia"]),
    ("members", &["members"]),
    ("metadata", &["metadata"]),
    ("pages", &["pages"]),
    ("plans", &["plans"]),
    // All stored pages and files. The draft's references to them stay.
    ("stored", &[STORED_MARK]),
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
    /// The IDs of the pages that the caller does not see.
    hidden: BTreeSet<String>,
    files: BTreeMap<String, Media>,
}

impl ApiContents {
    /// Reads those that the caller sees, who must have the permission to read the documentation.
    pub(crate) fn read(
        state: &dyn StateReader,
        principal: &Principal<'_>,
        environment: &EnvironmentId,
        api: &ApiId,
    ) -> Result<Self, AdminError> {
        let (mut pages, mut hidden) = (Vec::new(), BTreeSet::new());
        for page in pages::all_of(state, environment, api)? {
            match pages::may_read_page(state, principal, environment, &page.id)? {
                Some(true) => pages.push(page),
                _ => hidden.extend([page.id]),
            }
        }
        // A file that none of these pages uses may belong to a hidden one.
        let own = media::of_api(state, environment, &api.clone())?.into_iter();
        let own = own.filter(|_| hidden.is_empty());
        let mut files: BTreeMap<_, _> = own.map(|file| (file.hash.clone(), file)).collect();
        for hash in used_files(&pages) {
            files.extend(
                media::find(state, environment, Some(api), &hash)?.map(|file| (hash, file)),
            );
        }
        Ok(Self {
            pages,
            hidden,
            files,
        })
    }

    /// Returns those that the export of a draft has; `None` if it has the draft as it is.
    pub(super) fn exported(
        mut self,
        draft: &Value,
        format: DocumentFormat,
        excluded: &BTreeSet<&str>,
    ) -> Option<Self> {
        // In the native format, other pages are manifests of their own. Editing uses it, so it is never too large.
        let is_native = format == DocumentFormat::Native;
        if is_native {
            self = self.referred_by(draft);
        }
        if excluded.contains("pages") {
            self.pages.clear();
        }
        if excluded.contains("apiMedia") || (is_native && !self.fits()) {
            self.files.clear();
        }
        (!is_native || self.fits()).then_some(self)
    }

    /// Leaves out the pages that a draft does not refer to, and the files that only they use.
    fn referred_by(mut self, draft: &Value) -> Self {
        let entries = Outline::of(draft).pages.iter();
        let references = entries.filter(|entry| is_reference(entry));
        let ids: BTreeSet<_> = references.filter_map(|entry| text(entry, "id")).collect();
        let is_separate = |page: &mut Page| !ids.contains(page.id.as_str());
        let separate: Vec<_> = self.pages.extract_if(.., is_separate).collect();
        for hash in used_files(&separate).difference(&used_files(&self.pages)) {
            self.files.remove(hash);
        }
        self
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
        environment: &EnvironmentId,
        format: DocumentFormat,
        document: &mut Value,
    ) -> Result<(), AdminError> {
        if !self.fits() {
            let message = format!(
                "the pages and media of the API exceed {CONTENTS_BYTES_MAX} bytes: exclude one of them"
            );
            return Err(AdminError::precondition(ErrorCode::Limit, message));
        }
        let kept = Outline::of(document).pages;
        if !self.pages.is_empty() || kept.iter().any(is_reference) {
            let mut entries = self.entries(document);
            if format == DocumentFormat::Gko {
                name_parents(&mut entries);
            }
            document["pages"] = Value::Array(entries);
            self.identify_terms(document);
        }
        if !self.files.is_empty() {
            let listed = &mut document["apiMedia"];
            let mut entries = listed.as_array().cloned().unwrap_or_default();
            for file in self.files.values() {
                let (kind, subtype) = file.content_type.split_once('/').unwrap_or_default();
                entries.push(json!({
                    "hash": file.hash, "type": kind, "subType": subtype, "fileName": file.name, "size": file.size,
                    "data": STANDARD.encode(media::content(state, environment, file)?),
                }));
            }
            *listed = Value::Array(entries);
        }
        Ok(())
    }

    fn entries(&self, document: &Value) -> Vec<Value> {
        let ids: BTreeSet<_> = self.pages.iter().map(|page| page.id.as_str()).collect();
        let kept = Outline::of(document).pages.iter();
        let (of_pages, others): (Vec<_>, Vec<_>) =
            kept.partition(|entry| text(entry, "id").is_some_and(|id| ids.contains(id)));
        let of_pages = of_pages
            .into_iter()
            .filter_map(|entry| Some((text(entry, "id")?, entry)));
        let of_pages: BTreeMap<_, _> = of_pages.collect();
        let (references, others): (Vec<_>, Vec<_>) =
            others.into_iter().partition(|entry| is_reference(entry));
        let mut entries: Vec<Value> = others.into_iter().cloned().collect();
        for page in &self.pages {
            let first = entries.len();
            entries.extend(to_gravitee(page));
            match of_pages.get(page.id.as_str()) {
                Some(kept) => restore(&mut entries[first..], kept),
                None => entries[first][SEPARATE] = json!(true),
            }
            let entry = &mut entries[first];
            if !page.file_name.is_empty() {
                entry[FILE_NAME] = json!(page.file_name);
            }
            if page.template == TemplateMode::None {
                entry[TEMPLATE] = json!("none");
            }
        }
        // The other references are to deleted pages.
        let is_hidden =
            |entry: &&Value| text(entry, "id").is_some_and(|id| self.hidden.contains(id));
        entries.extend(references.into_iter().filter(is_hidden).cloned());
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

/// Returns the hashes of the files that pages attach or link.
fn used_files(pages: &[Page]) -> BTreeSet<String> {
    let mut used = BTreeSet::new();
    for page in pages {
        used.extend(page.attached_media.iter().map(|file| file.hash.clone()));
        used.extend(
            page.contents()
                .flat_map(|(_, content)| linked_hashes(content)),
        );
    }
    used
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
