//! Converts the text of an export, and decides which of its manifests stay in `tidegate/v1`.

use serde_json::Value;
use tidegate_model::{
    NoticeCode, Violation,
    document::{SourceOptions, parse_values, to_yaml},
};

use super::manifest::{Converted, convert_to_v2};

/// What becomes of a manifest that `tidegate/v2` rejects, or that has a field which Tidegate does not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unconvertible {
    /// It stays in `tidegate/v1`, so it loses nothing and can be applied again.
    Keep,
    /// It loses its unknown fields, and keeps what `tidegate/v2` rejects.
    Convert,
}

/// A converted export. The warnings can quote its content, so escape them for a terminal.
#[derive(Debug, Default)]
pub struct ConvertedFile {
    /// The manifests, in YAML.
    pub text: String,
    /// One for each setting that was left out, and for each reason why a manifest has stayed in `tidegate/v1`.
    pub warnings: Vec<String>,
    /// What keeps the text from being applied. It is empty with [`Unconvertible::Keep`].
    pub rejected: Vec<Violation>,
}

impl ConvertedFile {
    /// Converts the `tidegate/v1` manifests of an export.
    ///
    /// # Errors
    /// Fails if the text is not YAML, or exceeds the limits of a file.
    pub fn new(content: &[u8], unconvertible: Unconvertible) -> Result<Self, Violation> {
        let options = SourceOptions {
            bytes_max: content.len(),
            ..SourceOptions::DEFINITION
        };
        let mut file = Self::default();
        for manifest in parse_values("export", content, options)? {
            file.add(&manifest, unconvertible);
        }
        Ok(file)
    }

    /// Returns the text below its warnings, which are comments, for a reader who sees only the file.
    #[must_use]
    pub fn commented(&self) -> String {
        let ends_comment = |character: char| {
            character.is_control() || matches!(character, '\u{2028}' | '\u{2029}')
        };
        let mut text = String::new();
        for warning in &self.warnings {
            text.push_str("# ");
            text.push_str(&warning.replace(ends_comment, " "));
            text.push('\n');
        }
        text + &self.text
    }

    fn add(&mut self, original: &Value, unconvertible: Unconvertible) {
        if !self.text.is_empty() {
            self.text.push_str("---\n");
        }
        let converted = convert_to_v2(original.clone());
        let obstacles = obstacles(&converted);
        if unconvertible == Unconvertible::Keep && !obstacles.is_empty() {
            self.text.push_str(&to_yaml(original));
            for obstacle in obstacles {
                self.warnings.push(format!(
                    "written as tidegate/v1, because tidegate/v2 rejects {obstacle}"
                ));
            }
            return;
        }
        self.text.push_str(&to_yaml(&converted.manifest));
        for notice in converted.left_out {
            self.warnings.push(format!(
                "{} left out: {} [{}]",
                notice.path, notice.message, notice.code
            ));
        }
        self.rejected.extend(converted.rejected);
    }
}

/// An unknown field counts, because it may be a note of another tool, or a misspelt protection.
fn obstacles(converted: &Converted) -> Vec<String> {
    let unknown = converted
        .left_out
        .iter()
        .filter(|notice| notice.code == NoticeCode::UnknownField)
        .map(|notice| format!("{}: {}", notice.path, notice.message));
    let rejected = converted.rejected.iter().map(Violation::to_string);
    unknown.chain(rejected).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edition::parse_source;

    const API: &str = "apiVersion: tidegate/v1
kind: Api
metadata: {name: shop}
spec:
  type: proxy
  listeners: [{type: http, paths: [{path: /shop}], entrypoints: [{type: http-proxy}]}]
  endpointGroups: [{name: g, type: http-proxy, endpoints: [{name: e, type: http-proxy, configuration: {target: 'http://shop.test'}}]}]
  plans: [{name: Keyed, status: published, security: {type: api-key}}]
";

    fn convert(addition: &str, unconvertible: Unconvertible) -> ConvertedFile {
        let content = format!("{API}  {addition}\n");
        ConvertedFile::new(content.as_bytes(), unconvertible).unwrap()
    }

    #[test]
    fn an_export_keeps_what_was_written_and_can_be_read_again() {
        for (addition, version, kept) in [
            ("description: plain", "v2", "plain"),
            ("costCentre: 7", "v1", "costCentre"),
            ("failover: {enabled: true, maxRetrys: 3}", "v1", "maxRetrys"),
            (
                "flows: [{request: [{policy: home-made}]}]",
                "v1",
                "home-made",
            ),
            (r#""odd\nkind: Page": 1"#, "v1", "odd"),
        ] {
            let file = convert(addition, Unconvertible::Keep);
            let first_line = format!("apiVersion: tidegate/{version}\n");
            assert!(file.text.starts_with(&first_line), "{file:?}");
            assert!(file.text.contains(kept), "{file:?}");
            assert_eq!(file.warnings.is_empty(), version == "v2", "{file:?}");
            let documents = parse_source("", file.commented().as_bytes());
            assert_eq!(documents.unwrap().len(), 1, "{file:?}");
        }
    }

    #[test]
    fn a_requested_conversion_reports_what_it_drops_and_what_is_rejected() {
        let unknown = convert("costCentre: 7", Unconvertible::Convert);
        assert!(!unknown.text.contains("costCentre"), "{unknown:?}");
        assert!(unknown.warnings.concat().contains("costCentre left out"));
        assert!(unknown.rejected.is_empty(), "{unknown:?}");

        let flows = "flows: [{request: [{policy: home-made}]}]";
        let rejected = convert(flows, Unconvertible::Convert);
        assert!(rejected.text.starts_with("apiVersion: tidegate/v2"));
        assert!(!rejected.rejected.is_empty(), "{rejected:?}");
    }
}
