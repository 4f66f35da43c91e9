//! What of an exchange is different after a step.

use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode};
use tidegate_expression::{Text, Value};
use tidegate_policy::{Exchange, Invoker, Reporting};

use super::entries::Change;

/// Attributes that decide how the endpoint is called, by what they stand for.
const DECISIVE: [(&str, &str); 2] = [
    ("gravitee.attribute.request.method", "request.method"),
    ("gravitee.attribute.request.endpoint", "endpoint"),
];

/// What policies can change of an exchange, at one moment. Texts and bodies are shared with it.
#[derive(Debug)]
pub(super) struct Picture {
    method: Method,
    query: Option<Text>,
    request_headers: HeaderMap,
    request_body: Option<Bytes>,
    status: StatusCode,
    response_headers: HeaderMap,
    response_body: Option<Bytes>,
    attributes: Vec<(Text, Value)>,
    record: Reporting,
    /// Whether something else than the endpoint answers.
    is_mocked: bool,
    /// How many stand around the call of the endpoint.
    interceptors: usize,
}

impl Picture {
    pub(super) fn of(exchange: &Exchange) -> Self {
        let (request, response) = (&exchange.request, &exchange.response);
        let attributes = exchange.attributes.iter();
        Self {
            method: request.method.clone(),
            query: request.query.to_text(),
            // Copied before it is read: reading makes a map of the original's lines.
            request_headers: request.headers.clone().into_map(),
            request_body: request.content.bytes().cloned(),
            status: response.status,
            response_headers: response.headers.clone().into_map(),
            response_body: response.content.bytes().cloned(),
            attributes: attributes
                .map(|(name, value)| (name, value.clone()))
                .collect(),
            record: exchange.reporting.as_deref().cloned().unwrap_or_default(),
            is_mocked: !matches!(exchange.invoker, Invoker::Endpoint),
            interceptors: exchange.interceptors.len(),
        }
    }

    /// What is different in `after`.
    pub(super) fn changes(&self, after: &Self) -> Vec<Change> {
        let mut changes = Changes(Vec::new());
        changes.value(
            "request.method",
            self.method.as_str(),
            after.method.as_str(),
        );
        changes.text(
            "request.query",
            self.query.as_deref(),
            after.query.as_deref(),
        );
        changes.headers(
            "request.header",
            &self.request_headers,
            &after.request_headers,
        );
        changes.body("request.body", &self.request_body, &after.request_body);
        changes.value(
            "response.status",
            self.status.as_str(),
            after.status.as_str(),
        );
        changes.headers(
            "response.header",
            &self.response_headers,
            &after.response_headers,
        );
        changes.body("response.body", &self.response_body, &after.response_body);
        changes.values("attribute", &self.attributes, &after.attributes);
        changes.record(&self.record, &after.record);
        if after.is_mocked && !self.is_mocked {
            changes.text("endpoint", None, Some("a fixed answer"));
        }
        if after.interceptors > self.interceptors {
            changes.text("endpoint", None, Some("called through this policy"));
        }
        changes.0
    }
}

struct Changes(Vec<Change>);

impl Changes {
    fn push(&mut self, part: &'static str, name: &str, before: Option<&str>, after: Option<&str>) {
        if before != after {
            self.0.push(Change {
                part,
                name: name.to_owned(),
                before: before.map(str::to_owned),
                after: after.map(str::to_owned),
            });
        }
    }

    fn text(&mut self, part: &'static str, before: Option<&str>, after: Option<&str>) {
        self.push(part, "", before, after);
    }

    fn value(&mut self, part: &'static str, before: &str, after: &str) {
        self.push(part, "", Some(before), Some(after));
    }

    fn headers(&mut self, part: &'static str, before: &HeaderMap, after: &HeaderMap) {
        let values = |headers: &HeaderMap, name| {
            let mut values = headers.get_all(name).iter().peekable();
            values.peek()?;
            let texts = values.map(|value| String::from_utf8_lossy(value.as_bytes()));
            Some(texts.collect::<Vec<_>>().join(", "))
        };
        let gone = before.keys().filter(|name| !after.contains_key(*name));
        for name in after.keys().chain(gone) {
            let (before, after) = (values(before, name), values(after, name));
            self.push(part, name.as_str(), before.as_deref(), after.as_deref());
        }
    }

    fn body(&mut self, part: &'static str, before: &Option<Bytes>, after: &Option<Bytes>) {
        // A body that was streaming is none yet: taking it into memory changes nothing.
        if before != after {
            let before = before.as_ref().map(described);
            let after = after.as_ref().map(described);
            self.text(part, before.as_deref(), after.as_deref());
        }
    }

    /// What the request's record will say, or hide.
    fn record(&mut self, before: &Reporting, after: &Reporting) {
        self.values("record.metric", &before.metrics, &after.metrics);
        for fault in after.faults.iter().skip(before.faults.len()) {
            self.text("record.fault", None, Some(fault));
        }
        for (is_new, what) in [
            (
                after.masks.len() > before.masks.len(),
                "masked by this policy",
            ),
            (
                after.reporters.len() > before.reporters.len(),
                "reported by this policy",
            ),
        ] {
            self.text("record", None, is_new.then_some(what));
        }
    }

    fn values(&mut self, part: &'static str, before: &[(Text, Value)], after: &[(Text, Value)]) {
        let find = |attributes: &[(Text, Value)], name: &Text| {
            let found = attributes.iter().find(|(known, _)| known == name)?;
            Some(found.1.to_text().unwrap_or(Text::constant("null")))
        };
        let gone = before
            .iter()
            .filter(|(name, _)| find(after, name).is_none());
        for (name, _) in after.iter().chain(gone) {
            let (before, after) = (find(before, name), find(after, name));
            let decisive = DECISIVE
                .iter()
                .find(|(attribute, _)| *attribute == name.as_str());
            match decisive {
                Some((_, part)) => self.text(part, before.as_deref(), after.as_deref()),
                None => self.push(part, name, before.as_deref(), after.as_deref()),
            }
        }
    }
}

/// A body as people read it.
pub(super) fn described(body: &Bytes) -> String {
    match std::str::from_utf8(body) {
        Ok(text) => text.to_owned(),
        Err(_binary) => format!("{} bytes that are no text", body.len()),
    }
}
