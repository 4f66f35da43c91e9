//! Configuration of `kafka-acl`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Allows clients only what is listed.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct KafkaAclConfig {
    /// What clients may do. Everything else is denied.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<AuthorizationConfig>>")]
    pub authorizations: Vec<AuthorizationConfig>,
}

/// Permissions of the clients that match a condition.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct AuthorizationConfig {
    /// Expression on the connection that selects the clients. If empty, it applies to all.
    pub condition: Option<String>,
    /// Whether this allows or denies. A denial overrides any allow.
    #[schemars(extend("default" = "ALLOW"))]
    pub permission: Option<Permission>,
    /// The resources that this applies to.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<ResourceConfig>>")]
    pub resources: Vec<ResourceConfig>,
}

/// Whether operations are allowed or denied.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Permission {
    /// Allows the operations.
    #[default]
    Allow,
    /// Denies the operations.
    Deny,
}

/// Resources of one type, and the operations on them.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ResourceConfig {
    /// The kind of resource.
    #[serde(rename = "type")]
    // A derived schema would reject the alias.
    #[schemars(with = "String", extend("enum" = [
        "TOPIC", "CLUSTER", "GROUP", "TRANSACTIONAL_ID", "TOKEN", "DELEGATION_TOKEN"
    ]))]
    pub kind: ResourceKind,
    /// How `resourcePattern` matches names. Defaults to `LITERAL`.
    #[serde(default)]
    #[schemars(extend("default" = "LITERAL"))]
    pub resource_pattern_type: Option<PatternKind>,
    /// The name, prefix or pattern; may contain expressions on the connection.
    #[serde(default)]
    pub resource_pattern: Option<String>,
    /// The operations, such as `TOPIC_READ`, or `READ` for short; `ALL` for everything.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Vec<String>")]
    pub operations: Vec<String>,
}

/// Kinds of resources.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ResourceKind {
    /// Topics.
    Topic,
    /// The cluster as a whole.
    Cluster,
    /// Groups of consumers.
    Group,
    /// Transactional IDs.
    TransactionalId,
    /// Delegation tokens.
    #[serde(alias = "DELEGATION_TOKEN")]
    Token,
}

/// How a pattern matches names.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum PatternKind {
    /// All names; there is no pattern.
    Any,
    /// Names with the pattern as a prefix, or that match its wildcards if it has any.
    Match,
    /// The name itself; a lone `*` is all names.
    #[default]
    Literal,
    /// Names that begin with the pattern.
    Prefixed,
    /// Names in which `*` stands for any characters and `?` for one.
    Expression,
}
