//! Uploaded files: their hashes, names, types and URLs.

use std::collections::BTreeSet;

use crate::schema::{Shape::Text, object};
use crate::{
    Kind,
    document::PlainKind,
    limits,
    read::{JsonCursor, ViolationCollector},
    text,
};

/// Maximum size of one file in bytes.
pub const MEDIA_BYTES_MAX: usize = 1024 * 1024;
/// A file with its content in base64, of the environment or of one API. Its name is that of the file.
pub const MEDIA_MANIFEST: PlainKind = PlainKind {
    kind: Kind::Media,
    validate: |spec| {
        let collector = ViolationCollector::default();
        let at = JsonCursor::root(spec, &collector);
        at.reject_undeclared(media::SHAPE);
        at.text("api", limits::NAME);
        at.required_text("data", 2 * MEDIA_BYTES_MAX);
        collector.finish(()).err().unwrap_or_default()
    },
};

/// Hexadecimal digits of a SHA-256.
const HASH_CHARS: usize = 64;
/// What most file systems allow.
const NAME_BYTES_MAX: usize = 255;
/// How far into a text its markup is looked for.
const MARKUP_CHARS_MAX: usize = 1024;

/// The types that cannot run scripts, and that browsers show.
const RASTER_TYPES: [&str; 6] = [
    "image/png",
    "image/jpeg",
    "image/gif",
    "image/webp",
    "image/avif",
    "image/bmp",
];

/// Returns a hash in lower case; `None` if `text` is not one.
#[must_use]
pub fn parse_hash(text: &str) -> Option<String> {
    let is_hash = text.len() == HASH_CHARS && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hash.then(|| text.to_ascii_lowercase())
}

/// Reads an optional field that names a file.
pub(crate) fn read_hash(at: &JsonCursor<'_>, field: &str) -> Option<String> {
    let field = at.field(field).filter(|field| field.value() != "")?;
    let hash = field.value().as_str().and_then(parse_hash);
    if hash.is_none() {
        field.fail("the hash of an uploaded file: 64 hexadecimal digits");
    }
    hash
}

/// Returns the path at which a node serves a file.
#[must_use]
pub fn path(environment: &str, hash: &str) -> String {
    format!("/management/organizations/DEFAULT/environments/{environment}/portal/media/{hash}")
}

/// Returns the hashes in the URLs of files that `text` has.
#[must_use]
pub fn linked_hashes(text: &str) -> BTreeSet<String> {
    text.split("/media/")
        .skip(1)
        .filter_map(|rest| parse_hash(rest.get(..HASH_CHARS)?))
        .collect()
}

/// Returns a file name without folders, and without characters that could disguise its extension. Never empty.
#[must_use]
pub fn file_name(path: &str) -> String {
    let is_directional = |c| matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let last = path.rsplit(['/', '\\']).next().unwrap_or_default();
    let mut name = String::new();
    for c in last
        .chars()
        .filter(|c| !c.is_control() && !is_directional(*c))
    {
        if name.len() + c.len_utf8() > NAME_BYTES_MAX {
            break;
        }
        name.push(c);
    }
    match name.trim() {
        "" | "." | ".." => "file".to_owned(),
        name => name.to_owned(),
    }
}

/// Detects the media type of a file from its content.
#[must_use]
pub fn content_type(content: &[u8]) -> &'static str {
    let has = |at: usize, bytes: &[u8]| content.get(at..at + bytes.len()) == Some(bytes);
    match () {
        () if has(0, b"\x89PNG\r\n\x1a\n") => "image/png",
        () if has(0, b"\xff\xd8\xff") => "image/jpeg",
        () if has(0, b"GIF87a") || has(0, b"GIF89a") => "image/gif",
        () if has(0, b"RIFF") && has(8, b"WEBP") => "image/webp",
        () if has(4, b"ftypavif") => "image/avif",
        () if has(0, b"BM") && has(6, &[0; 4]) => "image/bmp",
        () if has(0, b"%PDF-") => "application/pdf",
        () if has(0, b"PK\x03\x04") => "application/zip",
        () if has(0, b"\x1f\x8b") => "application/gzip",
        () => text_type(content).unwrap_or("application/octet-stream"),
    }
}

fn text_type(content: &[u8]) -> Option<&'static str> {
    // Binary data can be valid UTF-16, but then has control characters.
    let is_binary = |c: char| c.is_ascii_control() && !c.is_ascii_whitespace();
    let text = text::decode(content)
        .ok()
        .filter(|text| !text.contains(is_binary))?;
    let start: String = text.trim_start().chars().take(MARKUP_CHARS_MAX).collect();
    let start = start.to_ascii_lowercase();
    Some(match start.starts_with('<') {
        true if start.contains("<html") || start.starts_with("<!doctype html") => "text/html",
        true if start.contains("<svg") => "image/svg+xml",
        _ => "text/plain",
    })
}

/// Returns whether a detected type is a raster image. Only those may be shown in a browser.
#[must_use]
pub fn is_raster_image(content_type: &str) -> bool {
    RASTER_TYPES.contains(&content_type)
}

object! {
    media {
        /// The ID or name of the API that has the file. Without it the file belongs to the environment.
        api: Text,
        /// The content in base64.
        data: Text.required(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_raster_images_are_shown() {
        for (content, expected, is_shown) in [
            (&b"\x89PNG\r\n\x1a\n<script>"[..], "image/png", true),
            (b"RIFF\0\0\0\0WEBPVP8 ", "image/webp", true),
            (b"\xef\xbb\xbf\r\n<?xml?><SVG/>", "image/svg+xml", false),
            (b"<!DOCTYPE html><svg/>", "text/html", false),
            (b"BMW sells cars", "text/plain", false),
            (b"\0\x01\x02\xff", "application/octet-stream", false),
        ] {
            assert_eq!(content_type(content), expected);
            assert_eq!(is_raster_image(expected), is_shown, "{expected}");
        }
    }

    #[test]
    fn a_name_has_no_folders_or_control_characters() {
        assert_eq!(file_name("C:\\a/b\r\n\u{202e}c.png "), "bc.png");
        assert_eq!(file_name("a/.."), "file");
        assert_eq!(file_name(&"é".repeat(200)).len(), 254);
    }

    #[test]
    fn links_are_found_in_any_letter_case() {
        let text = format!(
            "![a]({}) /media/é /media/",
            path("DEFAULT", &"A".repeat(64))
        );
        assert_eq!(linked_hashes(&text), ["a".repeat(64)].into());
    }
}
