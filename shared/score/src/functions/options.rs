//! Reads the `functionOptions` of a rule.

use crate::value::Value;

#[derive(Debug)]
pub(crate) struct OptionError {
    /// Empty for the options as a whole.
    pub(crate) option: String,
    pub(crate) message: String,
}

pub(super) struct Options<'a>(&'a Value);

pub(super) fn invalid(option: &str, message: impl Into<String>) -> OptionError {
    OptionError {
        option: option.to_owned(),
        message: message.into(),
    }
}

impl<'a> Options<'a> {
    pub(super) fn new(options: &'a Value, known: &[&str]) -> Result<Self, OptionError> {
        let expected = match known {
            [] => "this function has no options".to_owned(),
            _ => format!("expected the options {}", known.join(", ")),
        };
        match options.members().find(|(name, _)| !known.contains(name)) {
            Some((name, _)) => Err(invalid(name, expected)),
            None if options.is_object() || matches!(options, Value::Null) => Ok(Self(options)),
            None => Err(invalid("", expected)),
        }
    }

    /// Returns an option as `read` converts it. `what` describes the values that it takes.
    pub(super) fn optional<T>(
        &self,
        name: &str,
        what: &str,
        read: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<Option<T>, OptionError> {
        self.0
            .get(name)
            .map(|value| read(value).ok_or_else(|| invalid(name, format!("expected {what}"))))
            .transpose()
    }

    pub(super) fn required<T>(
        &self,
        name: &str,
        what: &str,
        read: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<T, OptionError> {
        self.optional(name, what, read)?
            .ok_or_else(|| invalid(name, format!("expected {what} (required)")))
    }

    pub(super) fn flag(&self, name: &str) -> Result<bool, OptionError> {
        let read = |value: &Value| matches!(value, Value::Bool(_)).then(|| value.is_truthy());
        self.optional(name, "true or false", read)
            .map(Option::unwrap_or_default)
    }
}
