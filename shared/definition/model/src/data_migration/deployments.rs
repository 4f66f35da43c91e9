//! The objects of deployed APIs, shared policy groups and organisations.

use std::borrow::Cow;

use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error as _, IgnoredAny},
};
use serde_json::{Value, json};

use crate::{
    ApiObject, Messaging,
    api::{GroupScope, NATIVE_KAFKA},
    lenient::Lenient as _,
    outline::{EndpointGroup, Outline},
};

/// The fields that tell the form of an object.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Form {
    definition: Definition,
    /// Only APIs have it.
    started: Option<IgnoredAny>,
    /// Release 0.1.0 did not write it, and named consumer groups after the client alone.
    messaging: Option<IgnoredAny>,
    /// Release 0.2.0 did not write it, and ignored the `tenants` of the only endpoint that a Kafka API could have.
    enforces_tenants: bool,
    /// Release 0.3.0 put the organisation's definition here if its predecessor could not run it.
    actual_definition: Option<IgnoredAny>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Definition {
    r#type: String,
}

impl Form {
    /// A malformed object counts as current, so that its reader reports the error.
    fn of(object: &[u8]) -> Self {
        serde_json::from_slice(object).unwrap_or_default()
    }

    fn is_api(&self, api_type: &str) -> bool {
        self.started.is_some() && self.definition.r#type.eq_ignore_ascii_case(api_type)
    }

    fn lacks_group_scope(&self) -> bool {
        self.is_api("message") && self.messaging.is_none()
    }

    fn ignores_tenants(&self) -> bool {
        self.is_api("native") && !self.enforces_tenants
    }
}

/// Returns an encoded object of any kind in the current form. The result behaves as the object did when it was deployed.
#[must_use]
pub fn current_form(encoded: &[u8]) -> Cow<'_, [u8]> {
    let form = Form::of(encoded);
    if (form.lacks_group_scope() || form.ignores_tenants() || form.actual_definition.is_some())
        && let Ok(Value::Object(mut object)) = serde_json::from_slice(encoded)
    {
        if form.lacks_group_scope() {
            let group_scope = GroupScope::Client;
            object.insert("messaging".to_owned(), json!(Messaging { group_scope }));
        }
        if let Some(definition) = object.remove("actual_definition") {
            object.insert("definition".to_owned(), definition);
        }
        if form.ignores_tenants()
            && let Some(definition) = object.get_mut("definition")
        {
            remove_tenants_of_only_endpoint(definition);
        }
        return Value::Object(object).to_string().into_bytes().into();
    }
    encoded.into()
}

/// Returns whether [`current_form`] gives an encoded object the scope of its consumer groups.
#[must_use]
pub fn lacks_group_scope(encoded: &[u8]) -> bool {
    Form::of(encoded).lacks_group_scope()
}

fn remove_tenants_of_only_endpoint(definition: &mut Value) {
    let group = EndpointGroup::of(Outline::of(definition).endpoint_groups.first());
    if group.endpoints.first().kind == NATIVE_KAFKA
        && group.endpoints.iter().count() == 1
        && let Some(tenants) = definition.pointer_mut("/endpointGroups/0/endpoints/0/tenants")
    {
        *tenants = Value::Array(Vec::new());
    }
}

/// Reads a deployment's number. Releases 0.3.0 and 0.4.0 wrote it as text that begins with the number, to make the edges
/// of their predecessors reject the object.
///
/// # Errors
/// Fails for a value that does not begin with a number.
pub fn deployment_number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    let value = Value::deserialize(deserializer)?;
    let in_text = || value.as_str()?.split([',', ' ']).next()?.parse().ok();
    let number = value.as_u64().or_else(in_text);
    number.ok_or_else(|| D::Error::custom(format!("cannot use the deployment {value}")))
}

/// Adds the field without which [`current_form`] and edges of 0.4.0 would remove tenants.
impl<D: Serialize> Serialize for ApiObject<D> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Encoded<'a, D: Serialize> {
            #[serde(flatten, serialize_with = "ApiObject::serialize")]
            object: &'a ApiObject<D>,
            enforces_tenants: bool,
        }
        let encoded = Encoded {
            object: self,
            enforces_tenants: true,
        };
        encoded.serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for ApiObject<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // The derived function.
        Self::deserialize(deserializer)
    }
}

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;

    use super::*;
    use crate::OrganizationObject;

    fn api(definition: &Value) -> Value {
        json!({
            "id": "a", "environment": "DEFAULT", "started": true, "deployment_number": 1, "deployed_ms": 0,
            "definition": definition,
        })
    }

    fn kafka_api(endpoint_count: usize) -> Value {
        let endpoints = vec![json!({"type": NATIVE_KAFKA, "tenants": ["europe"]}); endpoint_count];
        api(&json!({"type": "native", "endpointGroups": [{"endpoints": endpoints}]}))
    }

    fn read<T: DeserializeOwned>(object: &impl Serialize) -> T {
        serde_json::from_slice(&current_form(&serde_json::to_vec(object).unwrap())).unwrap()
    }

    #[test]
    fn only_ignored_tenants_are_removed() {
        let has_tenants = |object: &Value| read::<ApiObject>(object).definition.mentions("europe");
        assert!(!has_tenants(&kafka_api(1)));
        assert!(has_tenants(&kafka_api(2)));

        let mut enforcing = kafka_api(1);
        enforcing["enforces_tenants"] = true.into();
        assert!(has_tenants(&enforcing));

        let endpoint = json!({"type": "http-proxy", "tenants": ["europe"]});
        let proxy = json!({"type": "proxy", "endpointGroups": [{"endpoints": [endpoint]}]});
        assert!(has_tenants(&api(&proxy)));
    }

    #[test]
    fn an_encoded_api_keeps_its_tenants() {
        let as_text: ApiObject = serde_json::from_str(&kafka_api(1).to_string()).unwrap();
        let as_value: ApiObject<Value> = serde_json::from_value(kafka_api(1)).unwrap();
        assert_eq!(read::<ApiObject>(&as_text), as_text);
        assert_eq!(read::<ApiObject<Value>>(&as_value), as_value);
    }

    #[test]
    fn a_message_api_without_a_scope_keeps_the_names_of_its_consumer_groups() {
        let scope = |object: &Value| {
            let messaging = read::<ApiObject>(object).messaging;
            messaging.map(|messaging| messaging.group_scope)
        };
        let mut object = api(&json!({"type": "message"}));
        assert_eq!(scope(&object), Some(GroupScope::Client));
        object["messaging"] = json!({"group_scope": GroupScope::Api});
        assert_eq!(scope(&object), Some(GroupScope::Api));
        assert_eq!(scope(&api(&json!({"type": "proxy"}))), None);
    }

    #[test]
    fn the_organisation_gets_its_actual_definition_and_number() {
        let object = json!({
            "id": "DEFAULT", "definition": {"flows": ["deny"]}, "actual_definition": {"flows": []},
            "deployment_number": "12 needs an edge of release 0.3.0 or later",
        });
        let organization: OrganizationObject = read(&object);
        assert_eq!(organization.definition, json!({"flows": []}));
        assert_eq!(organization.deployment_number, 12);
        let number = json!("3, which needs an edge of release 0.4.0 or later");
        assert_eq!(deployment_number(number).unwrap(), 3);
    }

    #[test]
    fn a_current_or_malformed_object_is_not_copied() {
        let proxy = api(&json!({"type": "proxy"})).to_string();
        let group = json!({"id": "a", "definition": {"type": "message"}}).to_string();
        for object in [&proxy, &group, "{", "[]"] {
            let converted = current_form(object.as_bytes());
            assert!(matches!(converted, Cow::Borrowed(_)), "{object}");
        }
    }
}
