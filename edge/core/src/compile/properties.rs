//! Decrypts encrypted properties when an API is compiled, and keeps their values out of error
//! messages.

use tidegate_model::api::Api;
use tidegate_sealing::{PropertyRef, SealingKey};

use super::rejection::ApiRejection;

/// Replacement for a secret in a message.
const REDACTED: &str = "(encrypted)";

/// Calls `compile` with the API's properties decrypted, and redacts them from any rejection.
pub(super) fn with_decrypted<T>(
    mut api: Api,
    key: Option<&SealingKey>,
    compile: impl FnOnce(&mut Api) -> Result<T, ApiRejection>,
) -> Result<T, ApiRejection> {
    decrypt(&mut api, key)?;
    compile(&mut api).map_err(|rejected| redact_secrets(rejected, &api))
}

/// Decrypts an API's encrypted properties in place.
fn decrypt(api: &mut Api, key: Option<&SealingKey>) -> Result<(), ApiRejection> {
    for (index, property) in api.properties.iter_mut().enumerate() {
        if !property.encrypted {
            continue;
        }
        let place = PropertyRef {
            api: api.id.as_str(),
            property: &property.key,
        };
        let rejected = |message: String| ApiRejection {
            path: format!("properties[{index}].value"),
            message,
        };
        let key =
            key.ok_or_else(|| rejected("this edge has no property encryption key yet".to_owned()))?;
        property.value = key
            .open(place, &property.value)
            .map_err(|error| rejected(error.to_string()))?;
    }
    Ok(())
}

/// Redacts decrypted values from a rejection: it is stored and shown on the deployment, and may
/// quote the result of an expression.
fn redact_secrets(mut rejected: ApiRejection, api: &Api) -> ApiRejection {
    let secrets = api.properties.iter().filter(|property| property.encrypted);
    for secret in secrets.filter(|property| !property.value.is_empty()) {
        rejected.message = rejected.message.replace(&secret.value, REDACTED);
    }
    rejected
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn api(value: &str) -> Api {
        let document = json!({
            "id": "a", "name": "A", "type": "proxy",
            "properties": [{"key": "url", "value": value, "encrypted": true}, {"key": "plain", "value": "p"}],
        });
        Api::from_canonical(&document).unwrap()
    }

    #[test]
    fn decrypts_for_expressions_and_redacts_rejections() {
        let key = SealingKey::new(&[7; 32]).unwrap();
        let place = PropertyRef {
            api: "a",
            property: "url",
        };
        let mut opened = api(&key.seal(place, "http://user:pw@host").unwrap());
        decrypt(&mut opened, Some(&key)).unwrap();
        assert_eq!(opened.properties[0].value, "http://user:pw@host");
        assert_eq!(opened.properties[1].value, "p");
        let rejected = ApiRejection {
            path: "x".to_owned(),
            message: "http://user:pw@host is no target".to_owned(),
        };
        let shown = redact_secrets(rejected, &opened);
        assert_eq!(shown.message, "(encrypted) is no target");
    }

    #[test]
    fn undecryptable_property_rejects_api() {
        let key = SealingKey::new(&[7; 32]).unwrap();
        for key in [None, Some(&key)] {
            let rejected = decrypt(&mut api("tidegate:v1:01234567:AAAA"), key).unwrap_err();
            assert_eq!(rejected.path, "properties[0].value");
        }
    }
}
