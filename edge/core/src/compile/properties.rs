//! Encrypted properties: opened here, when an API is compiled, and never shown by what is said of it.

use tidegate_model::api::Api;
use tidegate_sealing::{Place, SealingKey};

use super::rejection::RefusedApi;

/// Stands for a secret in a message.
const HIDDEN: &str = "(encrypted)";

/// Calls `compile` with an API whose encrypted properties are in clear text; a refusal does not show them.
pub(super) fn with_opened<T>(
    mut api: Api,
    key: Option<&SealingKey>,
    compile: impl FnOnce(&Api) -> Result<T, RefusedApi>,
) -> Result<T, RefusedApi> {
    open(&mut api, key)?;
    compile(&api).map_err(|refused| without_secrets(refused, &api))
}

/// Puts the clear text of its encrypted properties into an API.
fn open(api: &mut Api, key: Option<&SealingKey>) -> Result<(), RefusedApi> {
    for (index, property) in api.properties.iter_mut().enumerate() {
        if !property.encrypted {
            continue;
        }
        let place = Place {
            api: api.id.as_str(),
            property: &property.key,
        };
        let refused = |message: String| RefusedApi {
            path: format!("properties[{index}].value"),
            message,
        };
        let key = key.ok_or_else(|| {
            refused("this edge has no key of encrypted properties yet".to_owned())
        })?;
        property.value = key
            .open(place, &property.value)
            .map_err(|error| refused(error.to_string()))?;
    }
    Ok(())
}

/// Takes the clear text of encrypted properties out of a refusal: it is stored and shown on the deployment, and may
/// quote what an expression came to.
fn without_secrets(mut refused: RefusedApi, api: &Api) -> RefusedApi {
    let secrets = api.properties.iter().filter(|property| property.encrypted);
    for secret in secrets.filter(|property| !property.value.is_empty()) {
        refused.message = refused.message.replace(&secret.value, HIDDEN);
    }
    refused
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
    fn expressions_see_clear_text_and_refusals_do_not() {
        let key = SealingKey::new(&[7; 32]).unwrap();
        let place = Place {
            api: "a",
            property: "url",
        };
        let mut opened = api(&key.seal(place, "http://user:pw@host").unwrap());
        open(&mut opened, Some(&key)).unwrap();
        assert_eq!(opened.properties[0].value, "http://user:pw@host");
        assert_eq!(opened.properties[1].value, "p");
        let refused = RefusedApi {
            path: "x".to_owned(),
            message: "http://user:pw@host is no target".to_owned(),
        };
        let shown = without_secrets(refused, &opened);
        assert_eq!(shown.message, "(encrypted) is no target");
    }

    #[test]
    fn a_property_that_does_not_open_refuses_the_api() {
        let key = SealingKey::new(&[7; 32]).unwrap();
        for key in [None, Some(&key)] {
            let refused = open(&mut api("tidegate:v1:01234567:AAAA"), key).unwrap_err();
            assert_eq!(refused.path, "properties[0].value");
        }
    }
}
