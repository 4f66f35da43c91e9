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
    /// It is empty, too long, or has letters that are not understood.
    pub fn compile(pattern: &str) -> Result<Self, EvalErrorKind> {
        Format::compile(pattern, Style::Simple).map(Self)
    }

    /// Tells whether a text begins with a date, or a time of day, of this form.
    #[must_use]
    pub fn matches(&self, text: &str) -> bool {
        self.0.parse(text, Kind::Date).is_ok()
    }

    /// Returns the milliseconds since 1970 of the date that a text begins with; without a zone it is in UTC.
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
