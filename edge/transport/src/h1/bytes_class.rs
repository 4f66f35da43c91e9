//! Lookup tables of the bytes allowed in each part of a message head.

#[derive(Clone, Copy)]
enum Class {
    Token,
    UsualName,
    Path,
    Query,
    Host,
}

const TOKEN: [bool; 256] = table(Class::Token);
const USUAL_NAME: [bool; 256] = table(Class::UsualName);
const PATH: [bool; 256] = table(Class::Path);
const QUERY: [bool; 256] = table(Class::Query);
const HOST: [bool; 256] = table(Class::Host);

/// Whether `bytes` is a token (RFC 9110 §5.6.2).
pub(super) fn is_token(bytes: &[u8]) -> bool {
    !bytes.is_empty() && bytes.iter().all(|byte| TOKEN[usize::from(*byte)])
}

/// Returns the number of leading bytes that are valid in a token.
pub(super) fn token_length(bytes: &[u8]) -> usize {
    let is_allowed = |byte: u8| TOKEN[usize::from(byte)];
    length_by_words(bytes, first_other_than_letter, is_allowed)
}

/// How many bytes at the front of `bytes` are letters, digits or `-`, like all of a usual header name.
pub(super) fn usual_name_length(bytes: &[u8]) -> usize {
    let is_allowed = |byte: u8| USUAL_NAME[usize::from(byte)];
    length_by_words(bytes, first_other_than_letter, is_allowed)
}

/// Returns the number of leading bytes that are valid in a field value: all but control characters
/// other than tab (RFC 9110 §5.5).
pub(super) fn field_value_length(bytes: &[u8]) -> usize {
    let is_allowed = |byte: u8| matches!(byte, b'\t' | b' '..=b'~' | 0x80..);
    length_by_words(bytes, first_control, is_allowed)
}

/// How many bytes at the front of `bytes` are allowed. They are checked eight at a time: `suspect` returns the index of the
/// first of a word that may not be allowed.
#[inline]
fn length_by_words(
    bytes: &[u8],
    suspect: impl Fn(u64) -> Option<usize>,
    is_allowed: impl Fn(u8) -> bool,
) -> usize {
    let mut rest = bytes;
    while let Some((word, tail)) = rest.split_first_chunk::<8>() {
        match suspect(u64::from_le_bytes(*word)) {
            None => rest = tail,
            Some(index) if is_allowed(word[index]) => rest = &rest[index + 1..],
            Some(index) => return bytes.len() - rest.len() + index,
        }
    }
    let allowed = rest.iter().take_while(|byte| is_allowed(**byte));
    bytes.len() - rest.len() + allowed.count()
}

/// A word with 1 in each of its eight bytes.
const ONES: u64 = u64::MAX / 0xff;

/// Index of the first of eight bytes, the lowest one first, that is not an ASCII letter.
///
/// Each byte is compared with a bound by adding to its lower seven bits: the sum sets the highest bit if the bound is
/// reached.
fn first_other_than_letter(word: u64) -> Option<usize> {
    let small = (word | (ONES * 0x20)) & (ONES * 0x7f);
    let from_a = small + ONES * (0x80 - u64::from(b'a'));
    let after_z = small + ONES * (0x7f - u64::from(b'z'));
    first_marked(!from_a | after_z | word)
}

/// Index of the first of eight bytes, the lowest one first, that is below 0x20 or is 0x7f.
///
/// Subtracting sets the highest bit of a byte that is too small. The borrow can set it in bytes above as well, never
/// below, so the lowest set bit is true.
fn first_control(word: u64) -> Option<usize> {
    let below_space = word.wrapping_sub(ONES * 0x20) & !word;
    let other_than_delete = word ^ (ONES * 0x7f);
    let delete = other_than_delete.wrapping_sub(ONES) & !other_than_delete;
    first_marked(below_space | delete)
}

/// Index of the first of eight bytes whose highest bit is set.
fn first_marked(word: u64) -> Option<usize> {
    let marks = word & (ONES * 0x80);
    (marks != 0).then(|| marks.trailing_zeros() as usize / 8)
}

/// How many bytes at the front of `bytes` belong to a class.
fn length_of(class: &[bool; 256], bytes: &[u8]) -> usize {
    let end = bytes.iter().position(|byte| !class[usize::from(*byte)]);
    end.unwrap_or(bytes.len())
}

/// Whether `target` is a path, or an absolute URI, with or without a query, in any version of the protocol.
pub(crate) fn is_target(target: &[u8]) -> bool {
    !target.is_empty() && target_length(target) == target.len()
}

/// How many bytes at the front of `bytes` may be a target.
///
/// RFC 3986 plus `[`, `]`, `{`, `|` and `}`. Not `#`, `\`, quotes, angle brackets, `^` and the back
/// quote: servers disagree on them, which enables request smuggling. A query does not affect
/// routing, so it may have every visible character except `#`, and non-ASCII bytes: clients send
/// JSON, comparisons and UTF-8 there unescaped.
pub(super) fn target_length(bytes: &[u8]) -> usize {
    let path_length = length_of(&PATH, bytes);
    match &bytes[path_length..] {
        [b'?', query @ ..] if path_length > 0 => path_length + 1 + length_of(&QUERY, query),
        _ => path_length,
    }
}

/// Whether `bytes` is `host[:port]` (RFC 9110 §7.2): a name or an IP literal, no user information.
pub(crate) fn is_host(bytes: &[u8]) -> bool {
    let [b'[', literal @ ..] = bytes else {
        let (name, port) = bytes.split_at(length_of(&HOST, bytes));
        return !name.is_empty() && is_port(port);
    };
    let Some(end) = memchr::memchr(b']', literal) else {
        return false;
    };
    let address = std::str::from_utf8(&literal[..end]);
    address.is_ok_and(|text| text.parse::<std::net::Ipv6Addr>().is_ok())
        && is_port(&literal[end + 1..])
}

/// Whether `bytes` is empty or a colon with up to five digits.
fn is_port(bytes: &[u8]) -> bool {
    match bytes {
        [] => true,
        [b':', digits @ ..] => digits.len() <= 5 && digits.iter().all(u8::is_ascii_digit),
        _ => false,
    }
}

const fn table(class: Class) -> [bool; 256] {
    let mut table = [false; 256];
    let mut byte = 0u8;
    loop {
        table[byte as usize] = is_member(class, byte);
        if byte == u8::MAX {
            return table;
        }
        byte += 1;
    }
}

const fn is_member(class: Class, byte: u8) -> bool {
    let alphanumeric = byte.is_ascii_alphanumeric();
    match class {
        Class::Token => {
            alphanumeric
                || matches!(
                    byte,
                    b'!' | b'#' | b'$' | b'%' | b'&' | b'\'' | b'*' | b'+' | b'-'
                )
                || matches!(byte, b'.' | b'^' | b'_' | b'`' | b'|' | b'~')
        }
        Class::UsualName => alphanumeric || byte == b'-',
        Class::Path => {
            byte.is_ascii_graphic()
                && !matches!(byte, b'#' | b'?' | b'"' | b'<' | b'>' | b'\\' | b'^' | b'`')
        }
        Class::Query => matches!(byte, b'!'..=b'~' | 0x80..) && byte != b'#',
        Class::Host => {
            alphanumeric
                || matches!(
                    byte,
                    b'-' | b'.' | b'_' | b'~' | b'%' | b'!' | b'$' | b'&' | b'\''
                )
                || matches!(byte, b'(' | b')' | b'*' | b'+' | b',' | b';' | b'=')
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{field_value_length, is_token, token_length};

    #[test]
    fn a_token_ends_at_the_first_other_byte() {
        for byte in 0..=u8::MAX {
            for length in 1..20 {
                for place in 0..length {
                    let mut bytes = vec![b'z'; length];
                    bytes[place] = byte;
                    let expected = if is_token(&[byte]) { length } else { place };
                    assert_eq!(token_length(&bytes), expected, "{byte:#x} at {place}");
                }
            }
        }
    }

    #[test]
    fn a_field_value_ends_at_the_first_control_character() {
        for byte in 0..=u8::MAX {
            let is_bad = byte < 0x20 && byte != b'\t' || byte == 0x7f;
            for length in 1..20 {
                for place in 0..length {
                    let mut bytes = vec![b'a'; length];
                    bytes[place] = byte;
                    let expected = if is_bad { place } else { length };
                    assert_eq!(field_value_length(&bytes), expected, "{byte:#x} at {place}");
                    // Bytes after the invalid one, or a tab before it, make no difference.
                    bytes[length - 1] = 0x1f;
                    bytes[0] = b'\t';
                    let expected = if is_bad && place > 0 {
                        place
                    } else {
                        length - 1
                    };
                    let found = field_value_length(&bytes);
                    assert_eq!(found, if length == 1 { 1 } else { expected });
                }
            }
        }
    }
}
