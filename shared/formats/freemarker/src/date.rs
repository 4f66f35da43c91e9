//! Dates and times, in UTC and with English names.

use std::any::Any;

use tidegate_expression::{DatePattern, Object, Text, Value};

use crate::RenderError;
use crate::objects::object;

const DAY_MS: i64 = 86_400_000;

/// Which parts of an instant a value shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DateKind {
    Date,
    Time,
    DateTime,
}

impl DateKind {
    /// Finds the kind in a name such as `date`, `number_to_time` or `datetime_format`.
    pub(crate) fn named(name: &str) -> Option<Self> {
        let name = name.trim_start_matches("number_to_");
        match name
            .trim_end_matches("_format")
            .trim_end_matches("_if_unknown")
        {
            "date" => Some(Self::Date),
            "time" => Some(Self::Time),
            "datetime" => Some(Self::DateTime),
            _ => None,
        }
    }
}

/// A date, a time or both.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Date {
    pub(crate) kind: DateKind,
    pub(crate) epoch_ms: i64,
}

impl Object for Date {
    fn type_name(&self) -> &'static str {
        "date"
    }

    fn to_text(&self) -> Text {
        self.format("iso").unwrap_or_default().into()
    }

    fn as_any(&self) -> Option<&dyn Any> {
        Some(self)
    }
}

impl Date {
    /// Formats by a `SimpleDateFormat` pattern, a style such as `short`, or `iso` with its options.
    pub(crate) fn format(self, format: &str) -> Result<String, RenderError> {
        let pattern = self
            .pattern(format)
            .and_then(|pattern| DatePattern::compile(&pattern).ok());
        let text = pattern.and_then(|pattern| pattern.format(self.epoch_ms));
        text.ok_or_else(|| RenderError::Type(format!("cannot format the date as {format:?}")))
    }

    /// Parses a text that has `format`.
    pub(crate) fn parse(kind: DateKind, text: &str, format: &str) -> Result<Value, RenderError> {
        let epoch_ms = match iso_options(format) {
            Some(_) => parse_iso(kind, text),
            None => Self { kind, epoch_ms: 0 }
                .pattern(format)
                .and_then(|pattern| parse(&pattern, text)),
        };
        let date = epoch_ms.map(|epoch_ms| object(Self { kind, epoch_ms }));
        date.ok_or_else(|| {
            RenderError::Type(format!("text does not match the date format {format:?}"))
        })
    }

    /// Returns whether `format` is supported.
    pub(crate) fn is_format(format: &str) -> bool {
        let date = Self {
            kind: DateKind::DateTime,
            epoch_ms: 0,
        };
        date.format(format).is_ok()
    }

    fn pattern(self, format: &str) -> Option<String> {
        let (first, second) = format.split_once('_').unwrap_or((format, format));
        let (date, separator, time) = match (iso_options(format), style(first), style(second)) {
            (Some(options), ..) => {
                let date = match (self.kind, format.starts_with("xs")) {
                    (DateKind::Date, true) if !format.contains("nz") => "yyyy-MM-ddXXX",
                    _ => "yyyy-MM-dd",
                };
                (date, "'T'", self.iso_time(options)?)
            }
            (None, Some((date, separator, _)), Some((_, _, time))) => {
                (date, separator, time.to_owned())
            }
            _ => return Some(format.to_owned()),
        };
        Some(match self.kind {
            DateKind::Date => date.to_owned(),
            DateKind::Time => time,
            DateKind::DateTime => format!("{date}{separator}{time}"),
        })
    }

    fn iso_time(self, options: &str) -> Option<String> {
        // By default, milliseconds are shown only if non-zero, without trailing zeros; an option
        // can override this.
        let fraction = format!(".{:03}", self.epoch_ms.rem_euclid(1000));
        let fraction = fraction.trim_end_matches('0').trim_end_matches('.');
        let (mut time, mut zone) = (format!("HH:mm:ss{fraction}"), "XXX");
        for option in options.split([' ', '_']) {
            match option {
                "h" => "HH".clone_into(&mut time),
                "m" => "HH:mm".clone_into(&mut time),
                "s" => "HH:mm:ss".clone_into(&mut time),
                "ms" => "HH:mm:ss.SSS".clone_into(&mut time),
                "nz" => zone = "",
                "" | "fz" | "u" | "fu" => {}
                _ => return None,
            }
        }
        Some(time + zone)
    }

    /// Applies a built-in of dates.
    pub(crate) fn builtin(self, name: &str) -> Result<Option<Value>, RenderError> {
        let iso = name
            .strip_prefix("iso_utc")
            .or_else(|| name.strip_prefix("iso_local"));
        Ok(Some(match (name, iso, DateKind::named(name)) {
            ("long", ..) => self.epoch_ms.into(),
            // These show no trailing zeros, whereas the format `iso ms` does.
            (_, Some("_ms"), _) => self.format("iso")?.into(),
            (_, Some("_ms_nz"), _) => self.format("iso_nz")?.into(),
            (_, Some(options), _) => self.format(&format!("iso_s{options}"))?.into(),
            (.., Some(_)) if name.ends_with("_if_unknown") => object(self),
            (.., Some(kind)) if kind == self.kind || self.kind == DateKind::DateTime => {
                object(Self { kind, ..self })
            }
            _ => return Ok(None),
        }))
    }
}

fn iso_options(format: &str) -> Option<&str> {
    format
        .strip_prefix("iso")
        .or_else(|| format.strip_prefix("xs"))
}

/// Returns the patterns of a style: date, separator, time.
fn style(name: &str) -> Option<(&'static str, &'static str, &'static str)> {
    Some(match name {
        "short" => ("M/d/yy", ", ", "h:mm a"),
        "medium" | "" => ("MMM d, yyyy", ", ", "h:mm:ss a"),
        "long" => ("MMMM d, yyyy", " 'at' ", "h:mm:ss a z"),
        "full" => (
            "EEEE, MMMM d, yyyy",
            " 'at' ",
            "h:mm:ss a 'Coordinated Universal Time'",
        ),
        _ => return None,
    })
}

fn parse(pattern: &str, text: &str) -> Option<i64> {
    DatePattern::compile(pattern).ok()?.parse(text)
}

/// Parses the extended or basic form of ISO 8601; without an offset it is UTC.
fn parse_iso(kind: DateKind, text: &str) -> Option<i64> {
    let date = |text: &str| parse("yyyy-MM-dd", text).or_else(|| parse("yyyyMMdd", text));
    let time = |text: &str| {
        let (clock, zone) = text.split_at(text.find(['Z', '+', '-']).unwrap_or(text.len()));
        let (clock, fraction) = clock.split_once(['.', ',']).unwrap_or((clock, ""));
        let zone = if zone.is_empty() { "Z" } else { zone };
        let full = format!("{:0<6}.{fraction:0<3.3} {zone}", clock.replace(':', ""));
        parse("HHmmss'.'SSS XXX", &full).filter(|_| !clock.is_empty())
    };
    match kind {
        DateKind::Date => date(text).filter(|_| !text.contains('T')),
        DateKind::Time => time(text).map(|ms| ms.rem_euclid(DAY_MS)),
        DateKind::DateTime => {
            let (day, clock) = text.split_once('T')?;
            Some(date(day)? + time(clock)?)
        }
    }
}
