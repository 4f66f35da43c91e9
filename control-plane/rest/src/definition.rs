//! API and plan definitions in the management API's format. They stay JSON until the model
//! validates them; the schemas here serve as documentation and reject obviously invalid requests.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use tidegate_model::document::{DocumentFormat, ExportInfo, export};
use tidegate_wire::problem::Problem;

use crate::{input::RequestPart, response::internal};

/// Read-only fields. A client may send them back; they are ignored.
const READ_ONLY: &[&str] = &[
    "_links",
    "createdAt",
    "deployedAt",
    "deploymentNumber",
    "deploymentState",
    "plans",
    "state",
    "updatedAt",
    "warnings",
];
/// Prefix of internal fields that are kept only for exports.
const INTERNAL_PREFIX: &str = "x-tidegate";

pub(crate) type Fields = Map<String, Value>;

/// An API definition in a response.
#[derive(Debug, Serialize)]
#[serde(transparent)]
pub(crate) struct ApiDefinition(pub Fields);

/// The definition of an API in a request.
#[derive(Debug, Deserialize)]
#[serde(transparent)]
pub(crate) struct NewApiDefinition(Fields);

impl RequestPart for NewApiDefinition {}

impl NewApiDefinition {
    /// Returns the fields without the read-only ones.
    pub(crate) fn into_fields(self) -> Fields {
        let mut fields = self.0;
        fields.retain(|name, _| !READ_ONLY.contains(&name.as_str()));
        fields
    }
}

/// A plan definition in a response.
#[derive(Debug, Serialize)]
#[serde(transparent)]
pub(crate) struct PlanDefinition(pub Fields);

/// A plan definition in a request. Replacing a plan does not change its security type.
#[derive(Debug, Deserialize)]
#[serde(transparent)]
pub(crate) struct NewPlanDefinition(pub Fields);

impl RequestPart for NewPlanDefinition {}

/// A canonical document in the management API's format: the definition and its plans.
#[derive(Debug)]
pub(crate) struct ManagementDocument {
    pub api: Fields,
    pub plans: Vec<Fields>,
}

impl ManagementDocument {
    /// Reads the canonical document of an API.
    pub(crate) fn of(canonical: &[u8]) -> Result<Self, Problem> {
        let canonical: Value =
            serde_json::from_slice(canonical).map_err(|error| internal(&error))?;
        let envelope = export(&canonical, DocumentFormat::Envelope, &ExportInfo::default());
        let mut envelope: Fields =
            serde_json::from_str(&envelope).map_err(|error| internal(&error))?;
        let Some(Value::Object(mut api)) = envelope.remove("api") else {
            return Err(internal(&"an export has no API"));
        };
        api.retain(|name, _| is_user_field(name));
        let plans = match envelope.remove("plans") {
            Some(Value::Array(plans)) => plans,
            _ => Vec::new(),
        };
        let plans = plans.into_iter().filter_map(|plan| match plan {
            Value::Object(fields) => Some(fields),
            _ => None,
        });
        Ok(Self {
            api,
            plans: plans.collect(),
        })
    }
}

/// Returns whether an API field is set by users rather than by Tidegate.
pub(crate) fn is_user_field(name: &str) -> bool {
    !READ_ONLY.contains(&name) && !name.starts_with(INTERNAL_PREFIX)
}

/// Returns a string field, or an empty string if there is none.
pub(crate) fn text<'a>(fields: &'a Fields, name: &str) -> &'a str {
    fields.get(name).and_then(Value::as_str).unwrap_or_default()
}

fn list(items: &Value, description: &str) -> Value {
    json!({"type": "array", "items": items, "description": description})
}

fn string_schema(description: &str) -> Value {
    json!({"type": "string", "description": description})
}

fn string_list_schema(description: &str) -> Value {
    list(&json!({"type": "string"}), description)
}

fn step() -> Value {
    json!({
        "type": "object", "required": ["policy"],
        "properties": {
            "policy": string_schema("Policy ID"),
            "name": {"type": "string"},
            "enabled": {"type": "boolean"},
            "condition": string_schema("Expression on the request"),
            "configuration": {"description": "Policy configuration"},
        },
    })
}

fn flows() -> Value {
    let steps = |phase: &str| list(&step(), phase);
    let flow = json!({
        "type": "object",
        "properties": {
            "name": {"type": "string"},
            "enabled": {"type": "boolean"},
            "selectors": list(
                &json!({
                    "type": "object", "required": ["type"],
                    "properties": {"type": string_schema("HTTP, CHANNEL or CONDITION")},
                }),
                "Requests that the flow applies to",
            ),
            "request": steps("Steps before the endpoint"),
            "response": steps("Steps after the endpoint"),
        },
    });
    list(&flow, "Steps applied to matching requests")
}

fn listeners() -> Value {
    let listener = json!({
        "type": "object", "required": ["type"],
        "properties": {
            "type": {"enum": ["HTTP", "TCP", "KAFKA", "SUBSCRIPTION", "ROUTE"]},
            "paths": list(
                &json!({
                    "type": "object", "required": ["path"],
                    "properties": {"path": {"type": "string"}, "host": {"type": ["string", "null"]}},
                }),
                "Of an HTTP listener",
            ),
            "hosts": string_list_schema("Of a TCP listener"),
            "allow": list(
                &json!({
                    "type": "object", "required": ["cluster", "namespaces"],
                    "properties": {"cluster": string_schema("A sharding tag"), "namespaces": string_list_schema("Names, or *")},
                }),
                "Of a route listener, which needs no entrypoints or endpoint groups",
            ),
            "entrypoints": list(
                &json!({
                    "type": "object", "required": ["type"],
                    "properties": {"type": string_schema("Such as http-proxy")},
                }),
                "Protocols that clients use to call the API",
            ),
        },
    });
    list(&listener, "Where callers reach the API")
}

fn endpoint_groups() -> Value {
    let endpoint = json!({
        "type": "object", "required": ["type"],
        "properties": {
            "name": {"type": "string"},
            "type": string_schema("Such as http-proxy"),
            "weight": {"type": "integer"},
            "inheritConfiguration": {"type": "boolean"},
            "configuration": {"description": "Such as the target"},
        },
    });
    let group = json!({
        "type": "object", "required": ["type"],
        "properties": {
            "name": {"type": "string"},
            "type": string_schema("Such as http-proxy"),
            "loadBalancer": {"type": "object"},
            "sharedConfiguration": {"description": "Configuration inherited by the endpoints"},
            "endpoints": list(&endpoint, "Upstream servers"),
        },
    });
    list(&group, "Where requests go; the first group is the default")
}

/// API fields that are used outside the model. Other fields are passed through.
fn api_properties() -> Value {
    json!({
        "id": {"type": "string", "minLength": 1, "description": "Chosen by the client, or generated"},
        "crossId": string_schema("The same API in other environments"),
        "name": {"type": "string", "minLength": 1, "maxLength": 512},
        "description": {"type": ["string", "null"]},
        "apiVersion": string_schema("Free text"),
        "definitionVersion": {"const": "V4"},
        "type": {"enum": ["PROXY", "MESSAGE", "NATIVE", "LLM_PROXY", "MCP_PROXY"]},
        "tags": string_list_schema("Sharding tags: which edges serve the API"),
        "labels": string_list_schema("Labels for searching"),
        "groups": string_list_schema("User groups"),
        "categories": string_list_schema("Categories of the portal"),
        "visibility": string_schema("PUBLIC or PRIVATE"),
        "listeners": listeners(),
        "endpointGroups": endpoint_groups(),
        "flows": flows(),
        "properties": list(
            &json!({
                "type": "object", "required": ["key"],
                "properties": {
                    "key": {"type": "string"},
                    "value": {"type": "string"},
                    "encryptable": {"type": "boolean", "writeOnly": true, "description": "Encrypts the value"},
                },
            }),
            "Values that expressions read",
        ),
        "resources": list(
            &json!({
                "type": "object", "required": ["name", "type"],
                "properties": {"name": {"type": "string"}, "type": {"type": "string"}},
            }),
            "Resources that policies refer to by name",
        ),
        "responseTemplates": {"type": "object"},
        "services": {"type": "object"},
        "trafficSplit": {"type": ["object", "null"]},
        "deprecation": {"type": ["object", "null"]},
        "failover": {"type": ["object", "null"]},
        "analytics": {"type": ["object", "null"]},
        "flowExecution": {"type": ["object", "null"]},
    })
}

fn plan_properties() -> Value {
    json!({
        "crossId": string_schema("The same plan in other environments"),
        "name": {"type": "string", "minLength": 1, "maxLength": 512},
        "description": {"type": ["string", "null"]},
        "definitionVersion": {"const": "V4"},
        "mode": {"enum": ["STANDARD", "PUSH"]},
        "security": {
            "type": "object",
            "properties": {
                "type": {"enum": ["KEY_LESS", "API_KEY", "JWT", "OAUTH2", "MTLS"]},
                "configuration": {"type": ["object", "null"]},
            },
        },
        "validation": {"enum": ["AUTO", "MANUAL"], "description": "Whether subscriptions need manual approval"},
        "deprecation": {"type": ["object", "null"]},
        "selectionRule": {"type": ["string", "null"], "description": "Expression that chooses the plan"},
        "tags": string_list_schema("Sharding tags: which edges have the plan"),
        "flows": flows(),
    })
}

/// Minimal API definition, used as an example in the OpenAPI document.
pub(crate) fn api_example(name: &str) -> Value {
    let target = json!({"target": format!("https://{name}.example.com")});
    json!({
        "name": name, "apiVersion": "1.0", "definitionVersion": "V4", "type": "PROXY",
        "listeners": [{
            "type": "HTTP", "paths": [{"path": format!("/{name}")}],
            "entrypoints": [{"type": "http-proxy"}],
        }],
        "endpointGroups": [{
            "name": "default", "type": "http-proxy",
            "endpoints": [{"name": "first", "type": "http-proxy", "configuration": target}],
        }],
    })
}

/// Minimal plan definition, used as an example in the OpenAPI document.
pub(crate) fn plan_example() -> Value {
    json!({"name": "Gold", "security": {"type": "API_KEY"}, "validation": "AUTO"})
}

fn object(properties: &Value, required: &[&str]) -> Schema {
    json_schema!({"type": "object", "properties": properties, "required": required})
}

impl JsonSchema for ApiDefinition {
    fn schema_name() -> Cow<'static, str> {
        "ApiDefinition".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let mut properties = api_properties();
        // Without types: where they do not apply, an imported document's values are returned.
        properties["primaryOwner"] =
            json!({"description": "The owning user or group: id, displayName and type"});
        properties["workflowState"] = json!({
            "description": "State of the review: DRAFT, IN_REVIEW, REVIEW_OK or REQUEST_FOR_CHANGES",
        });
        object(&properties, &["name", "definitionVersion"])
    }
}

impl JsonSchema for NewApiDefinition {
    fn schema_name() -> Cow<'static, str> {
        "NewApiDefinition".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let required = ["name", "apiVersion", "type", "listeners"];
        let mut schema = object(&api_properties(), &required);
        schema.insert("examples".to_owned(), json!([api_example("shop")]));
        schema
    }
}

impl JsonSchema for PlanDefinition {
    fn schema_name() -> Cow<'static, str> {
        "PlanDefinition".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        object(&plan_properties(), &["name"])
    }
}

impl JsonSchema for NewPlanDefinition {
    fn schema_name() -> Cow<'static, str> {
        "NewPlanDefinition".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let mut schema = object(&plan_properties(), &["name"]);
        schema.insert("examples".to_owned(), json!([plan_example()]));
        schema
    }
}
