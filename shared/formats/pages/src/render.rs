//! Renders a page of any type.

use std::{
    borrow::Cow,
    collections::BTreeSet,
    sync::{Mutex, PoisonError},
};

use serde_json::Value;
use tidegate_model::page::{Page, PageType, TemplateMode, parse_description};

use crate::{
    Links, Variables, asciidoc,
    markdown::{self, Resolve},
    relative_path,
};

/// Maximum number of strings with a template in an OpenAPI or AsyncAPI page.
const TEMPLATES_MAX: usize = 32;

/// Returns a page in `language` as the portal gets it: Markdown as sanitised HTML, AsciiDoc as source, and OpenAPI and
/// AsyncAPI as JSON. A page of the portal itself has no `variables`.
#[must_use]
pub fn render(
    page: &Page,
    language: &str,
    variables: Option<&Variables>,
    links: &Links<'_>,
) -> String {
    if !page.kind.is_description() {
        return convert(page.kind, &evaluated(page, language, variables), &|link| {
            links.resolve(link)
        });
    }
    let mut document = parse_description(page.content(language)).unwrap_or_default();
    if let Some(variables) = variables.filter(|_| page.template != TemplateMode::None) {
        let mut left = TEMPLATES_MAX;
        evaluate_strings(&mut document, variables, &mut left);
    }
    document.to_string()
}

/// Returns the content of a page in `language`, with its template evaluated unless that fails.
#[must_use]
pub fn evaluated<'a>(
    page: &'a Page,
    language: &str,
    variables: Option<&Variables>,
) -> Cow<'a, str> {
    let (source, variables) = (
        page.content(language),
        variables.filter(|_| page.template != TemplateMode::None),
    );
    variables
        .and_then(|variables| variables.evaluate(source).ok())
        .unwrap_or(source.into())
}

/// Returns the paths of the relative links and images in Markdown or AsciiDoc.
#[must_use]
pub fn references(kind: PageType, content: &str) -> BTreeSet<String> {
    let found = Mutex::new(BTreeSet::new());
    convert(kind, content, &|link| {
        found.lock().ok()?.extend(relative_path(link));
        None
    });
    found.into_inner().unwrap_or_else(PoisonError::into_inner)
}

fn convert(kind: PageType, content: &str, resolve: Resolve<'_>) -> String {
    match kind {
        PageType::Markdown => markdown::html(content, resolve),
        PageType::Asciidoc => asciidoc::with_links(content, resolve),
        PageType::Openapi | PageType::Asyncapi | PageType::Folder => String::new(),
    }
}

/// Each string is a template of its own, so that no value can change the structure of the document.
fn evaluate_strings(value: &mut Value, variables: &Variables, left: &mut usize) {
    match value {
        Value::String(text) if *left > 0 => match variables.evaluate(text) {
            Ok(Cow::Borrowed(_)) => {}
            Ok(Cow::Owned(result)) => (*text, *left) = (result, *left - 1),
            Err(_) => *left -= 1,
        },
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| evaluate_strings(item, variables, left)),
        Value::Object(fields) => fields
            .values_mut()
            .for_each(|field| evaluate_strings(field, variables, left)),
        _ => {}
    }
}

/// Returns Markdown that belongs to no page as sanitised HTML.
#[must_use]
pub fn markdown_html(source: &str) -> String {
    markdown::html(source, &|_link| None)
}
