//! Detects a number with a comma inside braces. YAML reads `{price: 0,15}` as `{price: 0, 15: null}`.

use saphyr_parser::{Event, ScalarStyle};

use super::error::Location;

/// How much of such a number the last events were.
#[derive(Clone, Copy)]
pub(super) enum SplitNumber {
    Absent,
    /// A number as a value. A key at this location follows it without a space.
    Value(Location),
    /// Then a key that begins with a digit.
    Key,
    /// Then no value for that key.
    Found,
}

impl SplitNumber {
    /// Returns the state after an event.
    pub(super) fn after(self, event: &Event<'_>, is_key: bool, at: Location) -> Self {
        let Event::Scalar(text, ScalarStyle::Plain, ..) = event else {
            return Self::Absent;
        };
        match self {
            Self::Key if text.is_empty() => Self::Found,
            Self::Value(next)
                if is_key && next == at && text.starts_with(|c: char| c.is_ascii_digit()) =>
            {
                Self::Key
            }
            _ if !is_key && text.parse::<f64>().is_ok() => Self::Value(Location {
                column: at.column + text.len() + 1,
                ..at
            }),
            _ => Self::Absent,
        }
    }
}
