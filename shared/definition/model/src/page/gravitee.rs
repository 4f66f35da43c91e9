//! Pages in the form of Gravitee's exports and management API.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    convert::Infallible,
};

use serde_json::{Value, json};

use super::{DEPTH_MAX, PAGE, Page, PageType, Visibility, free_name, is_language};
use crate::{Notice, Violation, codes::NoticeCode, media};

/// Marks the entry of a definition's `pages` that only refers to a stored page.
pub const STORED_MARK: &str = "x-tidegate-stored";

/// Converts the pages of an export, parents first, and returns each with the ID that it had there.
///
/// A page is named `API/FOLDER/TITLE`, names its parent by that name, and has no ID. Translations become part of their
/// pages. Whatever cannot be converted is left out, with a notice.
#[must_use]
pub fn from_gravitee(api_name: &str, pages: &[Value]) -> (Vec<(String, Page)>, Vec<Notice>) {
    let ids = BTreeSet::from_iter(pages.iter().map(|page| text(page, "id")));
    let mut children = BTreeMap::<&str, Vec<usize>>::new();
    for (index, page) in pages.iter().enumerate() {
        let parent = Some(text(page, "parentId")).filter(|parent| ids.contains(parent));
        children
            .entry(parent.unwrap_or_default())
            .or_default()
            .push(index);
    }
    let (mut converted, mut names) = (Vec::new(), BTreeSet::new());
    let mut causes = vec![Some("its folder is not kept".to_owned()); pages.len()];
    let mut folders = VecDeque::from([(children.remove("").unwrap_or_default(), String::new(), 0)]);
    while let Some((members, parent, depth)) = folders.pop_front() {
        for index in members {
            let (source, id) = (&pages[index], text(&pages[index], "id"));
            let (translations, below): (Vec<_>, Vec<_>) = (children.remove(id).unwrap_or_default())
                .into_iter()
                .partition(|child| {
                    text(&pages[*child], "type").eq_ignore_ascii_case("translation")
                });
            let mut by_language = BTreeMap::new();
            for child in translations {
                let cause = "a page has one translation per language of two letters";
                causes[child] = Some(cause.to_owned());
                let language = text(&pages[child]["configuration"], "lang");
                if is_language(language) {
                    by_language.insert(language.to_ascii_lowercase(), child);
                }
            }
            let translations = by_language.values().map(|child| &pages[*child]);
            let mut page = match convert(source, translations) {
                Ok(page) => page,
                Err(found) => {
                    causes[index] =
                        Some(found.first().map(ToString::to_string).unwrap_or_default());
                    continue;
                }
            };
            for kept in by_language.into_values().chain([index]) {
                causes[kept] = None;
            }
            let prefix = if parent.is_empty() { api_name } else { &parent };
            let Ok(name) = free_name(prefix, &page.title, |name| {
                Ok::<_, Infallible>(names.insert(name.to_owned()))
            });
            (page.api, page.name, page.parent) = (api_name.into(), name, parent.clone());
            if page.kind == PageType::Folder && depth < DEPTH_MAX {
                folders.push_back((below, page.name.clone(), depth + 1));
            }
            converted.push((id.to_owned(), page));
        }
    }
    let notices = causes.into_iter().enumerate().filter_map(|(index, cause)| {
        let message = format!(
            "{:?} is not kept as a page: {}",
            text(&pages[index], "name"),
            cause?
        );
        Some(Notice::new(
            NoticeCode::PageLeftOut,
            format!("pages[{index}]"),
            message,
        ))
    });
    (converted, notices.collect())
}

fn convert<'a>(
    source: &Value,
    translations: impl Iterator<Item = &'a Value>,
) -> Result<Page, Vec<Violation>> {
    let is_folder = PageType::of(source) == Some(PageType::Folder);
    let content = |page: &Value| {
        if is_folder {
            Value::Null
        } else {
            page["content"].clone()
        }
    };
    let attachments = source["attachedMedia"].as_array().into_iter().flatten();
    let attachments = attachments.filter_map(|file| {
        let field = |names: [&str; 2]| names.iter().find_map(|name| file[*name].as_str());
        let hash = media::parse_hash(field(["hash", "mediaHash"])?)?;
        Some(json!({"name": field(["name", "mediaName"]).unwrap_or(&hash), "hash": hash}))
    });
    let mut spec = json!({
        "title": source["name"],
        "order": source["order"].as_u64(),
        "homepage": source["homepage"] == true && !is_folder,
        "access": access_from_gravitee(source),
        "template": "lenient",
        "attachedMedia": Vec::from_iter(attachments),
        "content": content(source),
        "translations": {},
    });
    for field in ["type", "published", "visibility", "configuration"] {
        spec[field] = source[field].clone();
    }
    for translation in translations {
        let options = &translation["configuration"];
        let inherits = options["inheritContent"] == "true" || options["inheritContent"] == true;
        let content = if inherits {
            Value::Null
        } else {
            content(translation)
        };
        spec["translations"][text(options, "lang")] =
            json!({"title": translation["name"], "content": content});
    }
    match (PAGE.validate)(&spec) {
        violations if violations.is_empty() => Page::read(&spec),
        violations => Err(violations),
    }
}

/// Returns the `access` of a page that has Gravitee's `accessControls` and `excludedAccessControls`.
#[must_use]
pub fn access_from_gravitee(page: &Value) -> Value {
    let controls = page["accessControls"].as_array().into_iter().flatten();
    let (roles, groups): (Vec<_>, Vec<_>) =
        controls.partition(|control| text(control, "referenceType").eq_ignore_ascii_case("role"));
    let names = |controls: Vec<&Value>| {
        Vec::from_iter(
            controls
                .iter()
                .map(|control| control["referenceId"].clone()),
        )
    };
    json!({"groups": names(groups), "roles": names(roles), "exclude": page["excludedAccessControls"]})
}

/// Returns a page in Gravitee's form, followed by its translations.
#[must_use]
pub fn to_gravitee(page: &Page) -> Vec<Value> {
    let control = |kind, name: &String| json!({"referenceId": name, "referenceType": kind});
    let groups = page.access.groups.iter().map(|name| control("GROUP", name));
    let roles = page.access.roles.iter().map(|name| control("ROLE", name));
    // Gravitee ignores the access controls of a public page.
    let is_public = page.visibility == Visibility::Public && page.access.is_empty();
    let visibility = if is_public { "PUBLIC" } else { "PRIVATE" };
    let mut first = json!({
        "id": page.id,
        "name": page.title(""),
        "type": page.kind.gravitee_name(),
        "order": page.order,
        "published": page.published,
        "visibility": visibility,
        "homepage": page.homepage,
        "configuration": page.configuration,
        "excludedAccessControls": page.access.exclude,
        "accessControls": Vec::from_iter(groups.chain(roles)),
        "attachedMedia": page.attached_media,
    });
    for (field, value) in [("parentId", &page.parent), ("content", &page.content)] {
        if !value.is_empty() {
            first[field] = value.as_str().into();
        }
    }
    let translations = page.translations.iter().map(|(language, translation)| {
        json!({
            "id": format!("{}-{language}", page.id),
            "name": page.title(language),
            "type": "TRANSLATION",
            "parentId": page.id,
            "published": page.published,
            "visibility": visibility,
            "configuration": {"lang": language, "inheritContent": translation.content.is_empty().to_string()},
            "content": translation.content,
        })
    });
    [first].into_iter().chain(translations).collect()
}

fn text<'a>(page: &'a Value, field: &str) -> &'a str {
    page[field].as_str().unwrap_or_default()
}
