//! Enum-like constants, such as the days of the week.

use super::super::{charset, dates, method::object};
use crate::value::{Object, Text, Value};

/// The rounding modes in the order of their numbers in `BigDecimal`.
const ROUNDING_MODES: &[&str] = &[
    "UP",
    "DOWN",
    "CEILING",
    "FLOOR",
    "HALF_UP",
    "HALF_DOWN",
    "HALF_EVEN",
];

/// The locales that match Tidegate's formatting of names and numbers.
const LOCALES: &[(&str, &str)] = &[("ROOT", ""), ("ENGLISH", "en"), ("US", "en_US")];

/// Returns the value of a constant of a class.
pub(crate) fn find_constant(class: &str, member: &str) -> Option<Value> {
    let find = |table: &[(&str, &'static str)]| {
        let found = table.iter().find(|(name, _)| *name == member);
        found.map(|(_, value)| *value)
    };
    match class {
        "StandardCharsets" => find(charset::STANDARD).map(Value::from),
        "Locale" => find(LOCALES).map(|tag| object(Locale(tag))),
        "RoundingMode" => ROUNDING_MODES.contains(&member).then(|| member.into()),
        "BigDecimal" => {
            let mode = member.strip_prefix("ROUND_")?;
            let number = ROUNDING_MODES.iter().position(|known| *known == mode);
            number.map(Value::from)
        }
        _ => dates::find_constant(class, member),
    }
}

#[derive(Debug)]
struct Locale(&'static str);

impl Object for Locale {
    fn type_name(&self) -> &'static str {
        "Locale"
    }

    fn to_text(&self) -> Text {
        Text::constant(self.0)
    }
}
