//! A compiled date pattern for use outside expressions.

use super::construct::civil_of;
use super::moment::{Kind, Moment};
use super::pattern::{Format, Style};
use crate::error::EvalErrorKind;

/// A pattern of `SimpleDateFormat`, for use outside of expressions.
#[derive(Debug)]
pub struct DatePattern(Format);

impl DatePattern {
    /// Compiles a pattern such as `dd/MM/yyyy`.
    ///
    /// # Errors
    /// The pattern is empty, too long, or contains unsupported letters.
    pub fn compile(pattern: &str) -> Result<Self, EvalErrorKind> {
        Format::compile(pattern, Style::Simple).map(Self)
    }

    /// Returns `true` if the text starts with a date or time in this format.
    #[must_use]
    pub fn matches(&self, text: &str) -> bool {
        self.0.parse(text, Kind::Date).is_ok()
    }

    /// Parses the date at the start of the text into Unix milliseconds. The default zone is UTC.
    #[must_use]
    pub fn parse(&self, text: &str) -> Option<i64> {
        Some(self.0.parse(text, Kind::Date).ok()?.epoch_ms())
    }

    /// Formats milliseconds since 1970 in UTC; `None` if the date is out of range.
    #[must_use]
    pub fn format(&self, epoch_ms: i64) -> Option<String> {
        let moment = Moment::new(Kind::Date, civil_of(epoch_ms)?, 0);
        Some(self.0.write(&moment))
    }
}
