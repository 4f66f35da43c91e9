//! Parsing, printing and limits of `Integer`, `Long`, `Short`, `Double` and `Float`.

use bigdecimal::num_bigint::BigInt;

use super::{
    super::{
        arguments::{any, float, integer, text},
        entry::ValueResult,
    },
    math::{exact, pick},
    member::{Static, constant, pure},
};
use crate::{
    error::{EvalErrorKind, truncate},
    methods::ordering::compare,
    value::Value,
};

pub(super) const STATICS: &[Static] = &[
    pure("Integer", "parseInt", 1..=2, |args| {
        parse(args, i32::MIN.into(), i32::MAX.into())
    }),
    pure("Integer", "valueOf", 1..=2, |args| {
        parse(args, i32::MIN.into(), i32::MAX.into())
    }),
    pure("Integer", "new", 1..=1, |args| {
        parse(args, i32::MIN.into(), i32::MAX.into())
    }),
    pure("Long", "new", 1..=1, |args| parse(args, i64::MIN, i64::MAX)),
    pure("Double", "new", 1..=1, parse_double),
    pure("Long", "parseLong", 1..=2, |args| {
        parse(args, i64::MIN, i64::MAX)
    }),
    pure("Long", "valueOf", 1..=2, |args| {
        parse(args, i64::MIN, i64::MAX)
    }),
    pure("Short", "parseShort", 1..=2, |args| {
        parse(args, i16::MIN.into(), i16::MAX.into())
    }),
    pure("Short", "valueOf", 1..=2, |args| {
        parse(args, i16::MIN.into(), i16::MAX.into())
    }),
    constant("Integer", "MAX_VALUE", |_args| Ok(i32::MAX.into())),
    constant("Integer", "MIN_VALUE", |_args| Ok(i32::MIN.into())),
    constant("Long", "MAX_VALUE", |_args| Ok(i64::MAX.into())),
    constant("Long", "MIN_VALUE", |_args| Ok(i64::MIN.into())),
    pure("Integer", "toString", 1..=2, to_string),
    pure("Long", "toString", 1..=2, to_string),
    pure("Integer", "sum", 2..=2, sum),
    pure("Long", "sum", 2..=2, sum),
    pure("Integer", "signum", 1..=1, signum),
    pure("Long", "signum", 1..=1, signum),
    pure("Double", "sum", 2..=2, |args| {
        Ok((float(args, 0)? + float(args, 1)?).into())
    }),
    pure("Double", "isFinite", 1..=1, |args| {
        Ok(float(args, 0)?.is_finite().into())
    }),
    pure("Integer", "toOctalString", 1..=1, |args| {
        Ok(format!("{:o}", integer(args, 0)? & 0xFFFF_FFFF).into())
    }),
    pure("Integer", "toHexString", 1..=1, |args| {
        // Java prints the low 32 bits of a negative number.
        Ok(format!("{:x}", integer(args, 0)? & 0xFFFF_FFFF).into())
    }),
    pure("Long", "toHexString", 1..=1, |args| {
        Ok(format!("{:x}", integer(args, 0)?).into())
    }),
    pure("Integer", "toBinaryString", 1..=1, |args| {
        Ok(format!("{:b}", integer(args, 0)? & 0xFFFF_FFFF).into())
    }),
    pure("Long", "toBinaryString", 1..=1, |args| {
        Ok(format!("{:b}", integer(args, 0)?).into())
    }),
    pure("Integer", "compare", 2..=2, compare_two),
    pure("Long", "compare", 2..=2, compare_two),
    pure("Double", "compare", 2..=2, compare_two),
    pure("Integer", "max", 2..=2, |args| {
        pick(args, i64::max, f64::max)
    }),
    pure("Integer", "min", 2..=2, |args| {
        pick(args, i64::min, f64::min)
    }),
    pure("Long", "max", 2..=2, |args| pick(args, i64::max, f64::max)),
    pure("Long", "min", 2..=2, |args| pick(args, i64::min, f64::min)),
    pure("Double", "parseDouble", 1..=1, parse_double),
    pure("Double", "valueOf", 1..=1, parse_double),
    pure("Float", "parseFloat", 1..=1, parse_double),
    pure("Float", "valueOf", 1..=1, parse_double),
    pure("Double", "toString", 1..=1, |args| {
        Ok(Value::Float(float(args, 0)?).to_text().into())
    }),
    pure("Double", "isNaN", 1..=1, |args| {
        Ok(float(args, 0)?.is_nan().into())
    }),
    constant("Double", "MAX_VALUE", |_args| Ok(f64::MAX.into())),
    constant("Double", "MIN_VALUE", |_args| Ok(f64::from_bits(1).into())),
];

/// Parses an integer in a radix from 2 to 36. Like Java, does not trim.
fn parse(args: &[Value], min: i64, max: i64) -> ValueResult {
    if let Value::Integer(value) = any(args, 0)
        && (min..=max).contains(&value)
    {
        return Ok(value.into());
    }
    let source = text(args, 0)?;
    let radix = if args.len() > 1 {
        integer(args, 1)?
    } else {
        10
    };
    let radix = u32::try_from(radix)
        .ok()
        .filter(|radix| (2..=36).contains(radix));
    radix
        .and_then(|radix| i64::from_str_radix(&source, radix).ok())
        .filter(|value| (min..=max).contains(value))
        .map(Value::from)
        .ok_or_else(|| EvalErrorKind::Unparsable {
            text: truncate(source.as_str().to_owned()),
            expected: format!("a whole number from {min} to {max}"),
        })
}

/// Formats an integer. A radix outside of 2 to 36 falls back to 10, as in Java.
fn to_string(args: &[Value]) -> ValueResult {
    let radix = args.get(1).and_then(Value::to_i64);
    let radix = radix.and_then(|radix| u32::try_from(radix).ok());
    let radix = radix.filter(|radix| (2..=36).contains(radix));
    let number = BigInt::from(integer(args, 0)?);
    Ok(number.to_str_radix(radix.unwrap_or(10)).into())
}

fn sum(args: &[Value]) -> ValueResult {
    exact(args, i64::checked_add)
}

fn signum(args: &[Value]) -> ValueResult {
    Ok(integer(args, 0)?.signum().into())
}

fn parse_double(args: &[Value]) -> ValueResult {
    let value = any(args, 0);
    value
        .to_f64()
        .map(Value::from)
        .ok_or_else(|| EvalErrorKind::Unparsable {
            text: truncate(value.to_text().unwrap_or_default().as_str().to_owned()),
            expected: "a number".to_owned(),
        })
}

fn compare_two(args: &[Value]) -> ValueResult {
    Ok(Value::Integer(compare(&any(args, 0), &any(args, 1))? as i64))
}
