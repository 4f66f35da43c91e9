//! Built-ins of strings that trim, pad and find literally. Positions count Unicode characters.

use tidegate_expression::{Value, limits::TEXT_BYTES_MAX};

use crate::{RenderError, number::integer, objects::scalar, type_error::type_error};

/// Applies the built-in `name`, if it is one of these.
pub(crate) fn builtin(
    name: &str,
    text: &str,
    arguments: &[Value],
) -> Result<Option<Value>, RenderError> {
    let type_mismatch = |value: &Value| type_error(format!("?{name}"), value);
    let string = |index: usize, default: &str| match arguments.get(index).map(scalar) {
        Some(Value::Text(text)) => Ok(text),
        Some(other) => Err(type_mismatch(&other)),
        None => Ok(default.into()),
    };
    let number = |index: usize, default: i64| match arguments.get(index) {
        Some(value) => integer(value).ok_or_else(|| type_mismatch(value)),
        None => Ok(default),
    };
    let count = |index: usize| number(index, 0).map(|count| usize::try_from(count).unwrap_or(0));
    Ok(Some(match name {
        "contains" => text.contains(&*string(0, "")?).into(),
        "starts_with" => text.starts_with(&*string(0, "")?).into(),
        "ends_with" => text.ends_with(&*string(0, "")?).into(),
        "remove_beginning" => text.trim_prefix(&*string(0, "")?).into(),
        "remove_ending" => text.trim_suffix(&*string(0, "")?).into(),
        "ensure_starts_with" => match string(0, "")? {
            start if text.starts_with(&*start) => text.into(),
            start => format!("{start}{text}").into(),
        },
        "ensure_ends_with" => match string(0, "")? {
            end if text.ends_with(&*end) => text.into(),
            end => format!("{text}{end}").into(),
        },
        "index_of" => {
            let from = offset(text, count(1)?);
            position(
                text,
                text[from..].find(&*string(0, "")?).map(|at| from + at),
            )
        }
        "last_index_of" => {
            let part = string(0, "")?;
            let last = usize::try_from(number(1, i64::from(i32::MAX))?).ok();
            let end = last.map(|last| offset(text, last.saturating_add(part.chars().count())));
            position(text, end.and_then(|end| text[..end].rfind(&*part)))
        }
        "left_pad" | "right_pad" => {
            padded(text, count(0)?, &string(1, " ")?, name == "left_pad")?.into()
        }
        "truncate" | "truncate_c" | "truncate_w" => {
            truncated(name, text, count(0)?, &string(1, "[...]")?).into()
        }
        "chop_linebreak" => {
            let chopped = text
                .strip_suffix("\r\n")
                .or_else(|| text.strip_suffix(['\n', '\r']));
            chopped.unwrap_or(text).into()
        }
        "word_list" => Value::list(text.split_ascii_whitespace().map(Value::from)),
        "capitalize" => {
            let words = text.split_inclusive([' ', '\t', '\r', '\n']).map(|word| {
                let (first, rest) = word.split_at(offset(word, 1));
                first.to_uppercase() + &rest.to_lowercase()
            });
            words.collect::<String>().into()
        }
        _ => return Ok(None),
    }))
}

/// Returns the byte offset of a character, or the length.
pub(crate) fn offset(text: &str, position: usize) -> usize {
    text.char_indices()
        .nth(position)
        .map_or(text.len(), |(at, _)| at)
}

fn position(text: &str, offset: Option<usize>) -> Value {
    offset.map_or(Value::from(-1), |at| text[..at].chars().count().into())
}

/// The padding repeats from the start of the result, even when it is added on the right.
fn padded(text: &str, width: usize, padding: &str, is_left: bool) -> Result<String, RenderError> {
    if width > TEXT_BYTES_MAX / 4 {
        return Err(RenderError::Limit);
    }
    if padding.is_empty() {
        return Err(RenderError::Type("the padding string is empty".to_owned()));
    }
    let length = text.chars().count();
    let padding = padding
        .chars()
        .cycle()
        .skip(if is_left { 0 } else { length });
    let padding: String = padding.take(width.saturating_sub(length)).collect();
    Ok(if is_left {
        padding + text
    } else {
        text.to_owned() + &padding
    })
}

/// Cuts at a word boundary if at least three quarters of `length_max` remain, else within a word.
/// `_w` and `_c` force one or the other.
fn truncated(name: &str, text: &str, length_max: usize, terminator: &str) -> String {
    if offset(text, length_max) == text.len() {
        return text.to_owned();
    }
    let terminator_length = terminator.chars().count();
    let available = length_max.saturating_sub(terminator_length);
    let is_word_end = |kept: &str| {
        kept.ends_with(|last: char| !last.is_whitespace())
            && text[kept.len()..].starts_with(char::is_whitespace)
    };
    // A word is followed by a space, which needs room too.
    let length_min = match name {
        "truncate" => (length_max * 3)
            .div_ceil(4)
            .saturating_sub(terminator_length + 1),
        _ => 0,
    };
    let starts = text
        .char_indices()
        .take(available)
        .skip(length_min)
        .map(|(at, _)| &text[..at]);
    match (name, starts.filter(|kept| is_word_end(kept)).last()) {
        ("truncate" | "truncate_w", Some(kept)) => return format!("{kept} {terminator}"),
        ("truncate_w", None) => return terminator.to_owned(),
        _ => {}
    }
    let mut kept = &text[..offset(text, available)];
    if is_word_end(kept) {
        kept = &text[..offset(text, available - 1)];
    }
    kept = kept.trim_end();
    while terminator.starts_with(['.', '…']) && kept.ends_with(['.', '…']) && !is_word_end(kept)
    {
        kept = kept.trim_end_matches(['.', '…']).trim_end();
    }
    let space = if is_word_end(kept) { " " } else { "" };
    format!("{kept}{space}{terminator}")
}
