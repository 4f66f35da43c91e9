//! Evaluates a rule's input, distinguishing a missing value from an unreadable one.

use std::{borrow::Cow, cell::Cell};

use tidegate_expression::{
    EvalErrorKind, Lookup, ParsedBody, Scope, Segment, Template, Text, TimeAndRandom,
};
use tidegate_policy::Exchange;

/// Returns the value of an input, or `None` if it is missing, such as the first value of a header
/// that was not sent.
///
/// The error is the violation reported to the client. An unreadable input must not count as
/// missing: an optional rule would accept it, and a more lenient endpoint may find a value in it.
pub(super) fn evaluate<'t>(
    input: &'t Template,
    exchange: &Exchange,
) -> Result<Option<Cow<'t, str>>, String> {
    let scope = StrictBody {
        exchange,
        expected_format: Cell::new(None),
    };
    let value = input.evaluate_text(&scope);
    if let Some(format) = scope.expected_format.get() {
        return Err(format!("The body is not valid {format}."));
    }
    value.or_else(|error| match error.kind {
        _ if error.is_missing_value() => Ok(None),
        EvalErrorKind::Unparsable { expected, .. } if expected.starts_with("JSON") => {
            Err("A value is not valid JSON.".to_owned())
        }
        // The details may quote properties of the API.
        _ => Err("A value cannot be read.".to_owned()),
    })
}

/// Returns the formats, `json` and `xml`, in which an `input` that was compiled from `source` reads the request's body.
pub(super) fn body_formats(input: &Template, source: &str) -> Vec<&'static str> {
    let reads = |property: &str| {
        input
            .variables()
            .any(|(variable, first)| variable == "request" && first == Some(property))
    };
    [
        ("json", "jsonContent", "#jsonPath"),
        ("xml", "xmlContent", "#xpath"),
    ]
    .into_iter()
    .filter(|&(_, property, function)| {
        reads(property) || (reads("content") && source.contains(function))
    })
    .map(|(format, _, _)| format)
    .collect()
}

/// The scope of an exchange that notices when `jsonContent` or `xmlContent` is empty only because the body does not parse.
struct StrictBody<'e> {
    exchange: &'e Exchange,
    expected_format: Cell<Option<&'static str>>,
}

impl Scope for StrictBody<'_> {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        let content = &self.exchange.request.content;
        match (variable, path.first().and_then(Segment::as_key)) {
            ("request", Some("jsonContent")) if content.is_invalid_json() => {
                self.expected_format.set(Some("JSON"));
            }
            ("request", Some("xmlContent")) if content.is_invalid_xml() => {
                self.expected_format.set(Some("XML"));
            }
            _ => {}
        }
        self.exchange.lookup(variable, path)
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        self.exchange.time_and_random()
    }

    fn parsed_body(&self, text: &Text) -> Option<&dyn ParsedBody> {
        // Without the shared document, `#jsonPath` parses strictly and fails.
        let content = &self.exchange.request.content;
        let is_repaired = content.is_source_of(text)
            && content
                .json_document()
                .is_some_and(tidegate_json::Document::is_repaired);
        self.exchange.parsed_body(text).filter(|_| !is_repaired)
    }
}
