//! Decides which stored page an entry is, so that importing it again changes nothing.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use tidegate_control_admin_core::{
    AdminError,
    definition::{plan_id, plans_of, text},
    mint,
};
use tidegate_control_admin_portal::pages;
use tidegate_control_score::PAGES;
use tidegate_model::{
    ApiId,
    page::{Page, PageType, TemplateMode, to_gravitee},
};
use tidegate_state::Collection as _;

use super::{
    entries::{Entries, FILE_NAME, TEMPLATE},
    take::Import,
};

impl Import<'_> {
    /// Gives each page its ID: that of the stored page with the entry's ID, or with its title in its folder, or a new one.
    pub(crate) fn identify(
        &self,
        mut converted: Vec<(usize, Page)>,
        entries: &[Value],
        known: &Entries,
    ) -> Result<Vec<(usize, Page)>, AdminError> {
        let api = &self.contents.api;
        let stored =
            pages::all_of(self.state, self.environment, &ApiId::unchecked(api))?.into_iter();
        let mut stored: BTreeMap<_, _> = stored.map(|page| (page.id.clone(), page)).collect();
        let folders = stored.values().filter(|page| page.kind == PageType::Folder);
        let folders: BTreeSet<_> = folders.map(|page| page.id.clone()).collect();
        // The second is for an ID that another API has, as in a copy.
        let candidates = |position: usize| {
            let own = text(&entries[position], "id").filter(|id| known.find(id) == Some(position));
            let derived = format!("{api}/{}", own.unwrap_or(&known.keys[position]));
            (
                own.filter(|id| ApiId::parse(*id).is_ok()),
                mint::resource_id("page", &derived),
            )
        };
        let mut matched = BTreeMap::new();
        for (position, _) in &converted {
            let (own, derived) = candidates(*position);
            let found = own
                .and_then(|id| stored.remove(id))
                .or_else(|| stored.remove(&derived));
            matched.extend(found.map(|found| (*position, found)));
        }
        let mut ids_by_name = BTreeMap::<String, String>::new();
        for (position, page) in &mut converted {
            page.api.clone_from(&ApiId::unchecked(api));
            // An entry that stayed in the draft may be in a folder that did not.
            let folder = || folders.get(text(&entries[*position], "parentId")?);
            page.parent = ids_by_name
                .get(&page.parent)
                .or_else(folder)
                .cloned()
                .unwrap_or_default();
            let found = matched.remove(position).or_else(|| {
                let is_same = |other: &&Page| {
                    (&other.parent, other.kind, other.title(""))
                        == (&page.parent, page.kind, page.title(""))
                };
                let id = stored.values().find(is_same)?.id.clone();
                stored.remove(&id)
            });
            page.id = match (&found, candidates(*position)) {
                (Some(found), _) => found.id.clone(),
                (None, (Some(own), _)) if self.is_free(own)? => own.to_owned(),
                (None, (_, derived)) => derived,
            };
            ids_by_name.insert(page.name.clone(), page.id.clone());
            complete(page, &entries[*position], found);
        }
        Ok(converted)
    }

    fn is_free(&self, id: &str) -> Result<bool, AdminError> {
        Ok(!self.earlier.contains(id)
            && PAGES.get(self.state, self.environment, id)?.is_none()
            && PAGES.by_name(self.state, self.environment, id)?.is_none())
    }
}

/// Adds what Gravitee's form does not have: from the entry's extensions, and from the stored page.
fn complete(page: &mut Page, entry: &Value, stored: Option<Page>) {
    let file_name = text(entry, FILE_NAME);
    if let Some(stored) = stored {
        if to_gravitee(&stored) == to_gravitee(page) {
            *page = stored;
        } else {
            (page.name, page.file_name, page.template) =
                (stored.name, stored.file_name, stored.template);
        }
    }
    if let Some(file_name) = file_name {
        file_name.clone_into(&mut page.file_name);
    }
    if entry[TEMPLATE] == "none" {
        page.template = TemplateMode::None;
    }
}

/// Makes the `generalConditions` of each plan the ID of its page here, unless the stored plan has that page's name.
pub(super) fn link_terms(
    document: &mut Value,
    before: Option<&Value>,
    known: &Entries,
    pages: &[(usize, Page)],
) {
    const FIELD: &str = "generalConditions";
    let stored = before.map(plans_of);
    let plans = document.get_mut("plans").and_then(Value::as_array_mut);
    for plan in plans.into_iter().flatten() {
        let position = text(plan, FIELD).and_then(|reference| known.find(reference));
        let Some((_, page)) = pages.iter().find(|(at, _)| Some(*at) == position) else {
            continue;
        };
        let mut stored = stored.into_iter().flatten();
        let is_named =
            stored.any(|other| plan_id(other) == plan_id(plan) && other[FIELD] == page.name);
        plan[FIELD] = json!(if is_named { &page.name } else { &page.id });
    }
}
