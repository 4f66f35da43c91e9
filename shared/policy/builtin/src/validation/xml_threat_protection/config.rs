//! Configuration of `xml-threat-protection`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Bounds the structure of XML bodies.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct XmlThreatProtectionConfig {
    /// Maximum number of elements of the document; -1 for no limit, as for all limits.
    pub max_elements: Option<i64>,
    /// Maximum nesting depth of elements.
    pub max_depth: Option<i64>,
    /// Maximum length of the document in characters.
    pub max_length: Option<i64>,
    /// Maximum number of attributes of one element.
    pub max_attributes_per_element: Option<i64>,
    /// Maximum length of an attribute value in characters.
    pub max_attribute_value_length: Option<i64>,
    /// Maximum number of child elements per element.
    pub max_children_per_element: Option<i64>,
    /// Maximum length of a text node in characters.
    pub max_text_value_length: Option<i64>,
    /// Maximum number of entity expansions, including nested ones.
    pub max_entities: Option<i64>,
    /// Maximum nesting depth of entities in entities.
    pub max_entity_depth: Option<i64>,
    /// Whether a document may reference external entities or an external DTD. Default false.
    pub allow_external_entities: Option<bool>,
    /// Whether a request body whose `Content-Type` is not JSON or XML is rejected. Otherwise it passes unchecked.
    #[schemars(extend("default" = false, "x-safe-default" = true, "x-since" = 9))]
    pub reject_other_types: Option<bool>,
}

impl Default for XmlThreatProtectionConfig {
    fn default() -> Self {
        Self {
            max_elements: Some(1000),
            max_depth: Some(100),
            max_length: Some(1000),
            max_attributes_per_element: Some(100),
            max_attribute_value_length: Some(100),
            max_children_per_element: Some(100),
            max_text_value_length: Some(100),
            max_entities: Some(100),
            max_entity_depth: Some(100),
            allow_external_entities: Some(false),
            reject_other_types: None,
        }
    }
}
