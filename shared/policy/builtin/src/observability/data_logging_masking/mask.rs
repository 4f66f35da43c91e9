//! Masks the headers and bodies that are logged.

use std::borrow::Cow;

use http::HeaderName;
use serde_json::Value;
use tidegate_pattern::Pattern;
use tidegate_policy::LogMask;

use super::path::Path;
use super::policy::REPLACER;

#[derive(Debug)]
pub(super) struct Mask {
    pub(super) headers: Box<[(HeaderName, Box<str>)]>,
    pub(super) bodies: Box<[BodyRule]>,
}

#[derive(Debug)]
pub(super) struct BodyRule {
    pub(super) path: Option<Path>,
    pub(super) regex: Option<Pattern>,
    pub(super) replacer: Box<str>,
}

impl LogMask for Mask {
    fn header<'a>(&self, name: &str, value: &'a str) -> Cow<'a, str> {
        let rule = self
            .headers
            .iter()
            .find(|(known, _)| known.as_str().eq_ignore_ascii_case(name));
        match rule {
            Some((_, replacer)) => Cow::Owned(mask_all(value, replacer)),
            None => Cow::Borrowed(value),
        }
    }

    /// Rules with a path apply to JSON. If there are such rules and the body is not JSON, it is
    /// masked entirely, because the secrets cannot be located.
    fn body<'a>(&self, _content_type: Option<&str>, body: &'a str) -> Cow<'a, str> {
        let mut masked = Cow::Borrowed(body);
        let with_path = || self.bodies.iter().filter(|rule| rule.path.is_some());
        if with_path().next().is_some() {
            masked = match serde_json::from_str::<Value>(body) {
                Ok(mut json) => {
                    for rule in with_path() {
                        if let Some(path) = &rule.path {
                            path.each(&mut json, &mut |value| rule.mask_value(value));
                        }
                    }
                    Cow::Owned(json.to_string())
                }
                Err(_no_json) if body.trim().is_empty() => Cow::Borrowed(body),
                Err(_no_json) => Cow::Owned(mask_all(body, REPLACER)),
            };
        }
        for rule in self.bodies.iter().filter(|rule| rule.path.is_none()) {
            masked = Cow::Owned(rule.masked(&masked));
        }
        masked
    }
}

impl BodyRule {
    fn masked(&self, text: &str) -> String {
        let Some(pattern) = &self.regex else {
            return mask_all(text, &self.replacer);
        };
        let mut masked = String::with_capacity(text.len());
        let mut end = 0;
        for found in pattern.find_all(text) {
            let Ok(found) = found else {
                // The search failed, so mask everything.
                return mask_all(text, &self.replacer);
            };
            let range = found.range();
            masked.push_str(&text[end..range.start]);
            masked.push_str(&mask_all(
                found.group(0).unwrap_or_default(),
                &self.replacer,
            ));
            end = range.end;
        }
        masked.push_str(&text[end..]);
        masked
    }

    /// Masks a JSON value recursively. A number becomes a string if part of it is masked.
    fn mask_value(&self, value: &mut Value) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| self.mask_value(item)),
            Value::Object(fields) => fields.values_mut().for_each(|field| self.mask_value(field)),
            Value::String(text) => *text = self.masked(text),
            Value::Null => {}
            scalar => {
                let text = scalar.to_string();
                let masked = self.masked(&text);
                if masked != text {
                    *scalar = Value::String(masked);
                }
            }
        }
    }
}

/// Writes the replacer for each character.
fn mask_all(text: &str, replacer: &str) -> String {
    replacer.repeat(text.chars().count())
}
