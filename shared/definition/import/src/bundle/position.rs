//! What kind of value stands at a place of an OpenAPI or AsyncAPI document.

/// Fields whose keys are names that the author chose, and may be those of other fields.
const NAME_MAPS: [&str; 18] = [
    "callbacks",
    "channels",
    "content",
    "encoding",
    "examples",
    "headers",
    "links",
    "messages",
    "operations",
    "parameters",
    "pathItems",
    "paths",
    "requestBodies",
    "responses",
    "securitySchemes",
    "servers",
    "variables",
    "webhooks",
];
const SCHEMA_MAPS: [&str; 5] = [
    "$defs",
    "definitions",
    "dependentSchemas",
    "patternProperties",
    "properties",
];
/// The keywords of JSON Schema that hold a schema, or a list of them.
const SUBSCHEMAS: [&str; 16] = [
    "additionalItems",
    "additionalProperties",
    "allOf",
    "anyOf",
    "contains",
    "else",
    "if",
    "items",
    "not",
    "oneOf",
    "prefixItems",
    "propertyNames",
    "schema",
    "then",
    "unevaluatedItems",
    "unevaluatedProperties",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Position {
    /// An object of the specification, such as an operation.
    Object,
    /// Such objects by name.
    Objects,
    Schema,
    /// Schemas by name.
    Schemas,
    /// An example or an extension, in which `$ref` may be a key like any other.
    Data,
}

impl Position {
    pub(super) fn of_member(self, key: &str) -> Self {
        match (self, key) {
            (Self::Objects, _) => Self::Object,
            (Self::Schemas, _) | (Self::Object, "schema" | "payload") => Self::Schema,
            (Self::Data, _)
            | (Self::Object, "example" | "value")
            | (Self::Schema, "const" | "default" | "enum" | "example" | "examples") => Self::Data,
            _ if key.starts_with("x-") => Self::Data,
            (Self::Object, "schemas" | "definitions") => Self::Schemas,
            (Self::Object, _) if NAME_MAPS.contains(&key) => Self::Objects,
            (Self::Schema, _) if SCHEMA_MAPS.contains(&key) => Self::Schemas,
            (Self::Schema, _) if SUBSCHEMAS.contains(&key) => Self::Schema,
            _ => Self::Object,
        }
    }

    pub(super) fn of_item(self) -> Self {
        match self {
            Self::Objects => Self::Object,
            Self::Schemas => Self::Schema,
            same => same,
        }
    }
}
