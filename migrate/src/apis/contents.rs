//! Leaves out the pages and files that a node would not store, so that they never hold up their API.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use tidegate_migration_item::CONTENT_FIELDS;
use tidegate_model::{
    NoticeCode, document::SOURCE_BYTES_MAX, limits::PAGE_SOURCE_BYTES_MAX, media::MEDIA_BYTES_MAX,
    page::from_gravitee,
};
use tidegate_pages::Variables;

use super::{
    findings::Findings,
    json::{list, retain, text},
};

/// What one file can have besides the largest definition.
const BYTES_MAX: usize = PAGE_SOURCE_BYTES_MAX - SOURCE_BYTES_MAX;
/// The types of pages that only arrange Gravitee's portal.
const NAVIGATION_TYPES: [&str; 3] = ["LINK", "ROOT", "SYSTEM_FOLDER"];

/// Removes and reports what cannot be stored of a draft's pages and files.
pub(super) fn fit(draft: &mut Value, findings: &mut Findings<'_>) {
    report_missing_files(draft, findings);
    retain(draft, "apiMedia", |_, file| {
        let fits = text(file, "data").trim().trim_end_matches('=').len() * 3 / 4 <= MEDIA_BYTES_MAX;
        if !fits {
            let message = format!(
                "the file {:?} is left out, because it has more than {} MiB: link to a copy elsewhere",
                text(file, "fileName"),
                MEDIA_BYTES_MAX >> 20
            );
            findings.needs_work(NoticeCode::PageLeftOut.as_str(), "apiMedia", &message);
        }
        fits
    });
    remove_invalid_pages(draft, findings);
    if remove_largest(draft, findings) {
        // A translation goes with its page.
        remove_invalid_pages(draft, findings);
    }
    report_missing_terms(draft, findings);
    report_failing_templates(draft, findings);
}

/// Gravitee's templates see more of an API than those here.
fn report_failing_templates(draft: &Value, findings: &mut Findings<'_>) {
    let of_node = json!({"id": "", "createdAt": 0, "updatedAt": 0, "primaryOwner": {"displayName": "", "email": ""}});
    let variables = Variables::new(draft, of_node, 0);
    for page in list(draft, "pages") {
        let kind = text(page, "type").to_ascii_uppercase();
        if matches!(kind.as_str(), "MARKDOWN" | "ASCIIDOC" | "TRANSLATION")
            && let Err(error) = variables.evaluate(text(page, "content"))
        {
            let name = text(page, "name");
            let message = format!(
                "readers see the source of the page {name:?}, because its template fails: {error}"
            );
            findings.differs("page-template", "pages", &message);
        }
    }
}

fn remove_invalid_pages(draft: &mut Value, findings: &mut Findings<'_>) {
    let (_, notices) = from_gravitee(text(draft, "name"), list(draft, "pages"));
    let causes: BTreeMap<_, _> = notices
        .into_iter()
        .map(|notice| (notice.path, notice.message))
        .collect();
    let is_navigation = |page: &&Value| {
        NAVIGATION_TYPES.contains(&text(page, "type").to_ascii_uppercase().as_str())
    };
    let navigation: BTreeSet<_> = list(draft, "pages")
        .iter()
        .filter(is_navigation)
        .map(|page| text(page, "id").to_owned())
        .collect();
    retain(draft, "pages", |position, page| {
        let Some(cause) = causes.get(&format!("pages[{position}]")) else {
            return true;
        };
        let is_translation = text(page, "type").eq_ignore_ascii_case("translation");
        let code = NoticeCode::PageLeftOut.as_str();
        if navigation.contains(text(page, if is_translation { "parentId" } else { "id" })) {
            findings.differs(code, "pages", cause);
        } else {
            findings.needs_work(
                code,
                "pages",
                &format!("{cause}: correct it in Gravitee, and run again"),
            );
        }
        false
    });
}

/// Returns whether it has removed anything. Folders and the terms of plans go last, because they restrict access.
fn remove_largest(draft: &mut Value, findings: &mut Findings<'_>) -> bool {
    let terms: BTreeSet<_> = list(draft, "plans")
        .iter()
        .map(|plan| text(plan, "generalConditions"))
        .filter(|id| !id.is_empty())
        .collect();
    let mut entries = Vec::new();
    for field in CONTENT_FIELDS {
        for (position, entry) in list(draft, field).iter().enumerate() {
            let restricts = terms.contains(text(entry, "id"))
                || text(entry, "type").eq_ignore_ascii_case("folder");
            entries.push((!restricts, entry.to_string().len(), field, position));
        }
    }
    entries.sort_unstable();
    let (mut total, mut excess) = (0, BTreeSet::new());
    for (_, size, field, position) in entries {
        total += size;
        if total > BYTES_MAX {
            excess.insert((field, position));
        }
    }
    for (field, name) in [("pages", "name"), ("apiMedia", "fileName")] {
        retain(draft, field, |position, entry| {
            let fits = !excess.contains(&(field, position));
            if !fits {
                let message = format!(
                    "{:?} is left out, because at most {} MiB of pages and files move with an API: upload it after the last run",
                    text(entry, name),
                    BYTES_MAX >> 20
                );
                findings.needs_work(NoticeCode::PageLeftOut.as_str(), field, &message);
            }
            fits
        });
    }
    !excess.is_empty()
}

fn report_missing_files(draft: &Value, findings: &mut Findings<'_>) {
    let hash = |file: &Value| {
        [text(file, "hash"), text(file, "mediaHash")]
            .concat()
            .to_ascii_lowercase()
    };
    let exported: BTreeSet<_> = list(draft, "apiMedia").iter().map(hash).collect();
    for page in list(draft, "pages") {
        let mut attached = list(page, "attachedMedia")
            .iter()
            .chain(list(page, "attached_media"));
        if attached.any(|file| !exported.contains(&hash(file))) {
            let message = format!(
                "the page {:?} loses an attachment that cannot be read from Gravitee: upload it after the last run",
                text(page, "name")
            );
            findings.differs(NoticeCode::PageFileMissing.as_str(), "pages", &message);
        }
    }
}

fn report_missing_terms(draft: &Value, findings: &mut Findings<'_>) {
    for plan in list(draft, "plans") {
        let id = text(plan, "generalConditions");
        let is_terms = |page: &Value| {
            text(page, "id") == id
                && text(page, "type").eq_ignore_ascii_case("markdown")
                && page.get("published") == Some(&Value::Bool(true))
        };
        if !id.is_empty()
            && text(plan, "status") != "closed"
            && !list(draft, "pages").iter().any(is_terms)
        {
            let message = format!(
                "consumers cannot subscribe to the plan {:?}, because {id:?} is not a published Markdown page of the API",
                text(plan, "name")
            );
            findings.differs(NoticeCode::NoTerms.as_str(), "plans", &message);
        }
    }
}
