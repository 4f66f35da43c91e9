//! Writes human-readable YAML: block style, literal blocks for multi-line strings, and quotes only
//! where needed.

use serde_json::Value;

/// Writes a value as one YAML document, ending in a line break.
///
/// The result parses back to the same value, also with YAML 1.1 parsers.
#[must_use]
pub fn to_yaml(value: &Value) -> String {
    let options = serde_saphyr::ser_options! {
        compact_list_indent: false,
        // A long line stays one line, so that it can be searched for and compared.
        folded_wrap_chars: usize::MAX,
    };
    // The writer fails only for tags, anchors and invalid options. JSON is valid YAML as well.
    serde_saphyr::to_string_with_options(value, options).unwrap_or_else(|_| format!("{value}\n"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::to_yaml;

    #[test]
    fn writes_readable_yaml() {
        let value = json!({
            "name": "a b", "version": "1.0", "yes": "no", "empty": {}, "none": [],
            "list": [{"a": 1, "b": [true, null]}, [1, [2]]],
            "text": "one\ntwo\n", "cut": "one\n\n  two", "url": "http://x:80/", "el": "{#a}"
        });
        let expected = "name: a b
version: \"1.0\"
\"yes\": \"no\"
empty: {}
none: []
list:
  - a: 1
    b:
      - true
      - null
  - - 1
    - - 2
text: |
  one
  two
cut: |-
  one

    two
url: http://x:80/
el: \"{#a}\"
";
        assert_eq!(to_yaml(&value), expected);
    }

    #[test]
    fn strings_that_yaml_1_1_reads_as_other_types_are_quoted_as_keys_and_values() {
        for text in [
            "yes",
            "No",
            "ON",
            "off",
            "y",
            "~",
            "null",
            "",
            "1e3",
            "0123",
            "0x1F",
            "0b1",
            "1_000",
            "1:30",
            ".inf",
            "2024-02-29",
            "2024-02-29 12:00:00",
            "<<",
            "=",
        ] {
            assert_eq!(
                to_yaml(&json!({text: text})),
                format!("\"{text}\": \"{text}\"\n")
            );
        }
    }

    #[test]
    fn floats_control_characters_and_long_lines_suit_yaml_1_1() {
        let long = "word ".repeat(40) + "end";
        for (value, expected) in [
            (json!(1e30), "1.0e+30"),
            (json!("a\0\u{85}\u{2028}"), r#""a\0\N\L""#),
            (json!("a\r\nb"), r#""a\r\nb""#),
            (json!(long), &long),
        ] {
            assert_eq!(to_yaml(&json!({"k": value})), format!("k: {expected}\n"));
        }
    }
}
