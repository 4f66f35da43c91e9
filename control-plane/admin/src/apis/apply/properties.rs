//! Properties that are to be encrypted: clear text goes no further than here.

use serde_json::{Map, Value};
use tidegate_model::{Notice, Violation};
use tidegate_sealing::{OpenError, Place, SealingKey, is_sealed};

/// Asks for the encryption of a value that is written in clear (as in Gravitee APIM 4.6).
const ENCRYPTABLE: &str = "encryptable";
const ENCRYPTED: &str = "encrypted";

/// Seals every property of a document that asks for it, and checks those that are sealed already.
///
/// What another installation encrypted is kept with a remark: it cannot be read here. What was sealed for the API
/// `origin`, of which the document is a copy, is sealed anew for `api`.
///
/// The request names `origin`, never a document: who writes one may not be who applies it, and must not get at values of
/// other APIs that way. Who applies it could read them anyway, with a policy.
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
        let Value::Object(members) = property else {
            continue;
        };
        let path = format!("properties[{index}].value");
        match seal_property(members, api, origin, key) {
            Ok(()) => {}
            Err(OpenError::Foreign) => notices.push(Notice::new(
                "foreign-secret",
                path,
                format!("{}; {REMEDY} before it is deployed", OpenError::Foreign),
            )),
            Err(error) => {
                let expected = format!("a value that opens here ({error}): {REMEDY}");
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
    members: &mut Map<String, Value>,
    api: &str,
    origin: &str,
    key: &SealingKey,
) -> Result<(), OpenError> {
    let wants_sealing = members
        .shift_remove(ENCRYPTABLE)
        .is_some_and(|flag| is_true(&flag));
    let is_encrypted = members.get(ENCRYPTED).is_some_and(is_true);
    let (Some(property), Some(value)) = (text(members, "key"), text(members, "value")) else {
        // The model says what is wrong with it.
        return Ok(());
    };
    let place = Place {
        api,
        property: &property,
    };
    let clear = if is_encrypted || is_sealed(&value) {
        match key.open(place, &value) {
            Err(OpenError::OtherPlace) => {
                let place = Place {
                    api: origin,
                    ..place
                };
                key.open(place, &value)?
            }
            opened => opened?,
        }
    } else if wants_sealing {
        value
    } else {
        return Ok(());
    };
    // The same value gives the same text. Values are far below the lengths at which the cipher gives in.
    let sealed = key.seal(place, &clear);
    let sealed = sealed.map_err(|_too_long| OpenError::OtherPlace)?;
    members.insert("value".to_owned(), Value::from(sealed));
    members.insert(ENCRYPTED.to_owned(), Value::from(true));
    Ok(())
}

fn is_true(flag: &Value) -> bool {
    match flag {
        Value::Bool(flag) => *flag,
        Value::String(text) => text.trim().eq_ignore_ascii_case("true"),
        _ => false,
    }
}

fn text(members: &Map<String, Value>, name: &str) -> Option<String> {
    match members.get(name)? {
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
    fn a_value_is_sealed_once_and_an_export_keeps_it() {
        let clear = json!([
            {"key": "token", "value": "s3cret", "encryptable": true},
            {"key": "plain", "value": "seen", "encryptable": false},
            {"key": "number", "value": 42, "encryptable": true, "encrypted": false},
        ]);
        let (first, notices) = sealed("a", &clear).unwrap();
        assert_eq!(notices, []);
        assert!(!first.to_string().contains("s3cret") && !first.to_string().contains("42"));
        assert_eq!(first[0]["encrypted"], true);
        assert_eq!(first[1], json!({"key": "plain", "value": "seen"}));
        assert_eq!(sealed("a", &clear).unwrap().0, first, "applied twice");
        assert_eq!(
            sealed("a", &first).unwrap().0,
            first,
            "exported and applied"
        );
    }

    #[test]
    fn a_value_of_another_api_is_refused_and_one_of_another_installation_kept() {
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
            (notices[0].code, &*notices[0].path),
            ("foreign-secret", "properties[0].value")
        );
    }

    #[test]
    fn a_copy_has_encrypted_values_of_its_own() {
        let clear = json!([{"key": "t", "value": "v", "encryptable": true}]);
        let (original, _) = sealed("a", &clear).unwrap();
        let (copy, _) = copied("b", "a", &original).unwrap();
        assert_eq!(copy, sealed("b", &clear).unwrap().0);
        assert!(copied("b", "c", &original).is_err());
    }
}
