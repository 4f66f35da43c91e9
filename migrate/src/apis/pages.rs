//! Maps the rules for who can read a page.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use tidegate_migration_item::{PageExposure, PageRule};
use tidegate_model::{lenient::Lenient as _, lenient_structs};

use super::{
    findings::Findings,
    json::{list, list_mut, remove, set, text},
};
use crate::{identity::Directory, source::Api};

/// Fields that repeat others, or that change while the page does not.
const DROPPED_FIELDS: &[&str] = &[
    "contentRevision",
    "contentRevisionId",
    "excluded_groups",
    "generalConditions",
    "lastModificationDate",
    "updatedAt",
];

lenient_structs! {
    struct Audience<'a> {
        name: &'a str = "name",
        published: bool = "published",
        visibility: &'a str = "visibility",
        controls: Vec<Control<'a>> = "accessControls",
        excludes: bool = "excludedAccessControls",
    }

    struct Control<'a> {
        kind: &'a str = "referenceType",
        id: &'a str = "referenceId",
    }
}

/// Rewrites the pages of a draft, and returns who can read each.
pub(super) fn map(
    draft: &mut Value,
    api: &Api,
    directory: &Directory,
    findings: &mut Findings<'_>,
) -> BTreeMap<String, PageExposure> {
    remove_empty_system_folders(draft);
    let terms: BTreeSet<_> = list(draft, "plans")
        .iter()
        .map(|plan| text(plan, "generalConditions").to_owned())
        .collect();
    let mut exposure = BTreeMap::new();
    for page in list_mut(draft, "pages") {
        remove(page, DROPPED_FIELDS);
        if text(page, "type").eq_ignore_ascii_case("translation") {
            continue;
        }
        let id = text(page, "id").to_owned();
        let mapped = readers(&Audience::of(page), &api.id, directory, findings);
        let access = mapped.unwrap_or_else(|| closed(page, terms.contains(&id), findings));
        if page
            .get("source")
            .is_some_and(|source| !text(source, "type").is_empty())
            && !text(page, "content").is_empty()
        {
            let message = format!(
                "the page {:?} keeps its content, and is never fetched again: update it with `tidegate apply`",
                text(page, "name")
            );
            findings.differs("page-file-missing", "pages", &message);
        }
        write(page, &access);
        exposure.insert(id, access);
    }
    exposure
}

/// Returns `None` if the rule cannot be mapped without admitting more users.
fn readers(
    page: &Audience<'_>,
    api_id: &str,
    directory: &Directory,
    findings: &mut Findings<'_>,
) -> Option<PageExposure> {
    let is_public = page.visibility.eq_ignore_ascii_case("public");
    // Gravitee ignores the rule of a public page.
    let controls: &[Control<'_>] = if is_public { &[] } else { &page.controls };
    let mut rule = PageRule {
        excludes: page.excludes && !controls.is_empty(),
        ..PageRule::default()
    };
    let mut groups = Vec::new();
    for control in controls {
        if control.kind == "GROUP" {
            let mut named = directory.groups(control.id);
            groups.push(named.pop().filter(|_| named.is_empty())?);
        } else if control.kind == "ROLE" {
            let role = directory.role(control.id)?;
            let sources = directory.role_sources(api_id, control.id);
            for group in sources.into_iter().filter(|_| page.excludes) {
                let message = format!(
                    "the page {:?} also excludes the group {:?}, through which a login to Gravitee can give the excluded role {}: check its rule",
                    page.name, group.name, role.name
                );
                findings.differs("page-rule-stricter", "pages", &message);
                groups.push(group);
            }
            rule.roles.insert(role.name.to_uppercase());
            findings.needs.extend(role.key);
        } else {
            return None;
        }
    }
    let excluded = groups.iter().filter(|_| page.excludes);
    let added: Vec<_> = excluded
        .flat_map(|group| directory.subgroups(group))
        .collect();
    for group in groups.into_iter().chain(added) {
        rule.groups.insert(group.name.to_lowercase());
        findings.needs.extend(group.key);
    }
    if rule.excludes && controls.len() > 1 {
        let message = format!(
            "the page {:?} excludes each user who matches one of its groups or roles, where Gravitee excludes only those who match all: check its rule",
            page.name
        );
        findings.differs("page-rule-stricter", "pages", &message);
    }
    Some(PageExposure {
        is_published: page.published,
        is_public,
        rule,
    })
}

/// Reports a page whose rule cannot be mapped, and keeps it from all readers.
fn closed(page: &Value, is_terms: bool, findings: &mut Findings<'_>) -> PageExposure {
    let message = format!(
        "only editors can read the page {:?}, because its rule names an unknown group or API role: correct the rule in Gravitee, and run again",
        text(page, "name")
    );
    findings.needs_work("page-closed", "pages", &message);
    PageExposure {
        // A plan whose terms are not published would not ask for them.
        is_published: is_terms,
        is_public: false,
        rule: PageRule::closed(),
    }
}

fn write(page: &mut Value, access: &PageExposure) {
    let control = |kind: &str, name: &str| json!({"referenceType": kind, "referenceId": name});
    let groups = access.rule.groups.iter().map(|name| control("GROUP", name));
    let roles = access.rule.roles.iter().map(|name| control("ROLE", name));
    set(
        page,
        "accessControls",
        groups.chain(roles).collect::<Vec<_>>(),
    );
    set(page, "excludedAccessControls", access.rule.excludes);
    set(page, "published", access.is_published);
    set(
        page,
        "visibility",
        if access.is_public {
            "PUBLIC"
        } else {
            "PRIVATE"
        },
    );
}

/// Gravitee gives every API such a folder, for the links beside its pages.
fn remove_empty_system_folders(draft: &mut Value) {
    if let Some(Value::Array(pages)) = draft.get_mut("pages") {
        let parents: BTreeSet<_> = pages
            .iter()
            .map(|page| text(page, "parentId").to_owned())
            .collect();
        pages.retain(|page| {
            !text(page, "type").eq_ignore_ascii_case("system_folder")
                || parents.contains(text(page, "id"))
        });
    }
}
