//! Reads the fields of a ruleset, and names the line of a wrong one.

use crate::{
    Position, Severity, document::Document, format::Formats, message::dotted, value::Value,
};

/// Why a ruleset is invalid.
#[derive(Debug, thiserror::Error)]
#[error("{file}:{}:{}: {field}{}{message}", position.line + 1, position.character + 1, if field.is_empty() { "" } else { ": " })]
pub struct RulesetError {
    /// The ruleset, or one that it extends.
    pub file: String,
    /// Where the field is.
    pub position: Position,
    /// Such as `rules.no-http.given`. Empty for the whole file.
    pub field: String,
    /// What is wrong.
    pub message: String,
}

#[derive(Clone)]
pub(super) struct Field<'a> {
    pub(super) document: &'a Document,
    pub(super) value: &'a Value,
    path: Vec<String>,
}

impl<'a> Field<'a> {
    pub(super) fn root(document: &'a Document) -> Result<Self, RulesetError> {
        match document.fatal_issue() {
            None => Ok(Self {
                document,
                value: &document.root,
                path: Vec::new(),
            }),
            Some(issue) => Err(RulesetError {
                file: document.name.clone(),
                position: issue.range.start,
                field: String::new(),
                message: issue.message.clone(),
            }),
        }
    }

    pub(super) fn key(&self) -> &str {
        self.path.last().map_or("", String::as_str)
    }

    pub(super) fn error(&self, message: impl Into<String>) -> RulesetError {
        RulesetError {
            file: self.document.name.clone(),
            position: self.document.range(&self.path).start,
            field: dotted(&self.path),
            message: message.into(),
        }
    }

    fn child(&self, key: String, value: &'a Value) -> Self {
        Self {
            document: self.document,
            value,
            path: [&self.path[..], &[key]].concat(),
        }
    }

    pub(super) fn get(&self, key: &str) -> Option<Self> {
        Some(self.child(key.to_owned(), self.value.get(key)?))
    }

    /// Returns a field, which is null if it is absent.
    pub(super) fn get_or_null(&self, key: &str) -> Self {
        self.child(key.to_owned(), self.value.get(key).unwrap_or(&Value::Null))
    }

    pub(super) fn require(&self, key: &str) -> Result<Self, RulesetError> {
        self.get(key)
            .ok_or_else(|| self.error(format!("expected the field {key}")))
    }

    /// Reads a field if it is present.
    pub(super) fn optional<T>(
        &self,
        key: &str,
        read: impl FnOnce(&Self) -> Result<T, RulesetError>,
    ) -> Result<Option<T>, RulesetError> {
        self.get(key).as_ref().map(read).transpose()
    }

    pub(super) fn members(&self) -> Result<Vec<Self>, RulesetError> {
        match self.value {
            Value::Object(_) | Value::Null => Ok(self
                .value
                .members()
                .map(|(key, value)| self.child(key.to_owned(), value))
                .collect()),
            _ => Err(self.error("expected an object")),
        }
    }

    /// Returns the items of a list, or any other value alone.
    pub(super) fn items(&self) -> Vec<Self> {
        match self.value {
            Value::Array(items) => items
                .iter()
                .enumerate()
                .map(|(index, item)| self.child(index.to_string(), item))
                .collect(),
            Value::Null => Vec::new(),
            _ => vec![self.clone()],
        }
    }

    /// Rejects fields other than these and extensions.
    pub(super) fn allow(&self, known: &[&str]) -> Result<(), RulesetError> {
        match self
            .members()?
            .iter()
            .find(|field| !known.contains(&field.key()) && !field.key().starts_with("x-"))
        {
            Some(unknown) => {
                Err(unknown.error(format!("unknown field; expected {}", known.join(", "))))
            }
            None => Ok(()),
        }
    }

    pub(super) fn text(&self) -> Result<&'a str, RulesetError> {
        self.value
            .as_str()
            .ok_or_else(|| self.error("expected a string"))
    }

    pub(super) fn flag(&self) -> Result<bool, RulesetError> {
        match self.value {
            Value::Bool(flag) => Ok(*flag),
            _ => Err(self.error("expected true or false")),
        }
    }

    /// Returns nothing for `off`.
    pub(super) fn severity(&self) -> Result<Option<Severity>, RulesetError> {
        Ok(Some(match &*self.value.to_text().to_ascii_lowercase() {
            "off" | "-1" => return Ok(None),
            "error" | "0" => Severity::Error,
            "warn" | "1" => Severity::Warn,
            "info" | "2" => Severity::Info,
            "hint" | "3" => Severity::Hint,
            _ => return Err(self.error("expected error, warn, info, hint or off")),
        }))
    }

    pub(super) fn formats(&self) -> Result<Formats, RulesetError> {
        self.items()
            .iter()
            .try_fold(Formats::default(), |all, name| {
                let format = Formats::named(name.text()?);
                Ok(all.union(format.ok_or_else(|| {
                    name.error(
                        "unknown format; expected one such as oas3, aas2 or gravitee-v4-proxy",
                    )
                })?))
            })
    }
}
