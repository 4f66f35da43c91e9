//! Compiled `SimpleDateFormat` and `DateTimeFormatter` patterns, for formatting and parsing.

use std::any::Any;
use std::sync::LazyLock;

use jiff::civil::DateTime;

use super::construct::unparsable;
use super::iso::IsoPart;
use super::moment::{Kind, Moment, format_offset, parse_offset, weekday_name};
use super::zone::Zone;
use crate::error::EvalErrorKind;
use crate::methods::method::object;
use crate::value::{Object, Text, Value};

pub(super) const MONTHS: &[&str] = &[
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
pub(super) const WEEKDAYS: &[&str] = &[
    "Monday",
    "Tuesday",
    "Wednesday",
    "Thursday",
    "Friday",
    "Saturday",
    "Sunday",
];
/// Maximum pattern length in bytes.
const PATTERN_BYTES_MAX: usize = 256;

/// The form of `java.util.Date.toString`.
pub(super) static JAVA_DATE: LazyLock<Format> = LazyLock::new(|| {
    let pattern = "EEE MMM dd HH:mm:ss zzz yyyy";
    Format {
        pattern: pattern.into(),
        style: Style::Simple,
        fields: fields(pattern).unwrap_or_default(),
        zone: None,
    }
});

/// The pattern dialect. The two differ in fractions of seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Style {
    Simple,
    Temporal,
}

/// A compiled pattern.
#[derive(Clone, Debug)]
pub(super) struct Format {
    pattern: Box<str>,
    style: Style,
    fields: Vec<Field>,
    /// The zone used to format instants and to parse dates without an offset.
    zone: Option<Zone>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Field {
    Literal(String),
    /// A pattern letter and its repeat count.
    Letter(char, usize),
    /// These follow all other fields.
    Iso(IsoPart),
}

/// Supported pattern letters.
const LETTERS: &str = "yuMLdDEaHhkKmsSzZXxV";

impl Format {
    pub(super) fn compile(pattern: &str, style: Style) -> Result<Self, EvalErrorKind> {
        let fields = fields(pattern).map_err(|reason| unparsable(pattern, &reason))?;
        if style == Style::Simple
            && fields
                .iter()
                .any(|field| matches!(field, Field::Letter('u' | 'L' | 'x' | 'V', _)))
        {
            return Err(unparsable(pattern, "a date pattern with other letters"));
        }
        Ok(Self {
            pattern: pattern.into(),
            style,
            fields,
            zone: None,
        })
    }

    /// Creates one of the predefined `DateTimeFormatter` formats.
    pub(super) fn predefined(name: &str, fields: Vec<Field>, zone: Option<Zone>) -> Self {
        Self {
            pattern: name.into(),
            style: Style::Temporal,
            fields,
            zone,
        }
    }

    /// Formats a date or time.
    pub(super) fn write(&self, moment: &Moment) -> String {
        let zone = self.zone.as_ref().filter(|_| !moment.is_local());
        let moved = zone.and_then(|zone| moment.in_zone(Kind::ZonedDateTime, zone).ok());
        let moment = moved.as_ref().unwrap_or(moment);
        let mut out = String::new();
        for field in &self.fields {
            match field {
                Field::Iso(part) => out.push_str(&part.write(moment)),
                Field::Literal(text) => out.push_str(text),
                Field::Letter(letter, count) => {
                    out.push_str(&self.format_field(*letter, *count, moment))
                }
            }
        }
        out
    }

    fn format_field(&self, letter: char, count: usize, moment: &Moment) -> String {
        let civil = &moment.civil;
        let number = |value: i64| format!("{value:0count$}");
        let hour = i64::from(civil.hour());
        let name = |name: &str| {
            if count >= 4 {
                name.to_owned()
            } else {
                name.chars().take(3).collect()
            }
        };
        match letter {
            'y' | 'u' if count == 2 => format!("{:02}", civil.year().rem_euclid(100)),
            'y' | 'u' => number(civil.year().into()),
            'M' | 'L' if count >= 3 => {
                let index = usize::try_from(civil.month() - 1).unwrap_or(0);
                name(MONTHS.get(index).copied().unwrap_or_default())
            }
            'M' | 'L' => number(civil.month().into()),
            'd' => number(civil.day().into()),
            'D' => number(civil.day_of_year().into()),
            'E' => name(weekday_name(civil.weekday())),
            'a' => if hour < 12 { "AM" } else { "PM" }.to_owned(),
            'H' => number(hour),
            'k' => number(if hour == 0 { 24 } else { hour }),
            'K' => number(hour % 12),
            'h' => number(if hour % 12 == 0 { 12 } else { hour % 12 }),
            'm' => number(civil.minute().into()),
            's' => number(civil.second().into()),
            'S' if self.style == Style::Simple => number(civil.millisecond().into()),
            'S' => format!("{:09}", civil.subsec_nanosecond())
                .chars()
                .take(count)
                .collect(),
            'z' | 'V' if let Some(zone) = &moment.region => match (letter, moment.zoned()) {
                ('z', Ok(zoned)) if zone.rules.iana_name().is_some() => {
                    zoned.strftime("%Z").to_string()
                }
                _ => zone.to_text().to_string(),
            },
            'z' | 'V' if moment.offset == 0 => "UTC".to_owned(),
            'z' | 'V' => format_offset(moment.offset, ":", ""),
            'Z' if count >= 5 => format_offset(moment.offset, ":", "Z"),
            'Z' => format_offset(moment.offset, "", ""),
            _ => {
                let zero = if letter == 'X' { "Z" } else { "" };
                let separator = if count >= 3 { ":" } else { "" };
                let text = format_offset(moment.offset, separator, zero);
                match count {
                    1 if text.ends_with("00") && text.len() == 5 => text[..3].to_owned(),
                    _ => text,
                }
            }
        }
    }

    /// Parses a date or time in this format.
    pub(super) fn parse(&self, source: &str, kind: Kind) -> Result<Moment, EvalErrorKind> {
        let expected = format!("a date of the form {}", self.pattern);
        let invalid = || unparsable(source, &expected);
        let mut parts = Parts::default();
        let mut rest = source;
        for (index, field) in self.fields.iter().enumerate() {
            let is_packed = matches!(self.fields.get(index + 1), Some(Field::Letter(next, _)) if next.is_ascii_alphabetic());
            rest = match field {
                Field::Literal(text) => rest.strip_prefix(text.as_str()),
                Field::Letter(letter, count) => parts.read(*letter, *count, is_packed, rest),
                Field::Iso(_) => Some(rest),
            }
            .ok_or_else(invalid)?;
        }
        let civil = parts.date_time().ok_or_else(invalid)?;
        let mut moment = Moment::new(Kind::ZonedDateTime, civil, parts.offset);
        for field in &self.fields {
            if let Field::Iso(part) = field {
                rest = part.read(rest, &mut moment).ok_or_else(invalid)?;
            }
        }
        // `SimpleDateFormat` ignores trailing text.
        if !rest.is_empty() && self.style == Style::Temporal {
            return Err(invalid());
        }
        match &self.zone {
            Some(zone) if !self.has_offset() => Moment::local(kind, moment.civil, zone),
            _ => moment.in_zone(kind, &moment.zone()),
        }
    }

    fn has_offset(&self) -> bool {
        self.fields.iter().any(|field| {
            matches!(
                field,
                Field::Iso(IsoPart::Offset(..)) | Field::Letter('z' | 'Z' | 'X' | 'x' | 'V', _)
            )
        })
    }
}

/// The fields parsed so far.
#[derive(Debug)]
struct Parts {
    year: i64,
    month: i64,
    day: i64,
    day_of_year: Option<i64>,
    hour: i64,
    minute: i64,
    second: i64,
    nanos: i64,
    is_afternoon: Option<bool>,
    offset: i32,
}

impl Default for Parts {
    fn default() -> Self {
        Self {
            year: 1970,
            month: 1,
            day: 1,
            day_of_year: None,
            hour: 0,
            minute: 0,
            second: 0,
            nanos: 0,
            is_afternoon: None,
            offset: 0,
        }
    }
}

impl Parts {
    /// Parses one field and returns the remaining text.
    fn read<'s>(
        &mut self,
        letter: char,
        count: usize,
        is_packed: bool,
        text: &'s str,
    ) -> Option<&'s str> {
        match letter {
            'M' | 'L' if count >= 3 => {
                let (index, rest) = parse_name(MONTHS, text)?;
                self.month = index + 1;
                return Some(rest);
            }
            'E' => return parse_name(WEEKDAYS, text).map(|(_, rest)| rest),
            'a' => {
                let (word, rest) = text.split_at_checked(2)?;
                self.is_afternoon = Some(word.eq_ignore_ascii_case("pm"));
                return (word.eq_ignore_ascii_case("am") || self.is_afternoon == Some(true))
                    .then_some(rest);
            }
            'z' | 'Z' | 'X' | 'x' | 'V' => {
                let is_zone = |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '-' | ':');
                let (zone, rest) = text.split_at(text.find(|c| !is_zone(c)).unwrap_or(text.len()));
                self.offset = parse_offset(zone)?;
                return Some(rest);
            }
            _ => {}
        }
        let digits_max = if is_packed || count > 1 {
            count.max(if letter == 'y' { 4 } else { 2 })
        } else {
            10
        };
        let digits_max = if is_packed {
            count
        } else {
            digits_max.max(count)
        };
        let digits = text
            .bytes()
            .take(digits_max)
            .take_while(u8::is_ascii_digit)
            .count();
        let (digits, rest) = text.split_at(digits);
        let value: i64 = digits.parse().ok()?;
        match letter {
            'y' | 'u' if count == 2 && digits.len() == 2 => self.year = 2000 + value,
            'y' | 'u' => self.year = value,
            'M' | 'L' => self.month = value,
            'd' => self.day = value,
            'D' => self.day_of_year = Some(value),
            'H' | 'K' | 'h' => self.hour = value,
            'k' => self.hour = value % 24,
            'm' => self.minute = value,
            's' => self.second = value,
            'S' => {
                let scale = 9_u32.checked_sub(u32::try_from(digits.len()).ok()?)?;
                self.nanos = value * 10_i64.pow(scale);
            }
            _ => return None,
        }
        Some(rest)
    }

    fn date_time(&self) -> Option<DateTime> {
        let small = |value: i64| i8::try_from(value).ok();
        let hour = match self.is_afternoon {
            Some(is_afternoon) => self.hour % 12 + if is_afternoon { 12 } else { 0 },
            None => self.hour,
        };
        let year = i16::try_from(self.year).ok()?;
        let nanos = i32::try_from(self.nanos).ok()?;
        let (month, day) = match self.day_of_year {
            None => (small(self.month)?, small(self.day)?),
            Some(_) => (1, 1),
        };
        let civil = DateTime::new(
            year,
            month,
            day,
            small(hour)?,
            small(self.minute)?,
            small(self.second)?,
            nanos,
        );
        match self.day_of_year {
            None => civil.ok(),
            Some(day) => civil
                .ok()?
                .with()
                .day_of_year(i16::try_from(day).ok()?)
                .build()
                .ok(),
        }
    }
}

/// Parses a full name or its three-letter abbreviation.
fn parse_name<'s>(names: &[&str], text: &'s str) -> Option<(i64, &'s str)> {
    let starts = |name: &str| {
        text.get(..name.len())
            .is_some_and(|start| start.eq_ignore_ascii_case(name))
    };
    let found = names.iter().zip(0_i64..).find_map(|(name, index)| {
        let short = name.get(..3).unwrap_or(name);
        let length = if starts(name) {
            name.len()
        } else {
            short.len()
        };
        starts(short).then_some((index, length))
    });
    let (index, length) = found?;
    Some((index, text.get(length..)?))
}

impl Object for Format {
    fn type_name(&self) -> &'static str {
        "date format"
    }

    fn to_text(&self) -> Text {
        Text::from(&*self.pattern)
    }

    fn call(&self, method: &str, arguments: &[Value]) -> Option<Result<Value, String>> {
        let argument = arguments.first();
        match method {
            "format" => Some(match argument {
                Some(Value::Object(date)) => match Moment::of(&**date) {
                    Some(moment) => Ok(self.write(moment).into()),
                    None => Err("format takes a date".to_owned()),
                },
                // `SimpleDateFormat` takes milliseconds as well.
                Some(Value::Integer(ms)) if self.style == Style::Simple => {
                    match super::construct::civil_of(*ms) {
                        Some(civil) => Ok(self.write(&Moment::new(Kind::Date, civil, 0)).into()),
                        None => Err("date out of range".to_owned()),
                    }
                }
                _ => Err("format takes a date".to_owned()),
            }),
            "withZone" => Some(match Zone::argument(arguments, 0) {
                Ok(zone) => Ok(object(Self {
                    zone: Some(zone),
                    ..self.clone()
                })),
                Err(error) => Err(error.to_string()),
            }),
            "parse" if self.style == Style::Simple => {
                let text = argument.and_then(Value::to_text).unwrap_or_default();
                let date = self.parse(&text, Kind::Date).map(object);
                Some(date.map_err(|error| error.to_string()))
            }
            _ => None,
        }
    }

    fn as_any(&self) -> Option<&dyn Any> {
        Some(self)
    }
}

pub(super) fn fields(pattern: &str) -> Result<Vec<Field>, String> {
    if pattern.is_empty() || pattern.len() > PATTERN_BYTES_MAX {
        return Err(format!(
            "a date pattern of at most {PATTERN_BYTES_MAX} bytes"
        ));
    }
    let mut fields = Vec::new();
    let mut rest = pattern;
    while let Some(first) = rest.chars().next() {
        if first == '\'' {
            let (literal, remaining) =
                quoted(&rest[1..]).ok_or("a date pattern with its closing quote")?;
            fields.push(Field::Literal(literal));
            rest = remaining;
            continue;
        }
        let end = rest.find(|other| other != first).unwrap_or(rest.len());
        let (run, remaining) = rest.split_at(end);
        if !first.is_ascii_alphabetic() {
            fields.push(Field::Literal(run.to_owned()));
        } else if LETTERS.contains(first) && run.len() <= 9 {
            fields.push(Field::Letter(first, run.len()));
        } else {
            return Err(format!("a date pattern without {run:?}"));
        }
        rest = remaining;
    }
    Ok(fields)
}

/// Parses up to the closing quote. A doubled quote is a literal quote.
fn quoted(text: &str) -> Option<(String, &str)> {
    if let Some(remaining) = text.strip_prefix('\'') {
        return Some(("'".to_owned(), remaining));
    }
    let mut literal = String::new();
    let mut rest = text;
    loop {
        let (part, remaining) = rest.split_once('\'')?;
        literal.push_str(part);
        match remaining.strip_prefix('\'') {
            Some(after) => {
                literal.push('\'');
                rest = after;
            }
            None => return Some((literal, remaining)),
        }
    }
}
