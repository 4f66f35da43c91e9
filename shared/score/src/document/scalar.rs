//! The types of unquoted YAML scalars, by the core schema.

use crate::value::Value;

/// Returns the value of a scalar that is not a string.
pub(super) fn typed(text: &str) -> Option<Value> {
    let radix = |digits: &str, radix| {
        let value = digits.chars().try_fold(0.0, |sum, digit| {
            Some(sum * f64::from(radix) + f64::from(digit.to_digit(radix)?))
        });
        value.filter(|_| !digits.is_empty())
    };
    let number = match text {
        "" | "~" | "null" | "Null" | "NULL" => return Some(Value::Null),
        "true" | "True" | "TRUE" => return Some(Value::Bool(true)),
        "false" | "False" | "FALSE" => return Some(Value::Bool(false)),
        ".nan" | ".NaN" | ".NAN" => f64::NAN,
        _ if text.starts_with("0x") => radix(&text[2..], 16)?,
        _ if text.starts_with("0o") => radix(&text[2..], 8)?,
        _ => match text.trim_prefix(['-', '+']) {
            ".inf" | ".Inf" | ".INF" => text.replace('.', "").parse().ok()?,
            // Rust would also read `inf` and `nan`.
            digits if digits.starts_with(|first: char| first == '.' || first.is_ascii_digit()) => {
                text.parse().ok()?
            }
            _ => return None,
        },
    };
    Some(Value::Number(number))
}
