//! Represents any bytes as text and back, so that expressions can compare, search and join binary data without loss.
//!
//! Each byte that is not UTF-8 becomes a private-use character, much as with Python's `surrogateescape`.

/// A byte from 0x80 is the character at this code point plus its value.
const ESCAPE_BASE: u32 = 0x10_FE00;
/// The first byte of every such character in UTF-8.
const ESCAPE_LEAD: u8 = 0xF4;

fn escaped_byte(character: char) -> Option<u8> {
    let byte = u8::try_from(u32::from(character).checked_sub(ESCAPE_BASE)?).ok();
    byte.filter(|byte| !byte.is_ascii())
}

/// Returns the text if the bytes need no escape.
pub(super) fn plain(bytes: &[u8]) -> Option<&str> {
    let text = std::str::from_utf8(bytes).ok()?;
    let has_escape =
        bytes.contains(&ESCAPE_LEAD) && text.chars().any(|one| escaped_byte(one).is_some());
    (!has_escape).then_some(text)
}

/// Converts bytes to text. Different bytes give different texts.
pub(super) fn escape(bytes: &[u8]) -> String {
    let escaped = |byte: u8| char::from_u32(ESCAPE_BASE + u32::from(byte));
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for character in chunk.valid().chars() {
            match escaped_byte(character) {
                Some(_) => text.extend(
                    character
                        .encode_utf8(&mut [0; 4])
                        .bytes()
                        .filter_map(escaped),
                ),
                None => text.push(character),
            }
        }
        text.extend(chunk.invalid().iter().copied().filter_map(escaped));
    }
    text
}

/// Appends the bytes that an escaped text stands for.
pub(super) fn unescape(text: &str, out: &mut Vec<u8>) {
    for character in text.chars() {
        match escaped_byte(character) {
            Some(byte) => out.push(byte),
            None => out.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
}

/// Returns whether an expression may convert between text and bytes. Those conversions know nothing of escapes.
pub(super) fn may_convert(source: &str) -> bool {
    let names = [
        ".bytes",
        "getBytes",
        "Encoder(",
        "Decoder(",
        "URLEncoder",
        "URLDecoder",
    ];
    names.iter().any(|name| source.contains(name))
}
