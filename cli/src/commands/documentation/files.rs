//! Finds the files of a folder that are pages.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use serde_json::{Map, Value};
use tidegate_model::{
    Violation,
    limits::PAGE_BYTES_MAX,
    page::{DEPTH_MAX, PageType, is_language, parse_description},
    parse_value, text,
};
use tidegate_pages::front_matter;

use crate::{commands::sources, failure::Failure, output};

/// What one apply request can have.
const PAGES_MAX: usize = 500;
/// Maximum number of files and folders of any type that are looked at.
const ENTRIES_MAX: usize = 20_000;
/// The fields that front matter can set. Its others belong to other tools.
const SETTINGS: [&str; 7] = [
    "title",
    "order",
    "homepage",
    "published",
    "visibility",
    "access",
    "template",
];
const TEXT_EXTENSIONS: [(&str, PageType); 4] = [
    ("md", PageType::Markdown),
    ("markdown", PageType::Markdown),
    ("adoc", PageType::Asciidoc),
    ("asciidoc", PageType::Asciidoc),
];

/// A file or folder that becomes a page.
pub(super) struct Source {
    pub file: PathBuf,
    /// Below the folder that is applied, with slashes.
    pub path: String,
    pub kind: PageType,
    pub order: usize,
    pub text: Text,
    /// By language.
    pub translations: BTreeMap<String, Text>,
}

/// The content of a file, and what it says about itself.
#[derive(Default)]
pub(super) struct Text {
    pub content: String,
    pub title: Option<String>,
    /// The fields of the page that its front matter sets.
    pub settings: Map<String, Value>,
}

/// Reads a file as text, without byte order mark and carriage returns.
pub(super) fn read(file: &Path) -> Result<String, Failure> {
    // UTF-16 and carriage returns take more bytes than the stored text.
    let bytes = sources::read_one(file, 4 * PAGE_BYTES_MAX)?;
    let content = text::decode(&bytes)
        .map_err(|error| Failure::failed(format!("{}: {error}", file.display())))?;
    Ok(content.into_owned())
}

/// Returns the type of a file: Markdown and AsciiDoc by their extension, and the others by their content.
pub(super) fn type_of(file: &Path, content: &str) -> Result<PageType, Violation> {
    let known = TEXT_EXTENSIONS
        .iter()
        .find(|(extension, _)| has_extension(file, extension));
    known.map_or_else(|| PageType::detect(content), |(_, kind)| Ok(*kind))
}

/// Returns the pages of a folder, each folder before what it has. A folder without pages is left out.
pub(super) fn collect(folder: &Path) -> Result<Vec<Source>, Failure> {
    let mut entries_left = ENTRIES_MAX;
    let sources = walk(folder, "", &mut entries_left)?;
    match sources.len() {
        0 => Err(Failure::usage(format!(
            "{} has no Markdown, AsciiDoc, OpenAPI or AsyncAPI file",
            folder.display()
        ))),
        1..=PAGES_MAX => Ok(sources),
        _ => Err(Failure::failed(format!(
            "{} has more than {PAGES_MAX} pages and folders",
            folder.display()
        ))),
    }
}

/// Returns whether a file name is one that comes first in its folder.
pub(super) fn is_index(name: &str) -> bool {
    name.rsplit_once('.')
        .is_some_and(|(stem, _)| ["index", "readme"].contains(&stem.to_lowercase().as_str()))
}

fn walk(folder: &Path, prefix: &str, entries_left: &mut usize) -> Result<Vec<Source>, Failure> {
    let explain = |error| Failure::failed(format!("cannot read {}: {error}", folder.display()));
    let mut names = Vec::new();
    for entry in fs::read_dir(folder).map_err(explain)? {
        let too_many = || {
            Failure::failed(format!(
                "{}: more than {ENTRIES_MAX} files in all",
                folder.display()
            ))
        };
        *entries_left = entries_left.checked_sub(1).ok_or_else(too_many)?;
        let entry = entry.map_err(explain)?;
        let name = entry.file_name().to_string_lossy().into_owned();
        // A link could publish any file of this machine.
        if !name.starts_with('.') && !entry.file_type().map_err(explain)?.is_symlink() {
            names.push((name, entry.path()));
        }
    }
    names.sort_by_cached_key(|(name, _)| {
        (
            !is_index(name),
            number(name),
            name.to_lowercase(),
            name.clone(),
        )
    });
    let (mut sources, mut translations, mut order) = (Vec::new(), Vec::new(), 0);
    for (name, file) in &names {
        let (path, mut below) = (format!("{prefix}{name}"), Vec::new());
        let found = match file.is_dir() {
            true => {
                below = walk(file, &format!("{path}/"), entries_left)?;
                (!below.is_empty()).then(|| (PageType::Folder, Text::default()))
            }
            false => page(file)?,
        };
        let Some((kind, text)) = found else { continue };
        if prefix.matches('/').count() > DEPTH_MAX {
            return Err(Failure::failed(format!(
                "{}: more than {DEPTH_MAX} levels of folders",
                file.display()
            )));
        }
        match original(name)
            .filter(|(original, _)| kind != PageType::Folder && folder.join(original).is_file())
        {
            Some((original, language)) => {
                translations.push((format!("{prefix}{original}"), language, text));
            }
            None => {
                let (file, translations) = (file.clone(), BTreeMap::new());
                sources.push(Source {
                    file,
                    path,
                    kind,
                    order,
                    text,
                    translations,
                });
                sources.extend(below);
                order += 1;
            }
        }
    }
    for (path, language, text) in translations {
        if let Some(source) = sources.iter_mut().find(|source| source.path == path) {
            source.translations.insert(language, text);
        }
    }
    Ok(sources)
}

/// Reads a file if it is a page.
fn page(file: &Path) -> Result<Option<(PageType, Text)>, Failure> {
    let mut extensions = TEXT_EXTENSIONS
        .iter()
        .map(|(extension, _)| *extension)
        .chain(["json", "yaml", "yml"]);
    if !file.is_file() || !extensions.any(|extension| has_extension(file, extension)) {
        return Ok(None);
    }
    let (content, source) = (read(file)?, file.display().to_string());
    let kind = match type_of(file, &content) {
        Ok(kind) => kind,
        Err(found)
            if ["openapi", "swagger", "asyncapi"]
                .iter()
                .any(|key| has_key(&content, key)) =>
        {
            return Err(Failure::failed(found.in_source(source).to_string()));
        }
        Err(_) => {
            output::note(&format!(
                "{source} is not a page: it is neither OpenAPI nor AsyncAPI"
            ));
            return Ok(None);
        }
    };
    let (settings, body) = settings(&source, kind, &content)?;
    let title = match kind {
        _ if settings.contains_key("title") => settings["title"].as_str().map(str::to_owned),
        PageType::Markdown => heading(body, "# "),
        PageType::Asciidoc => heading(body, "= "),
        _ => parse_description(body).unwrap_or_default()["info"]["title"]
            .as_str()
            .map(str::to_owned),
    };
    // Titles are not templates.
    let title = title.filter(|title| !title.contains("${") && !title.contains(char::is_control));
    Ok(Some((
        kind,
        Text {
            content,
            title,
            settings,
        },
    )))
}

/// Returns the fields of a page that the front matter of `content` sets, and the rest of the content.
pub(super) fn settings<'a>(
    source: &str,
    kind: PageType,
    content: &'a str,
) -> Result<(Map<String, Value>, &'a str), Failure> {
    let Some((yaml, body)) = front_matter(content).filter(|_| kind == PageType::Markdown) else {
        return Ok((Map::new(), content));
    };
    // With its first line, so that errors have the lines of the file.
    let parsed = parse_value(source, format!("---\n{yaml}").as_bytes());
    let parsed = parsed.map_err(|found| Failure::failed(found.to_string()))?;
    let fields = parsed.as_object().into_iter().flatten();
    let fields = fields.map(|(field, value)| (field.to_lowercase(), value.clone()));
    let own =
        fields.filter(|(field, value)| SETTINGS.contains(&field.as_str()) && !value.is_null());
    Ok((own.collect(), body))
}

fn heading(body: &str, mark: &str) -> Option<String> {
    let first = body.lines().find(|line| !line.trim().is_empty())?;
    Some(first.strip_prefix(mark)?.trim().replace('`', ""))
}

fn has_key(content: &str, key: &str) -> bool {
    content.contains(&format!("\"{key}\":"))
        || content
            .lines()
            .any(|line| line.starts_with(&format!("{key}:")))
}

fn has_extension(file: &Path, extension: &str) -> bool {
    file.extension()
        .is_some_and(|found| found.eq_ignore_ascii_case(extension))
}

/// Returns the number that a name starts with, so that 10 follows 9; the others come after them.
fn number(name: &str) -> u64 {
    let digits = name.split(|char: char| !char.is_ascii_digit()).next();
    digits
        .and_then(|digits| digits.parse().ok())
        .unwrap_or(u64::MAX)
}

/// Returns `intro.md` and `fr` for `intro.fr.md`.
fn original(name: &str) -> Option<(String, String)> {
    let (rest, extension) = name.rsplit_once('.')?;
    let (stem, language) = rest
        .rsplit_once('.')
        .filter(|(_, language)| is_language(language))?;
    Some((format!("{stem}.{extension}"), language.to_ascii_lowercase()))
}
