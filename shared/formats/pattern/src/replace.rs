//! Java's `replaceAll` and `replaceFirst`, for scripts and templates.

use crate::{MatchLimitError, Pattern, PatternMatch};

/// Why a replacement has no result.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplaceError {
    /// The replacement text is invalid.
    #[error("the replacement has a dangling $ or \\, or names a group that does not exist")]
    Replacement,
    /// The result exceeds the given size.
    #[error("the result is longer than {0} bytes")]
    TooLong(usize),
    /// The search exceeded its limits.
    #[error(transparent)]
    Search(#[from] MatchLimitError),
}

/// Replaces the first `count` matches. In `replacement`, `$1` and `${name}` are groups and `\` escapes.
///
/// # Errors
/// The replacement is invalid, expanding it exceeds `bytes_max`, or the search exceeds its limits.
pub fn replace(
    text: &str,
    pattern: &Pattern,
    replacement: &str,
    count: usize,
    bytes_max: usize,
) -> Result<String, ReplaceError> {
    let (mut out, mut copied) = (String::new(), 0);
    for found in pattern.find_all(text).take(count) {
        let found = found?;
        out += &text[copied..found.range().start];
        copied = found.range().end;
        let mut rest = replacement;
        while !rest.is_empty() {
            let (part, after) =
                next_part(rest, pattern, &found).ok_or(ReplaceError::Replacement)?;
            if out.len() + part.len() > bytes_max {
                return Err(ReplaceError::TooLong(bytes_max));
            }
            out += part;
            rest = after;
        }
    }
    Ok(out + &text[copied..])
}

/// Returns the expansion of the first part of a replacement, and the remaining parts.
fn next_part<'t>(
    replacement: &'t str,
    pattern: &Pattern,
    found: &PatternMatch<'t>,
) -> Option<(&'t str, &'t str)> {
    if let Some(rest) = replacement.strip_prefix('\\') {
        return Some(rest.split_at(rest.chars().next()?.len_utf8()));
    }
    let Some(rest) = replacement.strip_prefix('$') else {
        let end = replacement.find(['\\', '$']).unwrap_or(replacement.len());
        return Some(replacement.split_at(end));
    };
    let (group, rest) = match rest.strip_prefix('{') {
        Some(rest) => {
            let (name, rest) = rest.split_once('}')?;
            (pattern.names().find(|(_, known)| *known == name)?.0, rest)
        }
        // Java takes as many digits as still name a group.
        None => {
            let digits = rest.bytes().take(4).take_while(u8::is_ascii_digit).count();
            (1..=digits).rev().find_map(|length| {
                let group: usize = rest[..length].parse().ok()?;
                (group < found.group_count()).then(|| (group, &rest[length..]))
            })?
        }
    };
    Some((found.group(group).unwrap_or_default(), rest))
}
