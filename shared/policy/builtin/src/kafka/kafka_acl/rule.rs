//! A single ACL rule: names, operations, and allow or deny.

use std::sync::Arc;

use regex::Regex;
use tidegate_expression::Piece;
use tidegate_policy::{BindError, ConfigError, KafkaConnection, KafkaOperation, KafkaResource};

use super::config::{PatternKind, Permission, ResourceConfig, ResourceKind};
use super::operations::Operations;
use crate::kafka::support::ConnectionText;
use crate::support::pattern::compile_wildcards;

/// The names that a rule matches.
#[derive(Debug)]
enum NameMatcher {
    All,
    Exact(Box<str>),
    Prefix(Box<str>),
    Wildcard(Regex),
}

/// A compiled rule.
#[derive(Debug)]
pub(super) struct Rule {
    pub(super) permission: Permission,
    resource: KafkaResource,
    operations: Operations,
    names: NameMatcher,
}

impl Rule {
    pub(super) fn applies_to(&self, resource: KafkaResource, operation: KafkaOperation) -> bool {
        self.resource == resource && self.operations.has(operation)
    }

    pub(super) fn covers(&self, name: &str) -> bool {
        match &self.names {
            NameMatcher::All => true,
            NameMatcher::Exact(only) => **only == *name,
            NameMatcher::Prefix(prefix) => name.starts_with(&**prefix),
            NameMatcher::Wildcard(pattern) => pattern.is_match(name),
        }
    }

    /// Whether this covers all names that `other` does, as far as that is certain.
    pub(super) fn covers_all_of(&self, other: &Self) -> bool {
        match (&self.names, &other.names) {
            (NameMatcher::All, _) => true,
            (_, NameMatcher::Exact(name)) => self.covers(name),
            (NameMatcher::Prefix(prefix), NameMatcher::Prefix(longer)) => {
                longer.starts_with(&**prefix)
            }
            _ => false,
        }
    }
}

/// A configured rule: constant, or evaluated for each connection.
#[derive(Debug)]
pub(super) enum RuleSource {
    Constant(Arc<Rule>),
    Computed {
        permission: Permission,
        resource: KafkaResource,
        operations: Operations,
        kind: PatternKind,
        pattern: ConnectionText,
    },
}

impl RuleSource {
    pub(super) fn compile(
        config: &ResourceConfig,
        permission: Permission,
        path: &str,
    ) -> Result<Self, ConfigError> {
        let resource = resource_of(config.kind);
        let operations = operations(config, resource, path)?;
        let operations = match permission {
            Permission::Allow => operations.with_implied(),
            Permission::Deny => operations,
        };
        let constant = |names| {
            Self::Constant(Arc::new(Rule {
                permission,
                resource,
                operations,
                names,
            }))
        };
        // The cluster has no name, and token names are meaningless.
        let has_names = !matches!(config.kind, ResourceKind::Cluster | ResourceKind::Token);
        let source = config
            .resource_pattern
            .as_deref()
            .unwrap_or_default()
            .trim();
        let field = format!("{path}.resourcePattern");
        let kind = match config.resource_pattern_type.unwrap_or_default() {
            PatternKind::Match if !source.contains(['*', '?']) => PatternKind::Prefixed,
            PatternKind::Match => PatternKind::Expression,
            kind => kind,
        };
        if !has_names || kind == PatternKind::Any || kind == PatternKind::Literal && source == "*" {
            return Ok(constant(NameMatcher::All));
        }
        if source.is_empty() {
            let expected = "a name or pattern (or the pattern type ANY)";
            return Err(ConfigError::new(field, "nothing", expected));
        }
        let pattern = ConnectionText::compile(field.as_str(), source)?;
        let Some(text) = pattern.as_constant() else {
            return Ok(Self::Computed {
                permission,
                resource,
                operations,
                kind,
                pattern,
            });
        };
        let names = names(kind, &[Piece::Literal(text)])
            .map_err(|reason| ConfigError::new(field, text, reason))?;
        Ok(constant(names))
    }

    /// Evaluates the rule for a connection.
    pub(super) fn bind(&self, connection: &KafkaConnection) -> Result<Arc<Rule>, BindError> {
        match self {
            Self::Constant(rule) => Ok(Arc::clone(rule)),
            Self::Computed {
                permission,
                resource,
                operations,
                kind,
                pattern,
            } => {
                let pieces = pattern.pieces(connection)?;
                let names = names(*kind, &pieces)
                    .map_err(|reason| pattern.unusable(format!("{pieces:?}"), &reason))?;
                Ok(Arc::new(Rule {
                    permission: *permission,
                    resource: *resource,
                    operations: *operations,
                    names,
                }))
            }
        }
    }
}

fn operations(
    config: &ResourceConfig,
    resource: KafkaResource,
    path: &str,
) -> Result<Operations, ConfigError> {
    let path = format!("{path}.operations");
    if config.operations.is_empty() {
        return Err(ConfigError::new(
            path,
            "nothing",
            "operations, such as READ",
        ));
    }
    let mut operations = Operations::default();
    for (index, text) in config.operations.iter().enumerate() {
        let Some(operation) = Operations::parse(text, resource) else {
            let expected = "an operation on such a resource: READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, \
                            CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE or ALL";
            return Err(ConfigError::new(format!("{path}[{index}]"), text, expected));
        };
        operations = operations.with(operation);
    }
    Ok(operations)
}

const fn resource_of(kind: ResourceKind) -> KafkaResource {
    match kind {
        ResourceKind::Topic => KafkaResource::Topic,
        ResourceKind::Cluster => KafkaResource::Cluster,
        ResourceKind::Group => KafkaResource::Group,
        ResourceKind::TransactionalId => KafkaResource::TransactionalId,
        ResourceKind::Token => KafkaResource::DelegationToken,
    }
}

/// Builds the matcher of a pattern. Wildcards count only in its literal parts: a client whose team
/// is called `*` does not match all teams.
fn names(kind: PatternKind, pieces: &[Piece<'_>]) -> Result<NameMatcher, String> {
    let text = |piece: &Piece<'_>| match piece {
        Piece::Literal(text) => (*text).to_owned(),
        Piece::Computed(text) => text.as_deref().unwrap_or_default().to_owned(),
    };
    Ok(match kind {
        PatternKind::Any => NameMatcher::All,
        PatternKind::Literal => NameMatcher::Exact(pieces.iter().map(text).collect()),
        PatternKind::Prefixed => NameMatcher::Prefix(pieces.iter().map(text).collect()),
        PatternKind::Match | PatternKind::Expression => {
            let source: String = pieces
                .iter()
                .map(|piece| {
                    let escaped = regex::escape(&text(piece));
                    match piece {
                        Piece::Literal(_) => escaped.replace(r"\*", ".*").replace(r"\?", "."),
                        Piece::Computed(_) => escaped,
                    }
                })
                .collect();
            NameMatcher::Wildcard(compile_wildcards(&format!("(?s){source}"))?)
        }
    })
}
