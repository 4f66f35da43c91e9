//! Recognises the format of a document, and bundles it.

use tidegate_model::{Violation, document::to_yaml};

use super::{
    files::{Files, Reader, is_remote, join, normalised, parse},
    references::Bundler,
};

/// The result of [`bundle`].
#[derive(Debug, Default)]
pub struct Bundled {
    /// The document with the content of its files; nothing if it refers to none.
    pub text: Option<String>,
    /// The references to URLs, which stay, each with whether it stands for a schema.
    pub remote: Vec<(String, bool)>,
}

/// Copies the files that an OpenAPI, AsyncAPI or WSDL document refers to into it. Their names are relative to `name`.
///
/// # Errors
/// A file or a part of one is missing or malformed, or the result is too large.
pub fn bundle(name: &str, text: &str, files: &dyn Files) -> Result<Bundled, Violation> {
    let (name, mut reader) = (normalised(name.split('/')), Reader::new(files, text.len()));
    if text.trim_start().starts_with('<') {
        let locate =
            |base: &str, location: &str| (!is_remote(location)).then(|| join(base, location));
        let text = tidegate_wsdl::bundle(&name, text, &locate, &mut |file| reader.read(file))
            .map_err(|(file, error)| {
                Violation::with_reason("", &error.found, error.expected)
                    .in_source(format!("{file}:{}:{}", error.line, error.column))
            })?;
        return Ok(Bundled {
            text,
            remote: Vec::new(),
        });
    }
    // Saves parsing most documents twice. The importer reports a syntax error.
    let is_external = |after: &str| {
        !after
            .trim_start_matches(['"', '\'', ':', ' ', '\t', '\r', '\n'])
            .starts_with('#')
    };
    let Some(Ok(document)) = text
        .split("$ref")
        .skip(1)
        .any(is_external)
        .then(|| parse(&name, text))
    else {
        return Ok(Bundled::default());
    };
    let (document, remote) = Bundler::new(&name, reader).run(document)?;
    let is_json = text.trim_start().starts_with('{');
    Ok(Bundled {
        text: document.map(|document| {
            if is_json {
                format!("{document:#}\n")
            } else {
                to_yaml(&document)
            }
        }),
        remote,
    })
}
