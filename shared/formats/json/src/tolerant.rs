//! Reads the texts that `serde_json` rejects and the parsers of common servers accept. Otherwise a client could hide a
//! whole body from conditions with one unusual value.

use std::borrow::Cow;

use crate::Document;

/// The most nested containers that `serde_json` reads.
const DEPTH_MAX: usize = 127;
/// The length of `\uXXXX`.
const ESCAPE_BYTES: usize = 6;

impl Document {
    /// Parses a text that [`Document::parse`] has rejected.
    pub(crate) fn parse_tolerantly(bytes: &[u8]) -> Option<Self> {
        let wide = decode_wide(bytes);
        let text = wide
            .as_deref()
            .map_or_else(|| String::from_utf8_lossy(bytes), Cow::Borrowed);
        let text = text.trim_prefix('\u{feff}');
        if wide.is_none()
            && text.as_bytes() != bytes
            && let Ok(document) = Self::parse(text.as_bytes())
        {
            return Some(document);
        }
        let text = Some(text.trim_ascii()).filter(|text| text.starts_with(['{', '[', '"']))?;
        let document = Self::parse(&repaired(text, DEPTH_MAX)).ok()?;
        Some(Self {
            is_repaired: true,
            ..document
        })
    }
}

/// Returns a text that does not parse without its escapes, if it may be JSON for a server that accepts several values,
/// comments or unquoted names.
pub(crate) fn lenient_text(bytes: &[u8]) -> Option<String> {
    let text = decode_wide(bytes).map_or_else(|| String::from_utf8_lossy(bytes), Cow::Owned);
    // RFC 7464 starts each value with a record separator.
    let start = text.trim_start_matches(|one: char| {
        one.is_whitespace() || matches!(one, '\u{feff}' | '\u{1e}')
    });
    let before = start[..start.find(['{', '['])?].replace('\u{1e}', " ");
    let mut scalars =
        serde_json::Deserializer::from_str(&before).into_iter::<serde::de::IgnoredAny>();
    // Gson skips `#` comments and the prefix `)]}'`.
    let resembles_json = start.starts_with(['/', '#', ')'])
        || scalars.all(|scalar| scalar.map_or_else(|error| error.is_eof(), |_| true));
    resembles_json.then(|| unescaped(start))
}

/// Decodes `\uXXXX`, and drops other backslashes.
fn unescaped(text: &str) -> String {
    let mut pieces = text.split('\\');
    let mut units: Vec<_> = pieces.next().unwrap_or_default().encode_utf16().collect();
    for piece in pieces {
        let escape = piece
            .strip_prefix('u')
            .and_then(|rest| rest.split_at_checked(4));
        let (unit, rest) = escape
            .and_then(|(digits, rest)| Some((u16::from_str_radix(digits, 16).ok()?, rest)))
            .unzip();
        units.extend(unit.into_iter().chain(rest.unwrap_or(piece).encode_utf16()));
    }
    String::from_utf16_lossy(&units)
}

/// Decodes UTF-16 and UTF-32, which Jackson and Python detect by the first bytes (RFC 4627 §3).
fn decode_wide(bytes: &[u8]) -> Option<String> {
    let utf32 = |unit: fn([u8; 4]) -> u32| -> String {
        let units = bytes.as_chunks::<4>().0.iter().copied().map(unit);
        units
            .map(|unit| char::from_u32(unit).unwrap_or(char::REPLACEMENT_CHARACTER))
            .collect()
    };
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        String::from_utf16_lossy(
            &bytes
                .as_chunks::<2>()
                .0
                .iter()
                .copied()
                .map(unit)
                .collect::<Vec<_>>(),
        )
    };
    match bytes {
        [0, 0, ..] => Some(utf32(u32::from_be_bytes)),
        [_, 0, 0, 0, ..] | [0xff, 0xfe, 0, 0, ..] => Some(utf32(u32::from_le_bytes)),
        [0, ..] | [0xfe, 0xff, ..] => Some(utf16(u16::from_be_bytes)),
        [_, 0, ..] | [0xff, 0xfe, ..] => Some(utf16(u16::from_le_bytes)),
        _ => None,
    }
}

/// Replaces lone surrogates by U+FFFD, infinite numbers by ±1e308, and `NaN` and containers below `depth_max` levels by
/// null. Drops what follows the outermost container, unless that has another.
pub(crate) fn repaired(text: &str, depth_max: usize) -> Vec<u8> {
    let (mut rest, mut output) = (text.as_bytes(), Vec::with_capacity(text.len()));
    let (mut depth, mut too_deep_from) = (0, 0);
    while let Some(&byte) = rest.first() {
        let length = match byte {
            b'"' => copy_string(rest, &mut output),
            b'0'..=b'9' | b'I' | b'N' => copy_number(rest, &mut output),
            _ => {
                output.push(byte);
                1
            }
        };
        rest = &rest[length..];
        match byte {
            b'{' | b'[' => {
                if depth == depth_max {
                    too_deep_from = output.len() - 1;
                }
                depth += 1;
            }
            b'}' | b']' if depth <= 1 => {
                // A sequence stays invalid: a condition that allows its first value would let the others pass.
                if rest.contains(&b'{') || rest.contains(&b'[') {
                    output.extend_from_slice(rest);
                }
                break;
            }
            b'}' | b']' => {
                depth -= 1;
                if depth == depth_max {
                    output.truncate(too_deep_from);
                    output.extend_from_slice(b"null");
                }
            }
            _ => {}
        }
    }
    output
}

/// Copies the string that `text` starts with, and returns its length.
fn copy_string(text: &[u8], output: &mut Vec<u8>) -> usize {
    let unit = |at: usize| {
        let digits = text.get(at..at + ESCAPE_BYTES)?.strip_prefix(br"\u")?;
        u16::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()
    };
    let (mut copied, mut at) = (0, 1);
    while let Some(&byte) = text.get(at).filter(|byte| **byte != b'"') {
        at += match (byte == b'\\').then(|| (unit(at), unit(at + ESCAPE_BYTES))) {
            Some((Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff))) => 2 * ESCAPE_BYTES,
            Some((Some(0xd800..=0xdfff), _)) => {
                output.extend_from_slice(&text[copied..at]);
                output.extend_from_slice(br"\ufffd");
                copied = at + ESCAPE_BYTES;
                ESCAPE_BYTES
            }
            Some(_) => 2,
            None => 1,
        };
    }
    let end = text.len().min(at + 1);
    output.extend_from_slice(&text[copied..end]);
    end
}

/// Copies the unsigned number that `text` starts with, and returns its length.
fn copy_number(text: &[u8], output: &mut Vec<u8>) -> usize {
    let length = text
        .iter()
        .take_while(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(*byte))
        .count();
    let number = &text[..length];
    match str::from_utf8(number).map(str::parse::<f64>) {
        Ok(Ok(value)) if value.is_nan() => output.extend_from_slice(b"null"),
        Ok(Ok(value)) if value.is_infinite() => output.extend_from_slice(b"1e308"),
        _ => output.extend_from_slice(number),
    }
    length
}
