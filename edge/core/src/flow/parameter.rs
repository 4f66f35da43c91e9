//! Decodes the values of path parameters.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

/// Returns the percent-decoded value of a path segment; `+` is not a space in a path.
///
/// Definitions put parameters into URLs and headers, so a value stays encoded if it would leave its segment there: if it has a
/// delimiter, a control character or a further escape once it is decoded. So does one that is not UTF-8.
pub(super) fn decoded(raw: &str) -> Cow<'_, str> {
    match percent_decode_str(raw).decode_utf8() {
        Ok(Cow::Owned(value)) if is_one_segment(&value) => Cow::Owned(value),
        Ok(_) | Err(_) => Cow::Borrowed(raw),
    }
}

fn is_one_segment(value: &str) -> bool {
    let has_escape = percent_decode_str(value).ne(value.bytes());
    !has_escape && !value.contains(|c: char| c.is_control() || matches!(c, '/' | '\\' | '?' | '#'))
}

#[cfg(test)]
mod tests {
    use super::decoded;

    #[test]
    fn a_value_is_decoded_unless_it_could_leave_its_segment() {
        for (raw, value) in [
            ("ada%40example.org", "ada@example.org"),
            ("S%C3%A3o%20Paulo", "São Paulo"),
            ("a+b%2Bc", "a+b+c"),
            ("100%25", "100%"),
        ] {
            assert_eq!(decoded(raw), value);
        }
        for raw in [
            "..%2Fadmin",
            "a%5Cb",
            "a%3Fb",
            "a%23b",
            "a%0D%0Ab",
            "%252e%252e",
            "%FF",
        ] {
            assert_eq!(decoded(raw), raw);
        }
    }
}
