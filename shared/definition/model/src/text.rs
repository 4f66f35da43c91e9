//! Decodes text files in any Unicode encoding and line-ending style. Used for every user-supplied
//! file.

use std::borrow::Cow;

const BYTE_ORDER_MARK: char = '\u{feff}';
/// Written at the end of a file by `copy` of Windows.
const END_OF_FILE: char = '\u{1a}';

/// Bytes that are not valid in the encoding of their file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: invalid {encoding}; save the file as UTF-8")]
pub struct DecodeError {
    /// Line of the first invalid byte, from 1.
    pub line: usize,
    /// Its column in characters, from 1.
    pub column: usize,
    /// The detected encoding.
    pub encoding: &'static str,
}

impl DecodeError {
    fn after(valid: &str, encoding: &'static str) -> Self {
        let last_line = valid.rsplit('\n').next().unwrap_or_default();
        Self {
            line: valid.matches('\n').count() + 1,
            column: last_line.chars().count() + 1,
            encoding,
        }
    }
}

/// Decodes UTF-8, UTF-16 or UTF-32, with or without a byte order mark, to text whose lines end with
/// LF.
///
/// # Errors
/// Returns the position of the first invalid byte. Legacy code pages are indistinguishable, so they
/// are not guessed.
pub fn decode(content: &[u8]) -> Result<Cow<'_, str>, DecodeError> {
    let text = match transcode(content)? {
        Some(text) => Cow::Owned(text),
        None => Cow::Borrowed(std::str::from_utf8(content).map_err(|error| {
            let valid = String::from_utf8_lossy(&content[..error.valid_up_to()]);
            DecodeError::after(valid.trim_start_matches(BYTE_ORDER_MARK), "UTF-8")
        })?),
    };
    if !text.contains(['\r', BYTE_ORDER_MARK, END_OF_FILE]) {
        return Ok(text);
    }
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    // Concatenated files have a mark at the start of each part.
    let lines = text.trim_end_matches(END_OF_FILE).split_inclusive('\n');
    let lines = lines.map(|line| line.trim_start_matches(BYTE_ORDER_MARK));
    Ok(Cow::Owned(lines.collect()))
}

/// Converts UTF-16 and UTF-32 to UTF-8 and removes a leading byte order mark. Unlike [`decode`] it
/// keeps all other bytes, for files that end with binary data.
///
/// # Errors
/// Returns the position of invalid UTF-16 or UTF-32.
pub fn to_utf8(content: &[u8]) -> Result<Cow<'_, [u8]>, DecodeError> {
    Ok(match transcode(content)? {
        Some(text) => Cow::Owned(text.into_bytes()),
        None => Cow::Borrowed(content.trim_prefix(b"\xEF\xBB\xBF")),
    })
}

/// Returns a hint for a syntax error in `line` (from 1) if a no-break space may be its cause. Text
/// copied from web pages contains them, and editors show them as spaces.
#[must_use]
pub fn no_break_space_hint(text: &str, line: usize) -> Option<String> {
    // A YAML parser notices a key without its space only in the next line.
    let mut suspects = (1..=line).zip(text.lines()).skip(line.saturating_sub(2));
    let (number, _) = suspects.find(|(_, line)| line.contains('\u{a0}'))?;
    Some(format!("line {number} has a no-break space"))
}

/// Decodes UTF-16 and UTF-32, detected as in YAML 1.2 §5.2: by a byte order mark, or by the zero bytes of a first
/// character that is ASCII. Returns `None` for other content.
fn transcode(content: &[u8]) -> Result<Option<String>, DecodeError> {
    let text = match content {
        [0, 0, 0xFE, 0xFF, ..] | [0, 0, 0, 1..=0x7F, ..] => utf32(content, u32::from_be_bytes),
        [0xFF, 0xFE, 0, 0, ..] | [1..=0x7F, 0, 0, 0, ..] => utf32(content, u32::from_le_bytes),
        [0xFE, 0xFF, ..] | [0, 1..=0x7F, ..] => utf16(content, u16::from_be_bytes),
        [0xFF, 0xFE, ..] | [1..=0x7F, 0, ..] => utf16(content, u16::from_le_bytes),
        _ => return Ok(None),
    };
    text.map(Some)
}

fn utf16(content: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, DecodeError> {
    let (units, rest) = content.as_chunks();
    let characters = char::decode_utf16(units.iter().copied().map(unit));
    collect(characters.map(Result::ok), rest, "UTF-16")
}

fn utf32(content: &[u8], unit: fn([u8; 4]) -> u32) -> Result<String, DecodeError> {
    let (units, rest) = content.as_chunks();
    let characters = units.iter().copied().map(unit).map(char::from_u32);
    collect(characters, rest, "UTF-32")
}

/// Collects decoded characters. `rest` holds the bytes of an incomplete last code unit.
fn collect(
    characters: impl Iterator<Item = Option<char>>,
    rest: &[u8],
    encoding: &'static str,
) -> Result<String, DecodeError> {
    let mut text = String::new();
    for character in characters.skip_while(|first| *first == Some(BYTE_ORDER_MARK)) {
        text.push(character.ok_or_else(|| DecodeError::after(&text, encoding))?);
    }
    match rest {
        [] => Ok(text),
        _ => Err(DecodeError::after(&text, encoding)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encodings(text: &str) -> [Vec<u8>; 5] {
        let (short, long) = (text.encode_utf16(), text.chars().map(u32::from));
        [
            text.as_bytes().to_vec(),
            short.clone().flat_map(u16::to_le_bytes).collect(),
            short.flat_map(u16::to_be_bytes).collect(),
            long.clone().flat_map(u32::to_le_bytes).collect(),
            long.flat_map(u32::to_be_bytes).collect(),
        ]
    }

    #[test]
    fn every_encoding_and_line_ending_gives_the_same_text() {
        for written in [
            "a: é\nb: 🌊\n",
            "\u{feff}a: é\r\nb: 🌊\r\n",
            "a: é\rb: 🌊\r",
            "\u{feff}a: é\n\u{feff}b: 🌊\n\u{1a}",
        ] {
            for content in encodings(written) {
                assert_eq!(decode(&content).unwrap(), "a: é\nb: 🌊\n", "{content:?}");
            }
        }
    }

    #[test]
    fn invalid_bytes_are_reported_with_their_position() {
        for (content, expected) in [
            (&b"a\nb: caf\xE9"[..], "line 2, column 7: invalid UTF-8"),
            (b"\xFF\xFEa\0\0\xD8b\0", "line 1, column 2: invalid UTF-16"),
            (b"\xFF\xFEa\0\n\0b", "line 2, column 1: invalid UTF-16"),
        ] {
            let message = decode(content).unwrap_err().to_string();
            assert!(message.starts_with(expected), "{message}");
        }
    }

    #[test]
    fn conversion_alone_keeps_line_endings_and_binary_data() {
        assert_eq!(*to_utf8(b"\xEF\xBB\xBFa\r\n\xFF").unwrap(), *b"a\r\n\xFF");
        assert_eq!(*to_utf8(b"\xFF\xFEa\0\r\0\n\0").unwrap(), *b"a\r\n");
    }
}
