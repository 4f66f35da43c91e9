//! Configuration of `policy-data-logging-masking`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Hides parts of logged headers and bodies.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct DataLoggingMaskingConfig {
    /// Headers whose values are hidden.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<HeaderRuleConfig>>")]
    pub header_rules: Vec<HeaderRuleConfig>,
    /// Parts of bodies that are hidden, in order.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<BodyRuleConfig>>")]
    pub body_rules: Vec<BodyRuleConfig>,
}

/// A header whose values are hidden.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HeaderRuleConfig {
    /// Name of the header; case does not matter.
    pub path: String,
    /// Replacement for each character. Default `*`.
    #[serde(default)]
    #[schemars(extend("default" = "*"))]
    pub replacer: Option<String>,
}

/// A part of a body that is hidden.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BodyRuleConfig {
    /// Where the rule applies in a JSON body, such as `$.customer.email` or `$.cards[*].number`. By
    /// default, the whole body, of any type.
    #[serde(default)]
    pub path: Option<String>,
    /// What is hidden.
    #[serde(rename = "type", default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<MaskedKind>")]
    #[schemars(extend("default" = "CUSTOM"))]
    pub kind: MaskedKind,
    /// Regular expression to mask, for `CUSTOM`. By default, everything at `path`.
    #[serde(default)]
    #[schemars(extend("x-applies" = {"unless": "type", "values": ["CREDIT_CARD", "EMAIL", "IP", "URI"]}))]
    pub regex: Option<String>,
    /// Replacement for each character. Default `*`.
    #[serde(default)]
    #[schemars(extend("default" = "*"))]
    pub replacer: Option<String>,
}

/// What a rule finds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum MaskedKind {
    /// What `regex` matches.
    #[default]
    Custom,
    /// Numbers of payment cards.
    CreditCard,
    /// Email addresses.
    Email,
    /// IP addresses.
    Ip,
    /// URLs.
    Uri,
}
