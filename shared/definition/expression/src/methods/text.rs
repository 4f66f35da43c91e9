//! Methods of text: those of `java.lang.String`. Positions count Unicode characters.

use tidegate_pattern::{Pattern, PatternMatch};

use super::{
    arguments::{
        any, bounded, bounded_list, compile_anchored, compile_regex, integer, pattern, position,
        text,
    },
    charset::Charset,
    entry::{MethodEntry, ValueResult, entry},
    method::object,
    statics::format,
};
use crate::{
    error::EvalErrorKind,
    limits::{ITEMS_MAX, TEXT_BYTES_MAX},
    value::{ByteArray, Text, Value},
};

pub(super) const METHODS: &[MethodEntry<Text>] = &[
    entry("charAt", 1..=1, |this, args| {
        char_at(this, integer(args, 0)?)
    }),
    entry("codePointAt", 1..=1, |this, args| {
        let found = char_at(this, integer(args, 0)?)?;
        let code = found.as_text().and_then(|text| text.chars().next());
        Ok(code.map(u64::from).into())
    }),
    entry("compareTo", 1..=1, |this, args| {
        Ok(difference(this, &text(args, 0)?))
    }),
    entry("compareToIgnoreCase", 1..=1, |this, args| {
        Ok(difference(
            &this.to_lowercase(),
            &text(args, 0)?.to_lowercase(),
        ))
    }),
    entry("concat", 1..=1, |this, args| {
        bounded(format!("{this}{}", text(args, 0)?))
    }),
    entry("contains", 1..=1, |this, args| {
        Ok(this.contains(text(args, 0)?.as_str()).into())
    }),
    entry("contentEquals", 1..=1, |this, args| {
        Ok((this.as_str() == text(args, 0)?.as_str()).into())
    }),
    entry("endsWith", 1..=1, |this, args| {
        Ok(this.ends_with(text(args, 0)?.as_str()).into())
    }),
    entry("equals", 1..=1, |this, args| {
        Ok((Value::Text(this.clone()) == any(args, 0)).into())
    }),
    entry("equalsIgnoreCase", 1..=1, |this, args| {
        Ok(any(args, 0)
            .to_text()
            .is_some_and(|other| this.to_lowercase() == other.to_lowercase())
            .into())
    }),
    entry("formatted", 0..=255, |this, args| format(this, args)),
    entry("getBytes", 0..=1, |this, args| {
        Ok(object(ByteArray(Charset::argument(args, 0)?.encode(this))))
    }),
    entry("hashCode", 0..=0, |this, _args| Ok(hash_code(this).into())),
    entry("indexOf", 1..=2, |this, args| {
        let from = if args.len() > 1 { integer(args, 1)? } else { 0 };
        let skipped = byte_offset(this, usize::try_from(from).unwrap_or(0)).unwrap_or(this.len());
        let found = this[skipped..].find(search_argument(args)?.as_str());
        Ok(character_index(this, found.map(|offset| skipped + offset)))
    }),
    entry("isBlank", 0..=0, |this, _args| {
        Ok(this.trim().is_empty().into())
    }),
    entry("isEmpty", 0..=0, |this, _args| Ok(this.is_empty().into())),
    entry("lastIndexOf", 1..=2, |this, args| {
        let wanted = search_argument(args)?;
        let from = if args.len() > 1 {
            integer(args, 1)?
        } else {
            i64::MAX
        };
        let found = usize::try_from(from).ok().and_then(|from| {
            let end = byte_offset(this, from.saturating_add(length(&wanted)));
            this[..end.unwrap_or(this.len())].rfind(wanted.as_str())
        });
        Ok(character_index(this, found))
    }),
    entry("length", 0..=0, |this, _args| Ok(length(this).into())),
    entry("lines", 0..=0, |this, _args| {
        bounded_list(this.lines().map(Value::from).collect())
    }),
    entry("matches", 1..=1, |this, args| {
        Ok(pattern(args, 0, compile_anchored)?.is_match(this)?.into())
    }),
    entry("regionMatches", 4..=5, |this, args| {
        region_matches(this, args)
    }),
    entry("repeat", 1..=1, |this, args| {
        repeat(this, integer(args, 0)?)
    }),
    entry("replace", 2..=2, |this, args| {
        let (from, to) = (text(args, 0)?, text(args, 1)?);
        let growth = this.len().saturating_add(1).saturating_mul(to.len());
        if from.is_empty() && growth > TEXT_BYTES_MAX {
            return Err(EvalErrorKind::Limit("length of text"));
        }
        let count = this.matches(from.as_str()).count();
        if count.saturating_mul(to.len()) > TEXT_BYTES_MAX {
            return Err(EvalErrorKind::Limit("length of text"));
        }
        bounded(this.replace(from.as_str(), &to))
    }),
    entry("replaceAll", 2..=2, |this, args| {
        replace(
            this,
            pattern(args, 0, compile_regex)?.as_ref(),
            &text(args, 1)?,
            usize::MAX,
        )
    }),
    entry("replaceFirst", 2..=2, |this, args| {
        replace(
            this,
            pattern(args, 0, compile_regex)?.as_ref(),
            &text(args, 1)?,
            1,
        )
    }),
    entry("split", 1..=2, |this, args| {
        let limit = if args.len() > 1 { integer(args, 1)? } else { 0 };
        split(this, pattern(args, 0, compile_regex)?.as_ref(), limit)
    }),
    entry("startsWith", 1..=2, |this, args| {
        let from = if args.len() > 1 { integer(args, 1)? } else { 0 };
        let rest = usize::try_from(from)
            .ok()
            .and_then(|from| byte_offset(this, from))
            .map(|offset| &this[offset..]);
        let prefix = text(args, 0)?;
        Ok(rest
            .is_some_and(|rest| rest.starts_with(prefix.as_str()))
            .into())
    }),
    entry("strip", 0..=0, |this, _args| Ok(this.trim().into())),
    entry("stripLeading", 0..=0, |this, _args| {
        Ok(this.trim_start().into())
    }),
    entry("stripTrailing", 0..=0, |this, _args| {
        Ok(this.trim_end().into())
    }),
    entry("subSequence", 2..=2, |this, args| {
        substring(this, integer(args, 0)?, Some(integer(args, 1)?))
    }),
    entry("substring", 1..=2, |this, args| {
        let end = if args.len() > 1 {
            Some(integer(args, 1)?)
        } else {
            None
        };
        substring(this, integer(args, 0)?, end)
    }),
    entry("toCharArray", 0..=0, |this, _args| {
        let characters = this.chars().take(ITEMS_MAX + 1);
        bounded_list(characters.map(|c| c.to_string().into()).collect())
    }),
    entry("toLowerCase", 0..=1, |this, _args| {
        bounded(this.to_lowercase())
    }),
    entry("toString", 0..=0, |this, _args| Ok(this.plain().into())),
    entry("toUpperCase", 0..=1, |this, _args| {
        bounded(this.to_uppercase())
    }),
    entry("trim", 0..=0, |this, _args| {
        // Java's `trim` strips every character up to and including U+0020.
        Ok(this.trim_matches(|c: char| c <= ' ').into())
    }),
];

/// Returns the character at a position as text.
pub(crate) fn char_at(this: &str, index: i64) -> ValueResult {
    let found = usize::try_from(index)
        .ok()
        .and_then(|position| this.chars().nth(position));
    found
        .map(|c| Value::from(c.to_string()))
        .ok_or_else(|| EvalErrorKind::OutOfRange {
            index,
            length: length(this),
        })
}

fn length(this: &str) -> usize {
    if this.is_ascii() {
        this.len()
    } else {
        this.chars().count()
    }
}

/// Returns the byte offset of a character position, which may be the end of the string.
fn byte_offset(this: &str, position: usize) -> Option<usize> {
    if this.is_ascii() {
        return (position <= this.len()).then_some(position);
    }
    this.char_indices()
        .map(|(offset, _)| offset)
        .chain([this.len()])
        .nth(position)
}

/// Converts a byte offset to a character position; not found is -1.
fn character_index(this: &str, offset: Option<usize>) -> Value {
    offset.map_or(Value::Integer(-1), |offset| length(&this[..offset]).into())
}

fn substring(this: &str, from: i64, to: Option<i64>) -> ValueResult {
    let length = length(this);
    let start = position(from, length)?;
    let end = to.map_or(Ok(length), |to| position(to, length))?;
    if start > end {
        return Err(EvalErrorKind::OutOfRange {
            index: from,
            length: end,
        });
    }
    let offsets = byte_offset(this, start).zip(byte_offset(this, end));
    let (start, end) = offsets.unwrap_or((this.len(), this.len()));
    Ok(this[start..end].into())
}

pub(crate) fn repeat(this: &str, count: i64) -> ValueResult {
    let count = position(count, TEXT_BYTES_MAX)?;
    if this.len().saturating_mul(count) > TEXT_BYTES_MAX {
        return Err(EvalErrorKind::Limit("length of text"));
    }
    Ok(this.repeat(count).into())
}

/// Returns the search argument of `indexOf`: a string, or a code point.
fn search_argument(args: &[Value]) -> Result<Text, EvalErrorKind> {
    match any(args, 0) {
        Value::Integer(code) if let Some(c) = u32::try_from(code).ok().and_then(char::from_u32) => {
            Ok(c.to_string().into())
        }
        _ => text(args, 0),
    }
}

/// `regionMatches([ignoreCase,] offset, other, otherOffset, length)`
fn region_matches(this: &str, args: &[Value]) -> ValueResult {
    let (flag, args) = args.split_at(args.len().saturating_sub(4));
    let ignores_case = flag.first().and_then(Value::to_bool).unwrap_or(false);
    let count = integer(args, 3)?.max(0);
    let region = |of: &str, from: i64| {
        let region = substring(of, from, from.checked_add(count))
            .ok()?
            .to_text()?;
        Some(if ignores_case {
            region.to_lowercase().into()
        } else {
            region
        })
    };
    let own = region(this, integer(args, 0)?);
    let other = region(&text(args, 1)?, integer(args, 2)?);
    Ok((own.is_some() && own == other).into())
}

/// The result of `compareTo`: the difference of the first characters that differ, else that of the lengths.
fn difference(one: &str, other: &str) -> Value {
    let differing = one.chars().zip(other.chars()).find(|(a, b)| a != b);
    let signed = |text| i64::try_from(length(text)).unwrap_or(i64::MAX);
    Value::Integer(match differing {
        Some((a, b)) => i64::from(u32::from(a)) - i64::from(u32::from(b)),
        None => signed(one) - signed(other),
    })
}

/// Computes `String.hashCode`, which is often used to distribute keys.
fn hash_code(this: &str) -> i32 {
    this.encode_utf16().fold(0_i32, |hash, unit| {
        hash.wrapping_mul(31).wrapping_add(i32::from(unit))
    })
}

/// Splits as Java does: a limit of zero drops trailing empty strings.
fn split(this: &str, pattern: &Pattern, limit: i64) -> ValueResult {
    let max_parts = usize::try_from(limit).ok().filter(|limit| *limit > 0);
    let mut parts = pattern.split(this, max_parts.unwrap_or(usize::MAX))?;
    let begins_empty = pattern
        .find(this)?
        .is_some_and(|found| found.range().end == 0);
    if parts.len() > 1 && begins_empty && parts[0].is_empty() {
        parts.remove(0);
    }
    if limit == 0 && parts.len() > 1 {
        while parts.last().is_some_and(|part| part.is_empty()) {
            parts.pop();
        }
    }
    bounded_list(parts.into_iter().map(Value::from).collect())
}

/// Replaces matches; `$n` or `${name}` in the replacement is a group and `\` makes the next character literal.
fn replace(this: &str, pattern: &Pattern, replacement: &str, count: usize) -> ValueResult {
    let mut out = String::new();
    let mut rest_from = 0;
    for found in pattern.find_all(this).take(count) {
        let found = found?;
        let whole = found.range();
        out.push_str(&this[rest_from..whole.start]);
        expand(replacement, pattern, &found, &mut out)?;
        if out.len() > TEXT_BYTES_MAX {
            return Err(EvalErrorKind::Limit("length of text"));
        }
        rest_from = whole.end;
    }
    out.push_str(&this[rest_from..]);
    bounded(out)
}

fn expand(
    replacement: &str,
    pattern: &Pattern,
    found: &PatternMatch<'_>,
    out: &mut String,
) -> Result<(), EvalErrorKind> {
    let mut characters = replacement.chars();
    while let Some(c) = characters.next() {
        match c {
            '\\' => out.extend(characters.next()),
            '$' => {
                let (group, rest) =
                    group(characters.as_str(), pattern, found).ok_or_else(|| {
                        let reason = "replacement names a group that does not exist";
                        EvalErrorKind::Method(reason.to_owned())
                    })?;
                out.push_str(found.group(group).unwrap_or_default());
                characters = rest.chars();
            }
            c => out.push(c),
        }
    }
    Ok(())
}

/// Parses the group reference after a `$` and returns it with the remaining text. A second digit is
/// consumed only if that group exists.
fn group<'t>(
    text: &'t str,
    pattern: &Pattern,
    found: &PatternMatch<'_>,
) -> Option<(usize, &'t str)> {
    if let Some(named) = text.strip_prefix('{') {
        let (name, rest) = named.split_once('}')?;
        let (group, _) = pattern.names().find(|(_, known)| *known == name)?;
        return Some((group, rest));
    }
    [2, 1].into_iter().find_map(|digits| {
        let (number, rest) = text.split_at_checked(digits)?;
        let group = number.parse().ok()?;
        (group < found.group_count()).then_some((group, rest))
    })
}
