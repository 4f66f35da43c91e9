//! Recognises the format of a document, and imports it.

use serde_json::Value;
use tidegate_check::edition::write_defaults;
use tidegate_model::{
    Edition, Kind, Notice, NoticeCode, OPENAPI_BYTES_MAX, Violation,
    document::{SOURCE_BYTES_MAX, SourceOptions, parse_values},
    import_openapi, page, text,
};

use crate::{
    asyncapi,
    bundle::{Bundled, Files, bundle},
    encoding::from_declared_encoding,
    imported::{Imported, Options},
    selectors::mark_repeated_paths,
    wsdl,
};

const ASYNCAPI: SourceOptions = SourceOptions {
    bytes_max: OPENAPI_BYTES_MAX,
    rounds_integers: true,
    is_string: |path| matches!(path, "asyncapi" | "info.title" | "info.version"),
    ..SourceOptions::DEFINITION
};

/// Imports a document of at most [`OPENAPI_BYTES_MAX`]: OpenAPI as an HTTP proxy, WSDL as a REST API in front of
/// the SOAP service, and AsyncAPI as a message API. `name` is its name in violations, and the files that it refers to are relative to it.
///
/// # Errors
/// The document is invalid, with line and column for its syntax, or describes nothing that a gateway can serve.
pub fn import(
    name: &str,
    content: &[u8],
    options: &Options,
    files: &dyn Files,
) -> Result<Imported, Vec<Violation>> {
    let converted = from_declared_encoding(content);
    let content = converted.as_ref().map_or(content, String::as_bytes);
    let Bundled { text, remote } = bundle(
        name,
        text::decode(content).as_deref().unwrap_or_default(),
        files,
    )
    .map_err(|found| vec![found])?;
    let mut imported = match text {
        Some(text) => import_one(
            &format!("{name} (with its files)"),
            text.as_bytes(),
            options,
        )?,
        None => import_one(name, content, options)?,
    };
    if let Some(paths) = imported.definition.pointer("/listeners/0/paths").cloned() {
        mark_repeated_paths(&mut imported.definition, &paths);
    }
    // The import of AsyncAPI reports those that it needs.
    if imported.definition["type"] == "proxy" {
        imported
            .notices
            .extend(check_remote(name, &remote, options)?);
    }
    if options.edition != Edition::V1 {
        write_defaults(Kind::Api, &mut imported.definition, options.edition);
    }
    Ok(imported)
}

/// Rejects a reference to a URL, unless it is a schema that nothing validates against.
fn check_remote(
    name: &str,
    remote: &[(String, bool)],
    options: &Options,
) -> Result<Option<Notice>, Vec<Violation>> {
    if let Some((url, _)) = remote
        .iter()
        .find(|(_, is_schema)| !is_schema || options.definition.with_validation)
    {
        let expected =
            "the relative path of a file that comes with the document: nothing is fetched";
        return Err(vec![
            Violation::new("$ref", format!("{url:?}"), expected).in_source(name),
        ]);
    }
    Ok(remote.first().map(|(url, _)| {
        Notice::new(
            NoticeCode::NotValidated,
            "$ref",
            format!("schemas outside the document, such as {url:?}, are not fetched"),
        )
    }))
}

fn import_one(name: &str, content: &[u8], options: &Options) -> Result<Imported, Vec<Violation>> {
    let decoded = text::decode(content);
    let text = decoded.as_deref().unwrap_or_default();
    let is_xml = text.trim_start().starts_with('<') || content.starts_with(b"<");
    let imported = match (&decoded, is_xml) {
        (Err(error), true) => {
            let found = format!("invalid {}", error.encoding);
            let source = format!("{name}:{}:{}", error.line, error.column);
            Err(vec![
                Violation::new("", found, "a file saved as UTF-8").in_source(source),
            ])
        }
        (_, true) => wsdl::import(name, text, options),
        (_, false) => match asyncapi_document(text) {
            Some(document) => asyncapi::import(&document, text, options),
            None => return openapi(name, content, options),
        },
    };
    imported.and_then(check_size).map_err(|violations| {
        let located = violations.into_iter().map(|one| {
            if one.source.is_empty() {
                one.in_source(name)
            } else {
                one
            }
        });
        located.collect()
    })
}

/// Returns a well-formed AsyncAPI document. The OpenAPI import reports syntax errors.
fn asyncapi_document(text: &str) -> Option<Value> {
    // Saves parsing most OpenAPI documents twice.
    if !text.contains("asyncapi") {
        return None;
    }
    let [document] =
        <[Value; 1]>::try_from(parse_values("", text.as_bytes(), ASYNCAPI).ok()?).ok()?;
    let has = |field: &str| document.get(field).is_some();
    (has("asyncapi") && !has("openapi") && !has("swagger")).then_some(document)
}

fn openapi(name: &str, content: &[u8], options: &Options) -> Result<Imported, Vec<Violation>> {
    let definition = import_openapi(name, content, &options.definition)?;
    let is_documented = options.with_documentation == Some(true);
    let page =
        is_documented.then(|| page::documentation(&definition, page::PageType::Openapi, content));
    Ok(Imported::new(definition, page, Vec::new()))
}

fn check_size(imported: Imported) -> Result<Imported, Vec<Violation>> {
    let bytes = imported.definition.to_string().len();
    if bytes <= SOURCE_BYTES_MAX {
        return Ok(imported);
    }
    let expected = format!(
        "at most {SOURCE_BYTES_MAX} bytes: import it without validation, or split the document"
    );
    Err(vec![Violation::new(
        "",
        format!("a definition of {bytes} bytes"),
        expected,
    )])
}
