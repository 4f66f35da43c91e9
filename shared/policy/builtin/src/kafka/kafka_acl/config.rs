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

/// Rights of the clients for which a condition holds.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct AuthorizationConfig {
    /// For which clients this is, as an expression about the connection. For all if it is empty.
    pub condition: Option<String>,
    /// Whether this allows or denies. What is denied stays so, whatever else allows it.
    #[schemars(extend("default" = "ALLOW"))]
    pub permission: Option<Permission>,
    /// What the rights are about.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<ResourceConfig>>")]
    pub resources: Vec<ResourceConfig>,
}

/// Whether something may be done.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Permission {
    /// It may.
    #[default]
    Allow,
    /// It may not.
    Deny,
}

/// Resources of one kind, and what may be done to them.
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
    /// How `resourcePattern` stands for names. `LITERAL` if nothing is said.
    #[serde(default)]
    #[schemars(extend("default" = "LITERAL"))]
    pub resource_pattern_type: Option<PatternKind>,
    /// The name, its beginning or a pattern, with expressions about the connection.
    #[serde(default)]
    pub resource_pattern: Option<String>,
    /// What may be done, such as `TOPIC_READ`, or `READ` for short; `ALL` for everything.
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
    /// Transactional ids.
    TransactionalId,
    /// Delegation tokens.
    #[serde(alias = "DELEGATION_TOKEN")]
    Token,
}

/// How a pattern stands for names.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum PatternKind {
    /// All names; there is no pattern.
    Any,
    /// Names that begin with the pattern, or that its wildcards stand for if it has any.
    Match,
    /// The name itself; a lone `*` is all names.
    #[default]
    Literal,
    /// Names that begin with the pattern.
    Prefixed,
    /// Names in which `*` stands for any characters and `?` for one.
    Expression,
}
