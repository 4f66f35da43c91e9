//! Reads the manifest.

use serde_json::Value;
use tidegate_secret::SecretRef;

use super::{Acme, HOSTS_MAX, fields::certificate, hosts::read_name};
use crate::{
    ApiId, Kind, Secret, Violation,
    document::PlainKind,
    limits,
    read::{JsonCursor, ViolationCollector},
    tags::{ShardingTags, TagMatch, is_tag},
};

/// The size of a chain or a key.
pub const PEM_BYTES_MAX: usize = 64 * 1024;

/// The names and the validation of the kind.
pub const CERTIFICATE: PlainKind = PlainKind {
    kind: Kind::Certificate,
    validate: |spec| {
        let collector = ViolationCollector::default();
        let at = JsonCursor::root(spec, &collector);
        at.reject_undeclared(certificate::SHAPE);
        Certificate::read_at(&at);
        collector.finish(()).err().unwrap_or_default()
    },
};

/// A valid manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// Sorted and unique. Empty only for an uploaded certificate that is not stored yet.
    pub hosts: Vec<String>,
    /// Sharding tags.
    pub tags: Vec<String>,
    /// How many of them an edge needs.
    pub tag_match: TagMatch,
    /// The API that it belongs to: ID or name, and the ID once it is stored.
    pub api: Option<ApiId>,
    /// Where its chain and key come from.
    pub source: Source,
}

/// Where a chain and its key come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// The manifest has them.
    Uploaded {
        /// In PEM. Until it is stored, it may also contain the key.
        chain: Secret<String>,
        /// In PEM; sealed once it is stored.
        key: Secret<String>,
    },
    /// Edges read them from their secret providers.
    Secret {
        /// A `secret://` reference.
        chain: String,
        /// A `secret://` reference.
        key: String,
    },
    /// The leader orders them.
    Acme(Box<Acme>),
}

impl Certificate {
    /// Reads a canonical document.
    ///
    /// # Errors
    /// Lists every violation.
    pub fn read(document: &Value) -> Result<Self, Vec<Violation>> {
        let collector = ViolationCollector::default();
        let certificate = Self::read_at(&JsonCursor::root(document, &collector));
        collector.finish(certificate)?.ok_or_else(Vec::new)
    }

    /// Returns what selects the edges that get it.
    #[must_use]
    pub fn sharding_tags(&self) -> ShardingTags {
        ShardingTags::matching(self.tags.iter().cloned(), self.tag_match)
    }

    /// Returns its ACME settings, if it is ordered.
    #[must_use]
    pub fn acme(&self) -> Option<&Acme> {
        match &self.source {
            Source::Acme(acme) => Some(acme),
            Source::Uploaded { .. } | Source::Secret { .. } => None,
        }
    }

    fn read_at(at: &JsonCursor<'_>) -> Option<Self> {
        let listed = at.list(&certificate::hosts, HOSTS_MAX);
        let mut hosts: Vec<_> = listed.iter().filter_map(read_name).collect();
        hosts.sort();
        hosts.dedup();
        let tags = at.texts(&certificate::tags, limits::TAGS, limits::NAME);
        if !tags.iter().all(|tag| is_tag(tag)) {
            at.field(&certificate::tags)?
                .fail("sharding tags without spaces, commas or '!'");
        }
        let source = match at.field(&certificate::acme) {
            None => read_pair(at)?,
            Some(acme) => {
                if at
                    .field(&certificate::certificate)
                    .or(at.field(&certificate::key))
                    .is_some()
                {
                    acme.fail("either acme, or certificate and key");
                }
                Source::Acme(Box::new(Acme::read(&acme, &hosts)?))
            }
        };
        if listed.is_empty() && !matches!(source, Source::Uploaded { .. }) {
            at.missing(&certificate::hosts, "at least one DNS name");
        }
        let api = at
            .text(&certificate::api, limits::NAME)
            .filter(|api| !api.is_empty());
        Some(Self {
            hosts,
            tags,
            tag_match: at.label(&certificate::tagMatch, TagMatch::Any),
            api: api.map(ApiId::unchecked),
            source,
        })
    }
}

fn read_pair(at: &JsonCursor<'_>) -> Option<Source> {
    let [chain, key] = [certificate::certificate, certificate::key].map(|name| {
        let Some(field) = at.field(&name) else {
            at.missing(
                &name,
                "PEM or a secret:// reference, unless the certificate has acme",
            );
            return None;
        };
        let text = field
            .value()
            .as_str()
            .filter(|text| text.len() <= PEM_BYTES_MAX);
        match text.map(SecretRef::from_setting) {
            // The violation must not quote a key.
            None => field
                .replaced_by(&"[redacted]".into())
                .fail(format!("a text of at most {PEM_BYTES_MAX} bytes")),
            Some(Some(Err(expected))) => field.fail(expected.to_string()),
            Some(_) => {}
        }
        text.map(str::to_owned)
    });
    let (chain, key) = (chain?, key?);
    let reference = match [&chain, &key].map(|text| SecretRef::from_setting(text).is_some()) {
        [true, true] => return Some(Source::Secret { chain, key }),
        [false, false] => {
            return Some(Source::Uploaded {
                chain: Secret::new(chain),
                key: Secret::new(key),
            });
        }
        [true, false] => certificate::certificate,
        [false, true] => certificate::key,
    };
    at.field(&reference)?
        .fail("references for both certificate and key, or for neither");
    None
}
