//! The character sets that every Java platform has.

use super::arguments::text;
use crate::error::EvalErrorKind;
use crate::value::Value;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Charset {
    Utf8,
    Latin1,
    Ascii,
    /// Encoded big-endian with a byte order mark; decoded according to the mark.
    Utf16,
    Utf16Be,
    Utf16Le,
}

/// The constants of `StandardCharsets` and their charset names.
pub(super) const STANDARD: &[(&str, &str)] = &[
    ("UTF_8", "UTF-8"),
    ("ISO_8859_1", "ISO-8859-1"),
    ("US_ASCII", "US-ASCII"),
    ("UTF_16", "UTF-16"),
    ("UTF_16BE", "UTF-16BE"),
    ("UTF_16LE", "UTF-16LE"),
];

impl Charset {
    /// Returns the character set that an optional argument names; UTF-8 without it.
    pub(super) fn argument(arguments: &[Value], index: usize) -> Result<Self, EvalErrorKind> {
        if index >= arguments.len() {
            return Ok(Self::Utf8);
        }
        let name = text(arguments, index)?;
        Ok(match &*name.to_ascii_uppercase().replace(['-', '_'], "") {
            "UTF8" => Self::Utf8,
            "ISO88591" | "LATIN1" => Self::Latin1,
            "USASCII" | "ASCII" => Self::Ascii,
            "UTF16" => Self::Utf16,
            "UTF16BE" => Self::Utf16Be,
            "UTF16LE" => Self::Utf16Le,
            _ => {
                let expected = "UTF-8, UTF-16, ISO-8859-1 or US-ASCII";
                return Err(EvalErrorKind::unsupported(&name, expected));
            }
        })
    }

    /// Encodes text; a character that the set does not have becomes `?`.
    pub(super) fn encode(self, text: &str) -> Vec<u8> {
        let narrow = |max: u8| {
            let byte = |c: char| u8::try_from(c).ok().filter(|byte| *byte <= max);
            text.chars().map(|c| byte(c).unwrap_or(b'?')).collect()
        };
        let units = text.encode_utf16();
        match self {
            Self::Utf8 => text.as_bytes().to_vec(),
            Self::Latin1 => narrow(0xFF),
            Self::Ascii => narrow(0x7F),
            Self::Utf16 if !text.is_empty() => Self::Utf16Be.encode(&format!("\u{feff}{text}")),
            Self::Utf16 | Self::Utf16Be => units.flat_map(u16::to_be_bytes).collect(),
            Self::Utf16Le => units.flat_map(u16::to_le_bytes).collect(),
        }
    }

    /// Decodes bytes; invalid ones become U+FFFD.
    pub(super) fn decode(self, bytes: &[u8]) -> String {
        let latin1 = bytes.iter().copied().map(char::from);
        match (self, bytes) {
            (Self::Utf8, _) => String::from_utf8_lossy(bytes).into_owned(),
            (Self::Latin1, _) => latin1.collect(),
            (Self::Ascii, _) => latin1
                .map(|c| if c.is_ascii() { c } else { '\u{fffd}' })
                .collect(),
            (Self::Utf16, [0xFF, 0xFE, rest @ ..]) => Self::Utf16Le.decode(rest),
            (Self::Utf16, [0xFE, 0xFF, rest @ ..]) => Self::Utf16Be.decode(rest),
            (Self::Utf16 | Self::Utf16Be, _) => String::from_utf16be_lossy(bytes),
            (Self::Utf16Le, _) => String::from_utf16le_lossy(bytes),
        }
    }
}
