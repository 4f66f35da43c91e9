//! Encrypts API properties. Plaintext goes no further than this module.

use serde_json::{Map, Value};
use tidegate_model::{Notice, NoticeCode, Violation};
use tidegate_sealing::{OpenError, PropertyRef, SealingKey, is_sealed};

/// Flag that requests encryption of a plaintext value (as in Gravitee APIM 4.6).
const ENCRYPTABLE: &str = "encryptable";
const ENCRYPTED: &str = "encrypted";

/// Seals every property that requests it, and verifies those already sealed.
///
/// A value encrypted by another installation cannot be read here and is kept, with a warning. A
/// value sealed for the API `origin`, of which the document is a copy, is resealed for `api`.
///
/// `origin` comes from the request, never from a document: the author of a document may not be the
/// operator who applies it, and must not gain access to other APIs' values. The operator could read
/// them anyway, with a policy.
pub(super) fn seal(
    document: &mut Value,
    api: &str,
    origin: &str,
    key: &SealingKey,
) -> Result<Vec<Notice>, Vec<Violation>> {
    let mut notices = Vec::new();
    let mut violations = Vec::new();
    let properties = document.get_mut("properties").and_then(Value::as_array_mut);
    for (index, property) in properties.into_iter().flatten().enumerate() {
        let Value::Object(fields) = property else {
            continue;
        };
        let path = format!("properties[{index}].value");
        match seal_property(fields, api, origin, key) {
            Ok(()) => {}
            Err(OpenError::NotSealed) => notices.push(
                Notice::new(
                    NoticeCode::Undeployable,
                    path,
                    format!("{}, so it cannot be deployed", OpenError::NotSealed),
                )
                .with_remedy("Give its value in clear text, with `encryptable: true`."),
            ),
            Err(error) => {
                let expected = format!("a value that can be decrypted here ({error}): {REMEDY}");
                violations.push(Violation::new(path, "(encrypted)", expected));
            }
        }
    }
    if violations.is_empty() {
        Ok(notices)
    } else {
        Err(violations)
    }
}

const REMEDY: &str = "write it in clear with `encryptable: true`";

fn seal_property(
    fields: &mut Map<String, Value>,
    api: &str,
    origin: &str,
    key: &SealingKey,
) -> Result<(), OpenError> {
    let wants_sealing = fields
        .shift_remove(ENCRYPTABLE)
        .is_some_and(|flag| is_true(&flag));
    let is_encrypted = fields.get(ENCRYPTED).is_some_and(is_true);
    let (Some(property), Some(value)) = (text(fields, "key"), text(fields, "value")) else {
        // The model reports the violation.
        return Ok(());
    };
    let location = PropertyRef {
        api,
        property: &property,
    };
    let plaintext = if is_encrypted || is_sealed(&value) {
        match key.open(location, &value) {
            Err(OpenError::OtherProperty) => {
                let location = PropertyRef {
                    api: origin,
                    ..location
                };
                key.open(location, &value)?
            }
            opened => opened?,
        }
    } else if wants_sealing {
        value
    } else {
        return Ok(());
    };
    // Sealing is deterministic. Values are far below the cipher's length limit.
    let sealed = key.seal(location, &plaintext);
    let sealed = sealed.map_err(|_too_long| OpenError::OtherProperty)?;
    fields.insert("value".to_owned(), Value::from(sealed));
    fields.insert(ENCRYPTED.to_owned(), Value::from(true));
    Ok(())
}

fn is_true(flag: &Value) -> bool {
    match flag {
        Value::Bool(flag) => *flag,
        Value::String(text) => text.trim().eq_ignore_ascii_case("true"),
        _ => false,
    }
}

fn text(fields: &Map<String, Value>, name: &str) -> Option<String> {
    match fields.get(name)? {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        Value::Bool(flag) => Some(flag.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn key() -> SealingKey {
        SealingKey::new(&[7; 32]).unwrap()
    }

    fn sealed(api: &str, properties: &Value) -> Result<(Value, Vec<Notice>), Vec<Violation>> {
        copied(api, "", properties)
    }

    fn copied(
        api: &str,
        origin: &str,
        properties: &Value,
    ) -> Result<(Value, Vec<Notice>), Vec<Violation>> {
        let mut document = json!({"properties": properties});
        let notices = seal(&mut document, api, origin, &key())?;
        Ok((document["properties"].take(), notices))
    }

    #[test]
    fn sealing_is_idempotent() {
        let plaintext = json!([
            {"key": "token", "value": "s3cret", "encryptable": true},
            {"key": "plain", "value": "seen", "encryptable": false},
            {"key": "number", "value": 42, "encryptable": true, "encrypted": false},
        ]);
        let (first, notices) = sealed("a", &plaintext).unwrap();
        assert_eq!(notices, []);
        assert!(!first.to_string().contains("s3cret") && !first.to_string().contains("42"));
        assert_eq!(first[0]["encrypted"], true);
        assert_eq!(first[1], json!({"key": "plain", "value": "seen"}));
        assert_eq!(sealed("a", &plaintext).unwrap().0, first, "applied twice");
        assert_eq!(
            sealed("a", &first).unwrap().0,
            first,
            "exported and applied"
        );
    }

    #[test]
    fn rejects_other_apis_value_and_keeps_foreign_one() {
        let (first, _) = sealed(
            "a",
            &json!([{"key": "t", "value": "v", "encryptable": true}]),
        )
        .unwrap();
        let violations = sealed("b", &first).unwrap_err();
        assert_eq!(violations[0].path, "properties[0].value");
        assert!(
            violations[0].expected.contains("encryptable: true"),
            "{violations:?}"
        );
        let foreign = json!([{"key": "t", "value": "kBZLq+0hXw5pWcOdfb1OtA==", "encrypted": true}]);
        let (kept, notices) = sealed("a", &foreign).unwrap();
        assert_eq!(kept, foreign);
        assert_eq!(
            (notices[0].code.as_str(), &*notices[0].path),
            ("undeployable", "properties[0].value")
        );
    }

    #[test]
    fn copy_reseals_values() {
        let plaintext = json!([{"key": "t", "value": "v", "encryptable": true}]);
        let (original, _) = sealed("a", &plaintext).unwrap();
        let (copy, _) = copied("b", "a", &original).unwrap();
        assert_eq!(copy, sealed("b", &plaintext).unwrap().0);
        assert!(copied("b", "c", &original).is_err());
    }
}
