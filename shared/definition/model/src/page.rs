//! The manifest `Page`: an OpenAPI or AsyncAPI document of an API.

use serde_json::{Value, json};

use crate::{
    Notice, Violation,
    document::{PlainKind, SourceOptions, parse_single},
    limits,
    read::{JsonCursor, Label, ViolationCollector},
    text,
};

/// Maximum size of a page's content in bytes.
pub const PAGE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum size of a file that has only pages. Their content grows by indentation or escaping.
pub const PAGE_SOURCE_BYTES_MAX: usize = 3 * PAGE_BYTES_MAX;

/// A document of an API.
pub const PAGE: PlainKind = PlainKind {
    name: "page",
    manifest_kind: "Page",
    validate,
};

/// What a page has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageType {
    /// OpenAPI 3 or Swagger 2.0.
    Openapi,
    /// AsyncAPI.
    Asyncapi,
}

impl Label for PageType {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("openapi", Self::Openapi),
        ("asyncapi", Self::Asyncapi),
        // Gravitee's name.
        ("swagger", Self::Openapi),
    ];
}

impl PageType {
    /// Returns the `type` of a page, also of one in a Gravitee export; `None` for any other type.
    #[must_use]
    pub fn of(page: &Value) -> Option<Self> {
        Self::from_label(page.get("type")?.as_str()?)
    }

    /// Returns the type of a document in JSON or YAML.
    ///
    /// # Errors
    /// It is too large, has a syntax error, or is of neither type.
    pub fn detect(content: &str) -> Result<Self, Violation> {
        let options = SourceOptions {
            bytes_max: PAGE_BYTES_MAX,
            rounds_integers: true,
            is_string: |path| matches!(path, "openapi" | "swagger"),
            ..SourceOptions::DEFINITION
        };
        let document = parse_single("content", content.as_bytes(), options).map_err(|found| {
            // The source is the line in the content, and the caller sets it to the manifest's.
            let value = match found.source.split_once(':') {
                Some((_, position)) => format!("{} at {position}", found.value),
                None => found.value,
            };
            Violation {
                value,
                ..Violation::new("content", "", found.expected)
            }
        })?;
        // No rule would apply to another version, so the page would have no findings.
        let version = |field: &str| document[field].as_str().unwrap_or_default();
        let numbers = Vec::from_iter(
            version("asyncapi")
                .split('.')
                .map(|part| part.parse::<u32>().ok()),
        );
        if version("openapi").starts_with("3.") || version("swagger").starts_with("2.") {
            Ok(Self::Openapi)
        } else if matches!(numbers[..], [Some(2 | 3), Some(_), Some(_)]) {
            Ok(Self::Asyncapi)
        } else {
            let expected = "a document with a version such as openapi: 3.1.0, swagger: '2.0' or asyncapi: 3.0.0";
            Err(Violation::new("content", "another document", expected))
        }
    }

    /// Returns its name in manifests.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.label()
    }
}

fn validate(spec: &Value) -> Vec<Violation> {
    let collector = ViolationCollector::default();
    let at = JsonCursor::root(spec, &collector);
    at.reject_unknown_fields(&["api", "type", "content"]);
    at.required_text("api", limits::NAME);
    if at.field("type").is_none() {
        at.missing("type", "openapi or asyncapi");
    }
    let declared = at.optional_label::<PageType>("type");
    let content = at.required_text("content", usize::MAX);
    if !collector.has_violation_under("content") {
        match PageType::detect(&content) {
            Ok(found) => {
                if let Some(declared) = declared.filter(|declared| *declared != found) {
                    let expected = format!("{}, as in the content", found.name());
                    collector.report_text("type", declared.name(), expected);
                }
            }
            Err(violation) => collector.add(violation),
        }
    }
    collector.finish(()).err().unwrap_or_default()
}

/// Returns the manifest that keeps the source of an imported definition as its page.
///
/// # Errors
/// Returns the notice for a source that cannot be a page. The import can go on without one.
pub fn documentation(definition: &Value, source: &[u8]) -> Result<Value, Notice> {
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
    // An earlier version of the API may have been renamed, and keeps its page.
    let name = format!("{api} {version}").trim_end().to_owned() + " OpenAPI";
    Ok(json!({
        "apiVersion": "tidegate/v1",
        "kind": PAGE.manifest_kind,
        "metadata": {"name": name},
        "spec": {"api": api, "type": PageType::Openapi.name(), "content": content},
    }))
}

/// Returns the notice that an import has stored no page.
#[must_use]
pub fn not_kept(cause: &str) -> Notice {
    let message = format!("the document is not kept as a page: {cause}");
    Notice::new("no-documentation", "", message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{SOURCE_BYTES_MAX, SourceDocument, export_manifest, parse_source};

    fn problems(kind: &str, content: &str) -> String {
        let found = validate(&json!({"api": "a", "type": kind, "content": content}));
        Vec::from_iter(found.iter().map(ToString::to_string)).join("; ")
    }

    fn sized(bytes: usize) -> String {
        let mut content = "openapi: 3.1.0\n".to_owned() + &"# \"a\"\n".repeat(bytes / 6);
        content.truncate(bytes);
        content
    }

    #[test]
    fn the_content_must_be_of_the_declared_type() {
        assert_eq!(problems("SWAGGER", "\u{feff}swagger: '2.0'\r\n"), "");
        assert_eq!(problems("asyncapi", r#"{"asyncapi": "3.0.0"}"#), "");
        for (kind, content, expected) in [
            (
                "openapi",
                "asyncapi: 3.0.0",
                "type: \"openapi\", expected asyncapi",
            ),
            ("openapi", "name: a", "content: another document"),
            ("openapi", "openapi: 4.0.0", "content: another document"),
            ("asyncapi", "asyncapi: '3.0'", "content: another document"),
            ("openapi", "openapi: 3.1.0\na: b\na: c", " at 3:1"),
            ("markdown", "openapi: 3.1.0", "type: \"markdown\""),
            (
                "openapi",
                &sized(PAGE_BYTES_MAX + 1),
                "at most 4194304 bytes",
            ),
        ] {
            let found = problems(kind, content);
            assert!(found.contains(expected), "{found}");
        }
    }

    #[test]
    fn the_largest_page_is_imported_and_its_export_reads_back() {
        let (definition, content) = (json!({"name": "a"}), sized(PAGE_BYTES_MAX));
        let read = |text: String| {
            assert!(text.len() > SOURCE_BYTES_MAX);
            match &parse_source("page", text.as_bytes()).unwrap()[..] {
                [SourceDocument::Manifest(manifest)] => PAGE.read(manifest).unwrap().canonical,
                _ => panic!("not a manifest"),
            }
        };
        let page = read(
            documentation(&definition, content.as_bytes())
                .unwrap()
                .to_string(),
        );
        assert!(page["content"] == content);
        assert!(read(export_manifest("Page", &page, &Default::default()).unwrap()) == page);

        let notice = documentation(&definition, sized(PAGE_BYTES_MAX + 1).as_bytes()).unwrap_err();
        assert!(notice.message.contains("4194305 bytes"), "{notice:?}");
    }
}
