//! Creates date and time values.

use jiff::{Timestamp, civil::DateTime};

use super::{
    moment::{Kind, Moment},
    pattern::{Format, Style},
    zone::Zone,
};
use crate::{
    error::{EvalErrorKind, truncate},
    methods::{
        arguments::{any, integer, text},
        entry::ValueResult,
        method::object,
    },
    scope::TimeAndRandom,
    value::Value,
};

pub(super) fn unparsable(found: &str, expected: &str) -> EvalErrorKind {
    EvalErrorKind::Unparsable {
        text: truncate(found.to_owned()),
        expected: expected.to_owned(),
    }
}

pub(super) fn out_of_range() -> EvalErrorKind {
    EvalErrorKind::Arithmetic("date out of range")
}

/// Returns the current time in the zone given by the first argument.
pub(super) fn now(kind: Kind, time_and_random: &dyn TimeAndRandom, args: &[Value]) -> ValueResult {
    let now_ms = i64::try_from(time_and_random.now_ms()).unwrap_or(i64::MAX);
    let now = Timestamp::from_millisecond(now_ms).map_err(|_range| out_of_range())?;
    Ok(object(Moment::at(kind, now, &Zone::argument(args, 0)?)))
}

pub(super) fn zone(args: &[Value]) -> ValueResult {
    Zone::argument(args, 0).map(object)
}

/// `ofInstant(instant, zone)`
pub(super) fn of_instant(kind: Kind, args: &[Value]) -> ValueResult {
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
pub(super) fn civil_of(epoch_ms: i64) -> Option<DateTime> {
    let timestamp = Timestamp::from_millisecond(epoch_ms).ok()?;
    Some(jiff::tz::Offset::UTC.to_datetime(timestamp))
}

pub(super) fn of_epoch(kind: Kind, args: &[Value], unit_ms: i64) -> ValueResult {
    let amount = match any(args, 0) {
        // `new Date(date.getTime())` and `new Date(date)` are the same.
        Value::Object(other) => Moment::of(&*other).map(Moment::epoch_ms),
        _ => integer(args, 0)?.checked_mul(unit_ms),
    };
    let civil = amount.and_then(civil_of).ok_or_else(out_of_range)?;
    Ok(object(Moment::new(kind, civil, 0)))
}

/// Converts a number of seconds since the Unix epoch to a `Date`, without their fraction.
pub(crate) fn date_of_seconds(seconds: &Value) -> Option<Value> {
    let whole = match seconds {
        Value::Integer(_) => seconds.clone(),
        Value::Float(seconds) => Value::Float(seconds.trunc()),
        _ => return None,
    };
    of_epoch(Kind::Date, &[whole], 1000).ok()
}

/// Whether a value formats dates.
pub(crate) fn is_date_format(value: &Value) -> bool {
    matches!(value, Value::Object(object) if object.as_any().is_some_and(<dyn std::any::Any>::is::<Format>))
}

pub(super) fn of_parts(kind: Kind, args: &[Value]) -> ValueResult {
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
pub(super) fn parse(kind: Kind, args: &[Value]) -> ValueResult {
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

pub(super) fn format_of(args: &[Value], style: Style) -> ValueResult {
    Ok(object(Format::compile(&text(args, 0)?, style)?))
}
