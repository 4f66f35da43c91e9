//! The page that keeps the source of an imported API.

use serde_json::{Value, json};

use super::{PAGE, PageType};
use crate::{Notice, codes::NoticeCode, limits::PAGE_BYTES_MAX, text};

/// Returns the manifest that keeps the source of an imported definition as its page.
///
/// # Errors
/// Returns the notice for a source that cannot be a page. The import can go on without one.
pub fn documentation(definition: &Value, kind: PageType, source: &[u8]) -> Result<Value, Notice> {
    let content = text::decode(source).map_err(|error| not_kept(&error.to_string()))?;
    if content.len() > PAGE_BYTES_MAX {
        let cause = format!(
            "it has {} bytes, and a page at most {PAGE_BYTES_MAX}",
            content.len()
        );
        return Err(not_kept(&cause));
    }
    let [api, version] =
        ["name", "apiVersion"].map(|field| definition[field].as_str().unwrap_or_default());
    let suffix = if kind == PageType::Asyncapi {
        " AsyncAPI"
    } else {
        " OpenAPI"
    };
    // An earlier version of the API may have been renamed, and keeps its page.
    let name = format!("{api} {version}").trim_end().to_owned() + suffix;
    Ok(json!({
        "apiVersion": "tidegate/v1",
        "kind": PAGE.manifest_kind(),
        "metadata": {"name": name},
        "spec": {
            "api": api,
            "type": kind.name(),
            "title": "Reference",
            "published": true,
            "content": content,
        },
    }))
}

/// Returns the notice that an import has stored no page.
#[must_use]
pub fn not_kept(cause: &str) -> Notice {
    let message = format!("the document is not kept as a page: {cause}");
    Notice::new(NoticeCode::PageLeftOut, "", message)
}
