//! Dates and times: the reading part of `java.time`, `java.util.Date`, `java.util.Calendar` and their formats.
//!
//! Times without a zone of their own are in UTC, so that every edge sees the same day.

mod arithmetic;
mod iso;
mod moment;
mod pattern;
#[cfg(test)]
mod tests;
mod zone;

use jiff::Timestamp;
use jiff::civil::DateTime;

use self::moment::{Kind, Moment, named};
use self::pattern::{Format, MONTHS, Style, WEEKDAYS};
use self::zone::Zone;
use super::arguments::{any, integer, text};
use super::statics::{Static, clock, pure};
use super::{Outcome, object};
use crate::error::{EvalErrorKind, shorten};
use crate::scope::Ambient;
use crate::value::Value;

/// Methods of dates and formats, with the numbers of arguments they take.
pub(super) const METHODS: &[(&str, usize)] = &[
    ("after", 1),
    ("atStartOfDay", 0),
    ("atStartOfDay", 1),
    ("atZone", 1),
    ("before", 1),
    ("compareTo", 1),
    ("equals", 1),
    ("format", 1),
    ("get", 1),
    ("getDate", 0),
    ("getDay", 0),
    ("getDayOfMonth", 0),
    ("getDayOfWeek", 0),
    ("getDayOfYear", 0),
    ("getEpochSecond", 0),
    ("getHour", 0),
    ("getHours", 0),
    ("getID", 0),
    ("getId", 0),
    ("getMinute", 0),
    ("getMinutes", 0),
    ("getMonth", 0),
    ("getMonthValue", 0),
    ("getNano", 0),
    ("getOffset", 0),
    ("getSecond", 0),
    ("getSeconds", 0),
    ("getTime", 0),
    ("getTimeInMillis", 0),
    ("getTimeZone", 0),
    ("getValue", 0),
    ("getYear", 0),
    ("getZone", 0),
    ("isAfter", 1),
    ("isBefore", 1),
    ("isEqual", 1),
    ("isLeapYear", 0),
    ("lengthOfMonth", 0),
    ("lengthOfYear", 0),
    ("minus", 2),
    ("minusDays", 1),
    ("minusHours", 1),
    ("minusMillis", 1),
    ("minusMinutes", 1),
    ("minusMonths", 1),
    ("minusNanos", 1),
    ("minusSeconds", 1),
    ("minusWeeks", 1),
    ("minusYears", 1),
    ("name", 0),
    ("ordinal", 0),
    ("parse", 1),
    ("plus", 2),
    ("plusDays", 1),
    ("plusHours", 1),
    ("plusMillis", 1),
    ("plusMinutes", 1),
    ("plusMonths", 1),
    ("plusNanos", 1),
    ("plusSeconds", 1),
    ("plusWeeks", 1),
    ("plusYears", 1),
    ("toEpochDay", 0),
    ("toEpochMilli", 0),
    ("toEpochSecond", 0),
    ("toEpochSecond", 1),
    ("toInstant", 0),
    ("toInstant", 1),
    ("toLocalDate", 0),
    ("toLocalDateTime", 0),
    ("toZoneId", 0),
    ("truncatedTo", 1),
    ("until", 2),
    ("withDayOfMonth", 1),
    ("withDayOfYear", 1),
    ("withHour", 1),
    ("withMinute", 1),
    ("withMonth", 1),
    ("withNano", 1),
    ("withSecond", 1),
    ("withYear", 1),
    ("withZone", 1),
    ("withZoneSameInstant", 1),
    ("withZoneSameLocal", 1),
];

pub(super) const STATICS: &[Static] = &[
    clock("LocalDate", "now", 0..=1, |ambient, args| {
        now(Kind::LocalDate, ambient, args)
    }),
    clock("LocalDateTime", "now", 0..=1, |ambient, args| {
        now(Kind::LocalDateTime, ambient, args)
    }),
    clock("ZonedDateTime", "now", 0..=1, |ambient, args| {
        now(Kind::ZonedDateTime, ambient, args)
    }),
    clock("Instant", "now", 0..=0, |ambient, args| {
        now(Kind::Instant, ambient, args)
    }),
    clock("Date", "new", 0..=0, |ambient, args| {
        now(Kind::Date, ambient, args)
    }),
    clock("Calendar", "getInstance", 0..=2, |ambient, args| {
        now(Kind::Calendar, ambient, args)
    }),
    pure("ZoneId", "of", 1..=1, zone),
    pure("ZoneId", "systemDefault", 0..=0, zone),
    pure("ZoneOffset", "of", 1..=1, zone),
    pure("ZoneOffset", "ofHours", 1..=1, |args| {
        zone(&[format!("{:+}", integer(args, 0)?).into()])
    }),
    pure("TimeZone", "getTimeZone", 1..=1, zone),
    pure("Date", "from", 1..=1, |args| of_epoch(Kind::Date, args, 1)),
    pure("LocalDate", "ofInstant", 2..=2, |args| {
        of_instant(Kind::LocalDate, args)
    }),
    pure("LocalDateTime", "ofInstant", 2..=2, |args| {
        of_instant(Kind::LocalDateTime, args)
    }),
    pure("ZonedDateTime", "ofInstant", 2..=2, |args| {
        of_instant(Kind::ZonedDateTime, args)
    }),
    pure("LocalDateTime", "ofEpochSecond", 3..=3, |args| {
        let nanos = i32::try_from(integer(args, 1)?).map_err(|_large| out_of_range())?;
        let instant = Timestamp::new(integer(args, 0)?, nanos).map_err(|_range| out_of_range())?;
        Ok(object(Moment::at(
            Kind::LocalDateTime,
            instant,
            &Zone::argument(args, 2)?,
        )))
    }),
    pure("Date", "new", 1..=1, |args| of_epoch(Kind::Date, args, 1)),
    pure("Instant", "ofEpochMilli", 1..=1, |args| {
        of_epoch(Kind::Instant, args, 1)
    }),
    pure("Instant", "ofEpochSecond", 1..=1, |args| {
        of_epoch(Kind::Instant, args, 1000)
    }),
    pure("LocalDate", "ofEpochDay", 1..=1, |args| {
        of_epoch(Kind::LocalDate, args, 86_400_000)
    }),
    pure("LocalDate", "of", 3..=3, |args| {
        of_parts(Kind::LocalDate, args)
    }),
    pure("LocalDateTime", "of", 5..=6, |args| {
        of_parts(Kind::LocalDateTime, args)
    }),
    pure("LocalDate", "parse", 1..=2, |args| {
        parse(Kind::LocalDate, args)
    }),
    pure("LocalDateTime", "parse", 1..=2, |args| {
        parse(Kind::LocalDateTime, args)
    }),
    pure("ZonedDateTime", "parse", 1..=2, |args| {
        parse(Kind::ZonedDateTime, args)
    }),
    pure("Instant", "parse", 1..=1, |args| parse(Kind::Instant, args)),
    // A locale as second argument is taken; names are English.
    pure("DateTimeFormatter", "ofPattern", 1..=2, |args| {
        format_of(args, Style::Temporal)
    }),
    pure("SimpleDateFormat", "new", 1..=2, |args| {
        format_of(args, Style::Simple)
    }),
];

/// The fields of `java.util.Calendar` that can be read, by their numbers.
const CALENDAR_FIELDS: &[(&str, i64)] = &[
    ("YEAR", 1),
    ("MONTH", 2),
    ("DATE", 5),
    ("DAY_OF_MONTH", 5),
    ("DAY_OF_YEAR", 6),
    ("DAY_OF_WEEK", 7),
    ("AM_PM", 9),
    ("HOUR", 10),
    ("HOUR_OF_DAY", 11),
    ("MINUTE", 12),
    ("SECOND", 13),
    ("MILLISECOND", 14),
];

/// Returns the value of a constant of a class of dates.
pub(super) fn find_constant(class: &str, member: &str) -> Option<Value> {
    let is_member = |name: &str| name.to_uppercase() == member;
    let position = |names: &[&str]| {
        names
            .iter()
            .zip(0_i8..)
            .find(|(name, _)| is_member(name))
            .map(|(_, index)| index)
    };
    match (class, member) {
        ("ZoneOffset", "UTC") => Some(object(Zone::UTC)),
        ("DateTimeFormatter", _) => iso::formatter(member).map(object),
        ("DayOfWeek", _) => Some(named(WEEKDAYS, position(WEEKDAYS)?)),
        ("Month", _) => Some(named(MONTHS, position(MONTHS)?)),
        ("ChronoUnit", _) => {
            let unit = arithmetic::UNITS.iter().find(|(name, _)| is_member(name));
            unit.map(|(name, _)| (*name).into())
        }
        ("Calendar", _) => {
            let field = CALENDAR_FIELDS.iter().find(|(name, _)| *name == member);
            // Its months count from 0, its days from Sunday as 1.
            let number = position(MONTHS).or_else(|| Some((position(WEEKDAYS)? + 1) % 7 + 1));
            let number = field.map(|(_, number)| *number).or(number.map(i64::from));
            number.map(Value::from)
        }
        _ => None,
    }
}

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

fn unparsable(found: &str, expected: &str) -> EvalErrorKind {
    EvalErrorKind::Unparsable {
        text: shorten(found.to_owned()),
        expected: expected.to_owned(),
    }
}

fn out_of_range() -> EvalErrorKind {
    EvalErrorKind::Arithmetic("date out of range")
}

/// The present, in the zone that the first argument names.
fn now(kind: Kind, ambient: &dyn Ambient, args: &[Value]) -> Outcome {
    let now_ms = i64::try_from(ambient.now_ms()).unwrap_or(i64::MAX);
    let now = Timestamp::from_millisecond(now_ms).map_err(|_range| out_of_range())?;
    Ok(object(Moment::at(kind, now, &Zone::argument(args, 0)?)))
}

fn zone(args: &[Value]) -> Outcome {
    Zone::argument(args, 0).map(object)
}

/// `ofInstant(instant, zone)`
fn of_instant(kind: Kind, args: &[Value]) -> Outcome {
    let zone = Zone::argument(args, 1)?;
    match &any(args, 0) {
        Value::Object(instant) if let Some(instant) = Moment::of(&**instant) => {
            instant.in_zone(kind, &zone).map(object)
        }
        other => Err(EvalErrorKind::WrongType {
            operation: "ofInstant".to_owned(),
            found: other.type_name().to_owned(),
        }),
    }
}

/// The date and time of an instant in UTC.
fn civil_of(epoch_ms: i64) -> Option<DateTime> {
    let timestamp = Timestamp::from_millisecond(epoch_ms).ok()?;
    Some(jiff::tz::Offset::UTC.to_datetime(timestamp))
}

fn of_epoch(kind: Kind, args: &[Value], unit_ms: i64) -> Outcome {
    let amount = match any(args, 0) {
        // `new Date(date.getTime())` and `new Date(date)` are the same.
        Value::Object(other) => Moment::of(&*other).map(Moment::epoch_ms),
        _ => integer(args, 0)?.checked_mul(unit_ms),
    };
    let civil = amount.and_then(civil_of).ok_or_else(out_of_range)?;
    Ok(object(Moment::new(kind, civil, 0)))
}

fn of_parts(kind: Kind, args: &[Value]) -> Outcome {
    let part = |index: usize| match args.get(index) {
        None => Ok(0),
        Some(_) => i8::try_from(integer(args, index)?).map_err(|_large| out_of_range()),
    };
    let year = i16::try_from(integer(args, 0)?).map_err(|_large| out_of_range())?;
    let civil = DateTime::new(year, part(1)?, part(2)?, part(3)?, part(4)?, part(5)?, 0);
    let civil = civil.map_err(|error| EvalErrorKind::Method(error.to_string()))?;
    Ok(object(Moment::new(kind, civil, 0)))
}

/// `parse(text)` in ISO form, or `parse(text, formatter)`.
fn parse(kind: Kind, args: &[Value]) -> Outcome {
    let source = text(args, 0)?;
    if let Some(Value::Object(formatter)) = args.get(1) {
        let format = formatter
            .as_any()
            .and_then(|any| any.downcast_ref::<Format>());
        let format = format.ok_or_else(|| EvalErrorKind::WrongType {
            operation: "parse".to_owned(),
            found: formatter.type_name().to_owned(),
        })?;
        return Ok(object(format.parse(&source, kind)?));
    }
    Ok(object(Moment::parse_iso(&source, kind)?))
}

fn format_of(args: &[Value], style: Style) -> Outcome {
    Ok(object(Format::compile(&text(args, 0)?, style)?))
}
