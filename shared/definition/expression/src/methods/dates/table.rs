//! The tables of date and time methods and constants.

use jiff::Timestamp;

use super::{
    arithmetic,
    construct::{format_of, now, of_epoch, of_instant, of_parts, out_of_range, parse, zone},
    iso,
    moment::{Kind, Moment, named},
    pattern::{MONTHS, Style, WEEKDAYS},
    zone::Zone,
};
use crate::{
    methods::{
        arguments::integer,
        method::object,
        statics::{Static, clock, pure},
    },
    value::Value,
};

/// Methods of dates and formats, with the numbers of arguments they take.
pub(in crate::methods) const METHODS: &[(&str, usize)] = &[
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

pub(in crate::methods) const STATICS: &[Static] = &[
    clock("LocalDate", "now", 0..=1, |time_and_random, args| {
        now(Kind::LocalDate, time_and_random, args)
    }),
    clock("LocalDateTime", "now", 0..=1, |time_and_random, args| {
        now(Kind::LocalDateTime, time_and_random, args)
    }),
    clock("ZonedDateTime", "now", 0..=1, |time_and_random, args| {
        now(Kind::ZonedDateTime, time_and_random, args)
    }),
    clock("Instant", "now", 0..=0, |time_and_random, args| {
        now(Kind::Instant, time_and_random, args)
    }),
    clock("Date", "new", 0..=0, |time_and_random, args| {
        now(Kind::Date, time_and_random, args)
    }),
    clock("Calendar", "getInstance", 0..=2, |time_and_random, args| {
        now(Kind::Calendar, time_and_random, args)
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
    // A locale is accepted as the second argument, but names are always English.
    pure("DateTimeFormatter", "ofPattern", 1..=2, |args| {
        format_of(args, Style::Temporal)
    }),
    pure("SimpleDateFormat", "new", 1..=2, |args| {
        format_of(args, Style::Simple)
    }),
];

/// The readable fields of `java.util.Calendar` and their numbers.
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

/// Returns the value of a constant of a date class.
pub(in crate::methods) fn find_constant(class: &str, member: &str) -> Option<Value> {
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
            // `Calendar` months count from 0, and its days from Sunday = 1.
            let number = position(MONTHS).or_else(|| Some((position(WEEKDAYS)? + 1) % 7 + 1));
            let number = field.map(|(_, number)| *number).or(number.map(i64::from));
            number.map(Value::from)
        }
        _ => None,
    }
}
