//! Configuration of `policy-request-validation`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
use crate::support::status::Status;

/// Rejects requests whose values break rules.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct RequestValidationConfig {
    /// When the rules are checked. Default `REQUEST`.
    #[schemars(extend("default" = "REQUEST"))]
    pub scope: Option<RequestValidationScope>,
    /// Status of the rejection. Default 400.
    #[schemars(extend("default" = 400))]
    #[schemars(extend("x-access-neutral" = true))]
    pub status: Option<Status>,
    /// The rules; all are checked.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<ValidationRuleConfig>>")]
    pub rules: Vec<ValidationRuleConfig>,
    /// Whether a body that an input reads as JSON or XML is rejected if its `Content-Type` is another.
    #[schemars(extend("default" = false, "x-safe-default" = true, "x-since" = 9))]
    pub reject_other_types: Option<bool>,
}

/// When the rules are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum RequestValidationScope {
    /// Before the request's body is read.
    Request,
    /// After the request's body was read.
    RequestContent,
    /// Never: this policy has nothing to do with responses.
    Response,
    /// Never: this policy has nothing to do with responses.
    ResponseContent,
}

/// A rule.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ValidationRuleConfig {
    /// The value that is checked, with expressions.
    pub input: String,
    /// Whether a value that is missing or empty is checked too. Default true.
    #[serde(default)]
    #[schemars(extend("default" = true))]
    pub is_required: Option<bool>,
    /// What the value must be.
    pub constraint: ConstraintConfig,
}

/// What a value must be.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConstraintConfig {
    /// Kind of the constraint.
    #[serde(rename = "type")]
    pub kind: ConstraintKind,
    /// Its parameters, with expressions: a number for `MIN` and `MAX`, a Java date pattern for
    /// `DATE`, a regular expression for `PATTERN`, minimum and maximum length for `SIZE`, the
    /// values for `ENUM`.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    #[schemars(extend("x-ordered" = true))]
    pub parameters: Vec<String>,
    /// Whether the regular expression must match the whole value; otherwise a part is enough.
    #[serde(default)]
    #[schemars(extend("x-v2-default" = true, "x-since" = 9))]
    #[schemars(extend("x-applies" = {"with": "type", "values": ["PATTERN"]}))]
    pub full_matching: Option<bool>,
    /// Message for the client. The first `%s` is the value, and the following ones are the
    /// parameters.
    #[serde(default)]
    #[schemars(extend("x-access-neutral" = true))]
    pub message: Option<String>,
}

/// Kind of a constraint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ConstraintKind {
    /// There is a value, and it is not blank.
    NotNull,
    /// A number that is at least the parameter.
    Min,
    /// A number that is at most the parameter.
    Max,
    /// An e-mail address.
    Mail,
    /// A date in the given format.
    Date,
    /// Text that matches the regular expression.
    Pattern,
    /// Text whose length is within the given range.
    Size,
    /// One of the given values.
    Enum,
}
