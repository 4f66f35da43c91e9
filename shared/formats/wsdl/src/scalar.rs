//! Simple values: their JSON form and their XML text.

use std::borrow::Cow;

use serde_json::{Number, Value};

/// Number of decimal digits that a JSON parser's floating-point number always keeps.
const EXACT_DIGITS: usize = 15;

/// The JSON type of a simple XML Schema type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scalar {
    /// A string, also for dates and binary data.
    Text,
    /// A whole number.
    Integer,
    /// `decimal`, which has no exponent.
    Decimal,
    /// `float` and `double`.
    Float,
    /// `true` or `false`.
    Boolean,
}

impl Scalar {
    /// Returns the scalar of a built-in type.
    pub(crate) fn of_builtin(name: &str) -> Self {
        match name {
            "boolean" => Self::Boolean,
            "decimal" => Self::Decimal,
            "float" | "double" => Self::Float,
            "byte" | "short" | "int" | "long" | "integer" => Self::Integer,
            _ if name.starts_with("unsigned") || name.ends_with("Integer") => Self::Integer,
            _ => Self::Text,
        }
    }

    /// Returns the XML text of a value, or what was expected. A string may spell any value.
    pub(crate) fn write(self, value: &Value) -> Result<Cow<'_, str>, &'static str> {
        let text = match value {
            Value::String(text) => Cow::Borrowed(text.as_str()),
            Value::Bool(value) => Cow::Owned(value.to_string()),
            // JSON may have an exponent, which Rust never prints.
            Value::Number(number) => match number.as_f64().filter(|_| number.is_f64()) {
                // Its last digits were lost when the JSON was parsed.
                Some(float) if self == Self::Integer && float.abs() >= 2f64.powi(53) => {
                    return Err("expected a whole number of this size as a string");
                }
                Some(float) => Cow::Owned(float.to_string()),
                None => Cow::Owned(number.to_string()),
            },
            _ => return Err(self.expected()),
        };
        if self.accepts(&text) {
            Ok(text)
        } else {
            Err(self.expected())
        }
    }

    fn accepts(self, text: &str) -> bool {
        let unsigned = text.trim_prefix(['+', '-']);
        let is_digits =
            |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        match self {
            Self::Text => true,
            Self::Integer => is_digits(unsigned),
            Self::Decimal => is_digits(&unsigned.replacen('.', "", 1)),
            Self::Float => {
                matches!(text, "INF" | "-INF" | "NaN") || text.parse().is_ok_and(f64::is_finite)
            }
            Self::Boolean => matches!(text, "true" | "false" | "1" | "0"),
        }
    }

    fn expected(self) -> &'static str {
        match self {
            Self::Text => "expected a string",
            Self::Integer => "expected a whole number",
            Self::Decimal | Self::Float => "expected a number",
            Self::Boolean => "expected true or false",
        }
    }

    /// Returns the JSON value of XML text. What JSON cannot hold exactly, or is not of the type, stays a string.
    #[must_use]
    pub fn read(self, text: &str) -> Value {
        let trimmed = text.trim();
        let float = || Number::from_f64(trimmed.parse().ok()?).map(Value::Number);
        let integer = || {
            let signed = trimmed.parse::<i64>().map(Value::from);
            signed
                .or_else(|_| trimmed.parse::<u64>().map(Value::from))
                .ok()
        };
        let typed = match self {
            Self::Text => None,
            Self::Integer => integer(),
            Self::Decimal => {
                let digits = trimmed.trim_matches(['0', '.', '+', '-']);
                let is_exact = digits.bytes().filter(u8::is_ascii_digit).count() <= EXACT_DIGITS;
                integer().or_else(|| float().filter(|_| is_exact))
            }
            Self::Float => float(),
            Self::Boolean => match trimmed {
                "true" | "1" => Some(Value::Bool(true)),
                "false" | "0" => Some(Value::Bool(false)),
                _ => None,
            },
        };
        typed.unwrap_or_else(|| Value::from(text))
    }
}
