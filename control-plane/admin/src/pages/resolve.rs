//! Checks a valid page against the state, and replaces its references with IDs.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tidegate_control_access::Principal;
use tidegate_control_score::{PAGES_MAX, pages_of};
use tidegate_model::{
    Violation,
    access::Action,
    page::{DEPTH_MAX, Page, PageType},
};
use tidegate_state::StateReader;

use super::{
    PERMISSION, may_read, rendering,
    stored::{self, TREE_SIZE_MAX},
    target,
};
use crate::{
    AdminError,
    lookup::{self, existing},
    media,
};

/// The revision of a resource that the same request writes.
const UNCOMMITTED: u64 = u64::MAX;

/// Makes `document` the stored form of the page, without the fields that have their defaults.
pub(super) fn resolve(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &str,
    before: Option<&Value>,
    document: &mut Value,
) -> Result<(), AdminError> {
    let mut page = Page::read(document).map_err(AdminError::Invalid)?;
    let before = before
        .map(Page::read)
        .transpose()
        .map_err(AdminError::Invalid)?;
    let mut is_new_api = false;
    if !page.api.is_empty() {
        let unknown =
            || Violation::new("api", format!("{:?}", page.api), "the ID or name of an API");
        let api = existing(lookup::api(state, environment, &page.api))?.ok_or_else(unknown)?;
        (page.api, is_new_api) = (api.value.id, api.revision == UNCOMMITTED);
    }
    let is_readable = may_read(principal, environment, &page.api)?;
    match &before {
        // Two teams may choose the same name. A diff would also show the stored page.
        Some(before) if before.api != page.api || !is_readable => {
            let expected = "a name that no page of another API has";
            return Err(Violation::new("name", format!("{:?}", page.name), expected).into());
        }
        // The operations are checked only later, and the errors below tell about the API.
        None if !is_readable && !is_new_api => {
            principal.require(&target(environment, &page.api), PERMISSION, Action::Create)?;
        }
        _ => {}
    }
    check_limits(state, environment, before.as_ref(), &page)?;
    page.parent = folder(state, environment, before.as_ref(), &page)?;
    let api = Some(page.api.as_str()).filter(|id| !id.is_empty());
    for (index, file) in page.attached_media.iter().enumerate() {
        media::require(
            state,
            environment,
            api,
            &format!("attachedMedia[{index}].hash"),
            &file.hash,
        )?;
    }
    // Metadata that has been removed since must not keep a page from being moved or unpublished.
    if before.as_ref().is_none_or(|before| {
        before.template != page.template || before.contents().ne(page.contents())
    }) {
        // The error of a template can show its values, so only an author may run one.
        if !is_new_api {
            let action = before.map_or(Action::Create, |_| Action::Update);
            principal.require(&target(environment, &page.api), PERMISSION, action)?;
        }
        rendering::check_template(state, environment, &page)?;
    }
    let mut resolved = json!(page);
    if let (Some(resolved), Some(given)) = (resolved.as_object_mut(), document.as_object_mut()) {
        // The metadata of its manifest.
        given.retain(|field, _| field.starts_with("x-"));
        resolved.append(given);
    }
    *document = resolved;
    Ok(())
}

fn check_limits(
    state: &dyn StateReader,
    environment: &str,
    before: Option<&Page>,
    page: &Page,
) -> Result<(), AdminError> {
    let owner = if page.api.is_empty() {
        "the portal"
    } else {
        "an API"
    };
    if before.is_none()
        && stored::ids(state, environment, &stored::tree_prefix(&page.api))?.len() >= TREE_SIZE_MAX
    {
        let message = format!("{owner} has at most {TREE_SIZE_MAX} pages and folders");
        return Err(AdminError::precondition("LIMIT", message));
    }
    let becomes_description =
        page.kind.is_description() && before.is_none_or(|before| !before.kind.is_description());
    if becomes_description && pages_of(state, environment, &page.api)?.len() >= PAGES_MAX {
        let message = format!("{owner} has at most {PAGES_MAX} pages in OpenAPI and AsyncAPI");
        return Err(AdminError::precondition("LIMIT", message));
    }
    Ok(())
}

/// Returns the ID of the folder of a page; empty at the top.
fn folder(
    state: &dyn StateReader,
    environment: &str,
    before: Option<&Page>,
    page: &Page,
) -> Result<String, AdminError> {
    if page.parent.is_empty() {
        return Ok(String::new());
    }
    let wrong = |expected: &str| {
        Err(Violation::new("parent", format!("{:?}", page.parent), expected).into())
    };
    let ancestry = stored::ancestry(state, environment, &page.parent)?;
    let Some(folder) = ancestry
        .first()
        .filter(|found| found.kind == PageType::Folder && found.api == page.api)
    else {
        return wrong("the ID or name of a folder of the same API");
    };
    let mut height = 0;
    if let Some(moved) =
        before.filter(|before| before.kind == PageType::Folder && before.parent != folder.id)
    {
        if ancestry.iter().any(|above| above.id == moved.id) {
            return wrong("a folder outside of this one");
        }
        let mut levels = BTreeMap::from([(moved.id.clone(), 0)]);
        for outline in stored::tree(state, environment, &page.api)? {
            if let Some(level) = levels.get(&outline.value.page.parent).copied() {
                height = height.max(level + 1);
                levels.insert(outline.value.page.id, level + 1);
            }
        }
    }
    if ancestry.len() + height > DEPTH_MAX {
        return wrong(&format!("at most {DEPTH_MAX} levels of folders"));
    }
    Ok(folder.id.clone())
}
