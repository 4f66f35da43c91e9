//! Finds the line of a file that a path of its canonical document stands for.

use serde_json::Value;

use super::{
    origins::{Origins, prefixes},
    source::{LineIndex, Located},
};
use crate::violation::Notice;

/// Where the formats have the fields of a canonical document.
const ROOTS: [&str; 4] = ["spec.", "api.", "", "metadata."];
/// The lists that some formats write as maps.
const KEYED_LISTS: [&str; 2] = ["plans", "pages"];

/// The lines of one document.
#[derive(Debug)]
pub struct Lines {
    first: usize,
    index: LineIndex,
    /// The keys of each of [`KEYED_LISTS`], if it is a map.
    keys: [Vec<String>; 2],
    origins: Origins,
    notices: Vec<Notice>,
}

impl Lines {
    /// Separates a parsed document from its lines.
    pub(super) fn split(
        Located {
            value,
            line,
            mut index,
            mut notices,
        }: Located,
    ) -> (Value, Self) {
        index.sort();
        for notice in &mut notices {
            let path = ROOTS
                .iter()
                .find_map(|root| notice.path.strip_prefix(*root));
            notice.path = path.map(str::to_owned).unwrap_or_default();
        }
        let keys = KEYED_LISTS.map(|name| {
            let map = value.get("spec").unwrap_or(&value)[name].as_object();
            map.into_iter()
                .flat_map(|map| map.keys().cloned())
                .collect()
        });
        (
            value,
            Self {
                first: line,
                index,
                keys,
                origins: Origins::default(),
                notices,
            },
        )
    }

    /// Returns the warnings about the document's spelling, which its values no longer show.
    #[must_use]
    pub fn notices(&self) -> &[Notice] {
        &self.notices
    }

    /// Notes where the short forms of the document have gone.
    pub fn set_origins(&mut self, origins: Origins) {
        self.origins = origins;
    }

    /// Returns the path that the author has written for a canonical one. They differ only because of short forms.
    #[must_use]
    pub fn written_path(&self, path: &str) -> String {
        self.origins.written_path(path)
    }

    /// Returns the line of a field, from 1. For one that the file does not spell out, because it is absent, converted or behind an
    /// alias, this is the line of the nearest field around it, or else the first line of the document.
    #[must_use]
    pub fn of(&self, path: &str) -> u32 {
        self.of_written(&self.written_path(path))
    }

    /// As [`Self::of`], for a result of [`Self::written_path`].
    #[must_use]
    pub fn of_written(&self, path: &str) -> u32 {
        let path = self.with_key(path).unwrap_or_else(|| path.to_owned());
        let line = prefixes(&path).find_map(|prefix| {
            ROOTS
                .iter()
                .find_map(|root| self.index.get(&format!("{root}{prefix}")))
        });
        u32::try_from(line.unwrap_or(self.first)).unwrap_or_default()
    }

    /// Rewrites `plans[0].name` as `plans.KEY.name`.
    fn with_key(&self, path: &str) -> Option<String> {
        let (list, rest) = path.split_once('[')?;
        let (position, rest) = rest.split_once(']')?;
        let keys = &self.keys[KEYED_LISTS.iter().position(|name| *name == list)?];
        let key = keys.get(position.parse::<usize>().ok()?)?;
        Some(format!("{list}.{key}{rest}"))
    }
}

#[cfg(test)]
mod tests {
    use crate::document::split_file;

    const MANIFESTS: &str =
        "{apiVersion: tidegate/v1, kind: Application, metadata: {name: a}, spec: {}}
---
apiVersion: gravitee.io/v1alpha1
kind: ApiV4Definition
metadata:
  name: a
spec:
  flows:
    # A comment.
    - &first
      name: one
    - *first
  plans:
    z: {name: z}
    a:
      security:
        type: JWT
";
    const EXPORT: &str = r#"{"listeners": []}
{"api": {
  "description": "a\nb", "flows": [

    {},
    {"name":
      "x"}]},
 "plans": [
  {"name": "p"}]}"#;

    #[test]
    fn finds_lines_in_every_format_and_with_every_line_ending() {
        for (text, path, line) in [
            (MANIFESTS, "", 3),
            (MANIFESTS, "absent", 3),
            (MANIFESTS, "name", 6),
            (MANIFESTS, "flows[0].name", 11),
            (MANIFESTS, "flows[1].name", 12),
            (MANIFESTS, "plans[1].security", 16),
            (MANIFESTS, "plans[1].security.type", 17),
            (MANIFESTS, "plans[1].status", 15),
            (EXPORT, "listeners", 2),
            (EXPORT, "flows[0]", 5),
            (EXPORT, "flows[1].name", 6),
            (EXPORT, "plans[0].name", 9),
        ] {
            for ending in ["\n", "\r\n", "\r"] {
                let documents = split_file("a", text.replace('\n', ending).as_bytes()).unwrap();
                assert_eq!(documents[1].lines.of(path), line, "{path} {ending:?}");
            }
        }
    }
}
