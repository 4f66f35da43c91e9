//! Turns what providers read into the keys and values of a secret.

use serde_json::{Map, Value};
use tidegate_secret::{DEFAULT_KEY, SecretData, SecretDataError};
use zeroize::Zeroizing;

/// Takes the fields of a JSON object and zeroes them. Null is empty; numbers, lists and objects are kept as JSON.
pub(super) fn from_fields(fields: Map<String, Value>) -> Result<SecretData, SecretDataError> {
    let fields: Vec<_> = fields.into_iter().map(field_text).collect();
    let entries = fields.iter();
    SecretData::new(entries.map(|(key, value)| (key.as_str(), value.as_bytes())))
}

/// Takes a single value. It has the key `value`; if it is a JSON object, its fields are keys too.
pub(super) fn from_value(content: &[u8]) -> Result<SecretData, SecretDataError> {
    let content = normalized(content);
    let mut fields: Map<String, Value> = serde_json::from_slice(&content).unwrap_or_default();
    if !fields.contains_key(DEFAULT_KEY) {
        let Ok(text) = str::from_utf8(&content) else {
            return SecretData::new([(DEFAULT_KEY, &content[..])]);
        };
        fields.insert(DEFAULT_KEY.to_owned(), text.into());
    }
    from_fields(fields)
}

/// Removes from text what editors and `echo` add: a byte order mark, CRLF, and the last line ends. Binary content is
/// kept as it is.
pub(super) fn normalized(content: &[u8]) -> Zeroizing<Vec<u8>> {
    // A key store can pass for UTF-16 without a byte order mark, but not without control characters.
    let is_text = |text: &str| !text.contains(|c: char| c.is_control() && !c.is_whitespace());
    let is_marked = content.starts_with(b"\xff\xfe") || content.starts_with(b"\xfe\xff");
    let is_plain = str::from_utf8(content).is_ok_and(is_text);
    match tidegate_model::text::decode(content) {
        Ok(text) if is_plain || (is_marked && is_text(&text)) => {
            let text = Zeroizing::new(text.into_owned());
            Zeroizing::new(text.trim_end_matches('\n').as_bytes().to_vec())
        }
        Ok(_) | Err(_) => Zeroizing::new(content.to_vec()),
    }
}

fn field_text((key, value): (String, Value)) -> (String, Zeroizing<String>) {
    let text = match value {
        Value::String(text) => text,
        Value::Null => String::new(),
        other => other.to_string(),
    };
    (key, Zeroizing::new(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_the_same_however_it_was_saved() {
        let marked = "\u{feff}pä ss\r\n";
        let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for content in [
            "pä ss".as_bytes(),
            "pä ss\n".as_bytes(),
            marked.as_bytes(),
            &utf16,
        ] {
            let data = from_value(content).unwrap();
            assert_eq!(data.values().collect::<Vec<_>>(), [("value", "pä ss")]);
        }
    }

    #[test]
    fn binary_content_keeps_every_byte() {
        let data = from_value(b"\xfe\xed\xfe\xed\r\n").unwrap();
        assert_eq!(data.get("value"), Some("/u3+7Q0K"));
    }

    #[test]
    fn fields_of_a_json_object_are_keys() {
        let json = r#"{"user":"ann","port":5432,"none":null,"list":[1]}"#;
        let data = from_value(json.as_bytes()).unwrap();
        let expected = [
            ("list", "[1]"),
            ("port", "5432"),
            ("user", "ann"),
            ("value", json),
        ];
        assert_eq!(data.values().collect::<Vec<_>>(), expected);
    }
}
