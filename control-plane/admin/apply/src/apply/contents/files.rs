//! Reads `apiMedia`, and points pages at the files. Gravitee addresses them by another hash.

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use serde_json::Value;
use tidegate_control_admin_core::definition::text;
use tidegate_control_admin_portal::media::hash_of;
use tidegate_model::media::path;
use tidegate_state::EnvironmentId;

/// How far before `/media/` the start of a URL is looked for.
const URL_BYTES_MAX: usize = 512;

/// A file of a definition.
pub(crate) struct File {
    pub position: usize,
    pub name: String,
    pub hash: String,
    pub content: Bytes,
}

impl File {
    pub(super) fn read(position: usize, entry: &Value) -> Result<Self, String> {
        let data = text(entry, "data").and_then(|data| STANDARD.decode(data.trim()).ok());
        let content = data.ok_or("data: expected the content in base64")?;
        Ok(Self {
            position,
            name: text(entry, "fileName").unwrap_or_default().to_owned(),
            hash: hash_of(&content),
            content: content.into(),
        })
    }
}

/// The hashes of a definition's files here, by those that it has for them, in lower case.
#[derive(Default)]
pub(super) struct Hashes(pub BTreeMap<String, String>);

impl Hashes {
    /// Replaces the URLs of the files in the content of a page. One that leads to the file already stays.
    pub(super) fn relink(&self, environment: &EnvironmentId, content: &str) -> String {
        let (mut linked, mut rest) = (String::new(), content);
        while let Some((before, after)) = rest.split_once("/media/") {
            let length = after.bytes().take_while(u8::is_ascii_hexdigit).count();
            let (old, after) = after.split_at(length);
            let near = before.floor_char_boundary(before.len().saturating_sub(URL_BYTES_MAX));
            let word = before[near..]
                .rsplit([' ', '\t', '\n', '(', '[', '<', '"', '\''])
                .next();
            let word = word.unwrap_or_default();
            // AsciiDoc has `image::` before it.
            let url = &word[word.find("http").or_else(|| word.find('/')).unwrap_or(0)..];
            let is_of_environment = url.starts_with("/management/") && url.ends_with("/portal");
            match self.0.get(&old.to_ascii_lowercase()) {
                Some(new) if !new.eq_ignore_ascii_case(old) || is_of_environment => {
                    linked.push_str(&before[..before.len() - url.len()]);
                    linked.push_str(&path(environment, new));
                }
                _ => linked.extend([before, "/media/", old]),
            }
            rest = after;
        }
        linked + rest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_urls_of_imported_files_are_replaced() {
        let hashes = Hashes([("ab".to_owned(), "cd".to_owned())].into());
        let content =
            "é ![](https://old/apis/a/media/AB) image::http://old/media/ab[] /media/abc /media/";
        let new = path("test", "cd");
        let expected = format!("é ![]({new}) image::{new}[] /media/abc /media/");
        assert_eq!(hashes.relink(&"test".into(), content), expected);
    }
}
