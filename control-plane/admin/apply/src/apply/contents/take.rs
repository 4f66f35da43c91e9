//! Takes pages and files out of a definition.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::{Value, json};
use tidegate_control_admin_core::{
    AdminError,
    definition::{set_fields, text},
};
use tidegate_control_admin_portal::{media, pages};
use tidegate_control_score::PAGES;
use tidegate_model::{
    Notice, NoticeCode,
    access::Action,
    lenient::Lenient as _,
    lenient_structs,
    page::{Page, from_gravitee},
};
use tidegate_state::{ApiId, Collection as _, EnvironmentId, StateReader};

use super::{
    super::batch::Batch,
    entries::Entries,
    files::{File, Hashes},
    identity::link_terms,
    reference::{self, SEPARATE, is_reference},
};

pub(super) const PAGES_FIELD: &str = "pages";
pub(super) const MEDIA_FIELD: &str = "apiMedia";
/// Maximum number of entries of `pages` that are read, with translations.
const PAGES_MAX: usize = 2000;
/// Maximum number of files that one definition stores. Each counts the files of the environment.
const FILES_MAX: usize = 200;

/// Why entries cannot be stored, by the index of their document, their field and their position.
pub(in crate::apply) type Rejected = BTreeMap<(usize, &'static str, usize), String>;

/// The pages and files that one definition asks for.
#[derive(Default)]
pub(in crate::apply) struct Contents {
    /// The index of the document.
    pub(crate) index: usize,
    pub(crate) api: String,
    pub(crate) files: Vec<File>,
    /// With the positions of their entries, parents first. The name of a new one may be taken.
    pub(crate) pages: Vec<(usize, Page)>,
    /// The IDs of the stored or new pages that the definition has, also where it cannot change them.
    pub(crate) described: BTreeSet<String>,
}

/// One definition, while its entries are taken.
pub(super) struct Import<'a> {
    pub(crate) state: &'a dyn StateReader,
    pub(crate) environment: &'a EnvironmentId,
    rejected: &'a Rejected,
    /// The IDs of the pages of the request's earlier documents.
    pub(crate) earlier: &'a BTreeSet<String>,
    pub(super) contents: Contents,
    hashes: Hashes,
    /// The attachments without a file, by the position of their entry.
    missing: BTreeMap<usize, Vec<Value>>,
    notices: Vec<Notice>,
}

impl Batch<'_> {
    /// Takes the entries that can be stored out of `document`, which replaces `before`. Returns the notices.
    pub(in crate::apply) fn take_contents(
        &mut self,
        index: usize,
        document: &mut Value,
        before: Option<&Value>,
    ) -> Result<Vec<Notice>, AdminError> {
        let has = |field: &&str| {
            document[*field]
                .as_array()
                .is_some_and(|all| !all.is_empty())
        };
        let Some(first) = [PAGES_FIELD, MEDIA_FIELD].into_iter().find(has) else {
            return Ok(Vec::new());
        };
        let count = document[PAGES_FIELD].as_array().map_or(0, Vec::len);
        if count > PAGES_MAX {
            let cause = format!("there are more than {PAGES_MAX} pages");
            return Ok(vec![left_out(first, &cause)]);
        }
        let mut import = Import {
            state: self.state,
            environment: &self.parsed.environment,
            rejected: self.rejected,
            earlier: &self.page_ids,
            contents: Contents {
                index,
                api: text(document, "id").unwrap_or_default().to_owned(),
                ..Contents::default()
            },
            hashes: Hashes::default(),
            missing: BTreeMap::new(),
            notices: Vec::new(),
        };
        let target = pages::target(import.environment, &ApiId::unchecked(&import.contents.api));
        let rights = self.principal.rights(&target)?;
        let may = |action| before.is_none() || rights.allows(pages::PERMISSION, action);
        let is_as_before = before.is_some_and(|before| {
            let is_same = |field: &&str| before[*field] == document[*field];
            [PAGES_FIELD, MEDIA_FIELD].iter().all(is_same)
        });
        // Also for a caller who only reads: plans then keep their terms, and no page is pruned.
        if may(Action::Read) {
            let files = import.take_files(take_list(document, MEDIA_FIELD));
            let entries = import.take_pages(take_list(document, PAGES_FIELD), document, before)?;
            for (field, rest) in [(MEDIA_FIELD, files), (PAGES_FIELD, entries)] {
                put_back(document, field, rest, before);
            }
        }
        let (mut contents, mut notices) = (import.contents, import.notices);
        if ![Action::Read, Action::Create, Action::Update]
            .into_iter()
            .all(may)
        {
            // Entries in the draft would be stored with the rights of the next caller who applies it.
            restore(document, before);
            (contents.files, contents.pages) = (Vec::new(), Vec::new());
            let message = "ignored: you may not change the documentation of the API";
            let notice = Notice::new(NoticeCode::PageLeftOut, first, message);
            notices = Vec::from_iter((!is_as_before).then_some(notice));
        }
        self.page_ids.extend(contents.described.iter().cloned());
        self.contents.push(contents);
        Ok(notices)
    }
}

impl Import<'_> {
    fn rejection(&self, field: &'static str, position: usize) -> Option<&String> {
        self.rejected.get(&(self.contents.index, field, position))
    }

    /// Returns the entries that stay.
    fn take_files(&mut self, entries: Vec<Value>) -> Vec<Value> {
        let mut rest = Vec::new();
        for (position, entry) in entries.into_iter().enumerate() {
            let file = match self.rejection(MEDIA_FIELD, position) {
                Some(cause) => Err(cause.clone()),
                None if position >= FILES_MAX => {
                    Err(format!("there are more than {FILES_MAX} files"))
                }
                None => File::read(position, &entry),
            };
            match file {
                Ok(file) => {
                    let old = text(&entry, "hash").filter(|old| !old.is_empty());
                    for known in [old.unwrap_or(&file.hash), &file.hash] {
                        self.hashes
                            .0
                            .insert(known.to_ascii_lowercase(), file.hash.clone());
                    }
                    self.contents.files.push(file);
                }
                Err(cause) => {
                    self.notices
                        .push(left_out(&format!("{MEDIA_FIELD}[{position}]"), &cause));
                    rest.push(entry);
                }
            }
        }
        rest
    }

    /// Returns the entries that stay. They, and the plans of `document`, then refer to pages by their IDs here.
    fn take_pages(
        &mut self,
        entries: Vec<Value>,
        document: &mut Value,
        before: Option<&Value>,
    ) -> Result<Vec<Value>, AdminError> {
        let (references, entries): (Vec<_>, Vec<_>) = entries.into_iter().partition(is_reference);
        let mut references: BTreeMap<_, _> = references.iter().map(reference::read).collect();
        let known = Entries::of(&entries);
        let mut normalised = Vec::new();
        for (position, entry) in entries.iter().enumerate() {
            let mut page = known.normalised(position, entry);
            self.relink(position, &mut page)?;
            normalised.push(page);
        }
        let (converted, notices) =
            from_gravitee(text(document, "name").unwrap_or_default(), &normalised);
        let causes = notices
            .into_iter()
            .map(|one| (one.path, one.message))
            .collect();
        let converted = converted.into_iter();
        let converted =
            converted.filter_map(|(position, page)| Some((position.parse::<usize>().ok()?, page)));
        let mut pages = self.identify(converted.collect(), &entries, &known)?;
        link_terms(document, before, &known, &pages);
        for (at, page) in &mut pages {
            if let Some(notice) = unknown_parent(*at, &entries[*at], page) {
                // The missing folder may be what limits its readers.
                page.published = false;
                self.notices.push(notice);
            }
        }

        let ids: BTreeMap<usize, String> = pages
            .iter()
            .map(|(at, page)| (*at, page.id.clone()))
            .collect();
        let (mut rest, made) = self.remaining(entries, &normalised, &known, &ids, causes);
        let listed = before.and_then(|before| before[PAGES_FIELD].as_array());
        let listed = listed.into_iter().flatten();
        let listed: BTreeSet<_> = listed.filter_map(|entry| text(entry, "id")).collect();
        for (id, (reference, is_separate)) in made {
            let stays_separate = is_separate
                && reference::is_bare(&reference)
                && !listed.contains(id.as_str())
                && PAGES.get(self.state, self.environment, &id)?.is_some();
            if !stays_separate {
                references.insert(id, reference);
            }
        }
        let is_kept =
            |(position, _): &(usize, Page)| self.rejection(PAGES_FIELD, *position).is_none();
        let pages = pages.into_iter().filter(is_kept).collect();
        self.contents.pages = pages;
        self.contents.described = ids
            .into_values()
            .chain(references.keys().cloned())
            .collect();
        rest.extend(references.into_values());
        Ok(rest)
    }

    /// Returns the entries that are no pages, and by ID the references to those that are, with whether they are marked
    /// as [`SEPARATE`]. `ids` has the pages by position, and `causes` why entries cannot be converted, by path.
    fn remaining(
        &mut self,
        entries: Vec<Value>,
        normalised: &[Value],
        known: &Entries,
        ids: &BTreeMap<usize, String>,
        mut causes: BTreeMap<String, String>,
    ) -> (Vec<Value>, BTreeMap<String, (Value, bool)>) {
        let (mut rest, mut references) = (Vec::new(), BTreeMap::new());
        let mut translations = Vec::new();
        for (position, mut entry) in entries.into_iter().enumerate() {
            let (path, parent) = (format!("{PAGES_FIELD}[{position}]"), known.parent(&entry));
            let id = ids.get(&position);
            // A translation is rejected with its page.
            let page = id.map_or(parent, |_| Some(position));
            let rejection = page.and_then(|page| self.rejection(PAGES_FIELD, page));
            let cause = causes.remove(&path).or_else(|| Some(rejection?.clone()));
            let is_rejected = rejection.is_some();
            let has_source = entry["source"].is_object();
            if has_source && (cause.is_none() || text(&entry, "content").is_none()) {
                let message = "its source is kept in the definition, and never fetched";
                self.notices
                    .push(Notice::new(NoticeCode::PageFileMissing, path, message));
            } else if let Some(cause) = &cause {
                self.notices.push(left_out(&path, cause));
            }
            let missing = self.missing.remove(&position).unwrap_or_default();
            if cause.is_none() {
                if let Some(id) = id {
                    let reference = reference::new(id, &entry, &missing);
                    references.insert(id.clone(), (reference, entry[SEPARATE] == true));
                } else if let Some(page) = parent.and_then(|parent| ids.get(&parent)) {
                    translations.push((page, entry));
                }
                continue;
            }
            if is_rejected && !self.hashes.0.is_empty() {
                keep_links(&mut entry, &normalised[position], &missing);
            }
            if let Some(fields) = entry.as_object_mut() {
                if let Some(parent) = parent.and_then(|parent| ids.get(&parent)) {
                    fields.shift_remove("parent");
                    fields.insert("parentId".to_owned(), json!(parent));
                }
                fields.extend(id.map(|id| ("id".to_owned(), json!(id))));
            }
            rest.push(entry);
        }
        for (page, translation) in translations {
            if let Some((reference, _)) = references.get_mut(page) {
                reference::add_translation(reference, &translation);
            }
        }
        (rest, references)
    }

    /// Points the content and the attachments of an entry at the files here, and drops attachments without one.
    fn relink(&mut self, position: usize, page: &mut Value) -> Result<(), AdminError> {
        if let Some(content) = text(page, "content").filter(|_| !self.hashes.0.is_empty()) {
            page["content"] = json!(self.hashes.relink(self.environment, content));
        }
        let mut attached = Vec::new();
        let attachments = &mut page["attachedMedia"];
        for file in attachments.as_array().into_iter().flatten() {
            let field = |names: [&str; 2]| names.into_iter().find_map(|name| text(file, name));
            let old = field(["hash", "mediaHash"])
                .unwrap_or_default()
                .to_ascii_lowercase();
            let name = field(["name", "mediaName"]);
            let stored = media::find(self.state, self.environment, Some(&self.contents.api), &old)?;
            match self
                .hashes
                .0
                .get(&old)
                .or(stored.as_ref().map(|stored| &stored.hash))
            {
                Some(hash) => attached.push(json!({"name": name, "hash": hash})),
                None => {
                    self.missing.entry(position).or_default().push(file.clone());
                    let message = format!(
                        "{:?} is not attached: its file is missing",
                        name.unwrap_or(&old)
                    );
                    self.notices.push(Notice::new(
                        NoticeCode::PageFileMissing,
                        format!("{PAGES_FIELD}[{position}]"),
                        message,
                    ));
                }
            }
        }
        *attachments = Value::Array(attached);
        Ok(())
    }
}

lenient_structs! {
    /// The fields of an entry that refer to files.
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Links<'a> {
        #[serde(skip_serializing_if = "str::is_empty")]
        content: &'a str = "content",
        #[serde(skip_serializing_if = "Vec::is_empty")]
        attached_media: Vec<&'a Value> = "attachedMedia",
    }
}

/// Gives an entry that stays the links and attachments of its `relinked` form, because its files leave the draft.
fn keep_links(entry: &mut Value, relinked: &Value, missing: &[Value]) {
    let mut links = Links::of(relinked);
    if !links.attached_media.is_empty() {
        links.attached_media.extend(missing);
    }
    set_fields(entry, &links);
}

fn take_list(document: &mut Value, field: &str) -> Vec<Value> {
    let list = document.get_mut(field).and_then(Value::as_array_mut);
    list.map(std::mem::take).unwrap_or_default()
}

/// Applying an export must leave the draft as it is, with an empty list or without one.
fn put_back(document: &mut Value, field: &str, rest: Vec<Value>, before: Option<&Value>) {
    let Some(fields) = document
        .as_object_mut()
        .filter(|fields| fields.get(field).is_some_and(Value::is_array))
    else {
        return;
    };
    let rest = Value::Array(rest);
    if rest == json!([]) && before.is_none_or(|before| before[field] != rest) {
        fields.shift_remove(field);
    } else {
        fields.insert(field.to_owned(), rest);
    }
}

/// Gives a document the entries that its stored draft has.
fn restore(document: &mut Value, before: Option<&Value>) {
    let Some(fields) = document.as_object_mut() else {
        return;
    };
    for field in [PAGES_FIELD, MEDIA_FIELD] {
        match before.and_then(|before| before.get(field)) {
            Some(stored) => fields.insert(field.to_owned(), stored.clone()),
            None => fields.shift_remove(field),
        };
    }
}

/// Returns a notice if an entry names a folder, and its page is in none.
fn unknown_parent(position: usize, entry: &Value, page: &Page) -> Option<Notice> {
    let mut named = ["parent", "parentId"]
        .into_iter()
        .filter_map(|field| Some((field, text(entry, field)?)));
    let (field, parent) = named.find(|(_, parent)| !["", "ROOT"].contains(parent))?;
    page.parent.is_empty().then(|| {
        let message = format!(
            "there is no folder {parent:?}, so the page is at the top, and is not published"
        );
        Notice::new(
            NoticeCode::UnknownParent,
            format!("{PAGES_FIELD}[{position}].{field}"),
            message,
        )
    })
}

fn left_out(path: &str, cause: &str) -> Notice {
    Notice::new(
        NoticeCode::PageLeftOut,
        path,
        format!("stays in the definition: {cause}"),
    )
}
