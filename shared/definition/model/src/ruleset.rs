//! The manifests `Ruleset` and `RulesetFunction`. Their payloads are checked where they are compiled.

use serde_json::Value;

use crate::schema::{
    Shape::{Map, Text},
    object, one_of,
};
use crate::{
    Kind, Violation,
    document::PlainKind,
    limits,
    read::{JsonCursor, Label, ViolationCollector},
};

const RULESET_BYTES_MAX: usize = 512 * 1024;
const FUNCTION_BYTES_MAX: usize = 256 * 1024;
const FUNCTION_NAME_BYTES_MAX: usize = 100;
const FILES_MAX: usize = 2_000;
/// With the payload and escapes, it must fit into a manifest.
const FILES_BYTES_MAX: usize = 3 << 20;

/// A Spectral ruleset that scores the APIs of an environment.
pub const RULESET: PlainKind = PlainKind {
    kind: Kind::Ruleset,
    validate: |spec| {
        validate(spec, RULESET_BYTES_MAX, |at| {
            at.reject_undeclared(ruleset::SHAPE);
            at.text("fileName", limits::SHORT_TEXT);
            check_files(at);
            at.text("description", limits::SHORT_TEXT);
            at.optional_label::<RulesetFormat>("format");
        })
    },
};

/// A JavaScript function that rulesets can call.
pub const RULESET_FUNCTION: PlainKind = PlainKind {
    kind: Kind::RulesetFunction,
    validate: |spec| {
        validate(spec, FUNCTION_BYTES_MAX, |at| {
            at.reject_undeclared(ruleset_function::SHAPE);
        })
    },
};

/// The documents that a ruleset is confined to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RulesetFormat {
    /// OpenAPI pages.
    Openapi,
    /// AsyncAPI pages.
    Asyncapi,
    /// Definitions of proxy APIs.
    Proxy,
    /// Definitions of message APIs.
    Message,
    /// Definitions of Kafka APIs.
    Native,
    /// Accepted for Gravitee's rulesets. Tidegate has no such APIs.
    Federation,
}

impl Label for RulesetFormat {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("openapi", Self::Openapi),
        ("asyncapi", Self::Asyncapi),
        ("gravitee-proxy", Self::Proxy),
        ("gravitee-message", Self::Message),
        ("gravitee-native", Self::Native),
        ("gravitee-federation", Self::Federation),
    ];
}

impl RulesetFormat {
    /// Returns the `format` of a valid ruleset, if it has one.
    #[must_use]
    pub fn of(ruleset: &Value) -> Option<Self> {
        Self::from_label(ruleset.get("format")?.as_str()?)
    }

    /// Returns its name in manifests.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.label()
    }
}

/// Returns the name under which a function is stored: that of its file, which ends with `.js`.
///
/// # Errors
/// Fails if it cannot be the name of a file.
pub fn function_file(name: &str) -> Result<String, Violation> {
    let stem = name.trim_suffix(".js");
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | '$');
    if (1..=FUNCTION_NAME_BYTES_MAX).contains(&stem.len()) && stem.chars().all(is_allowed) {
        return Ok(format!("{stem}.js"));
    }
    let expected = format!("1 to {FUNCTION_NAME_BYTES_MAX} letters, digits, '-', '_', '.' or '$'");
    Err(Violation::new("name", format!("{name:?}"), expected))
}

/// `files` has what the ruleset extends and imports, by the path from its own folder.
fn check_files(at: &JsonCursor<'_>) {
    let Some(files) = at.field("files") else {
        return;
    };
    let texts = files.value().as_object().and_then(|all| {
        all.iter()
            .map(|(name, text)| Some(name.len() + text.as_str()?.len()))
            .collect::<Option<Vec<_>>>()
    });
    if texts.is_none_or(|sizes| {
        sizes.len() > FILES_MAX || sizes.iter().sum::<usize>() > FILES_BYTES_MAX
    }) {
        files.fail(format!("the texts of at most {FILES_MAX} files by their paths, of {FILES_BYTES_MAX} bytes together"));
    }
}

fn validate(spec: &Value, bytes_max: usize, read: fn(&JsonCursor<'_>)) -> Vec<Violation> {
    let collector = ViolationCollector::default();
    let at = JsonCursor::root(spec, &collector);
    read(&at);
    let bytes = at.required_text("payload", usize::MAX).len();
    if bytes > bytes_max {
        let expected = format!("at most {bytes_max} bytes");
        collector.add(Violation::new(
            "payload",
            format!("{bytes} bytes"),
            expected,
        ));
    }
    collector.finish(()).err().unwrap_or_default()
}

object! {
    ruleset {
        /// What the ruleset is for.
        description: Text,
        /// The name of its file, whose extension says whether the payload is JavaScript.
        fileName: Text,
        /// The texts of the files that it extends and imports, by their relative paths.
        files: Map(&Text),
        /// The only documents that it checks. By default it checks all pages.
        format: one_of::<RulesetFormat>(),
        /// The Spectral ruleset.
        payload: Text.required(),
    }

    ruleset_function {
        /// The JavaScript module. The resource is named after its file.
        payload: Text.required(),
    }
}
