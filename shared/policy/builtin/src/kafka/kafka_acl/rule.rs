//! Single rights: which names, which operations, allowed or denied.

use std::sync::Arc;

use regex::Regex;
use tidegate_expression::Piece;
use tidegate_policy::{ConfigError, KafkaConnection, KafkaOperation, KafkaResource, Unbound};

use super::config::{PatternKind, Permission, ResourceConfig, ResourceKind};
use super::operations::Operations;
use crate::kafka::support::ConnectionText;
use crate::support::pattern::compile_wildcards;

/// Names that a right is about.
#[derive(Debug)]
enum Names {
    All,
    One(Box<str>),
    Beginning(Box<str>),
    Like(Regex),
}

/// A right, ready to be asked.
#[derive(Debug)]
pub(super) struct Rule {
    pub(super) permission: Permission,
    resource: KafkaResource,
    operations: Operations,
    names: Names,
}

impl Rule {
    pub(super) fn concerns(&self, resource: KafkaResource, operation: KafkaOperation) -> bool {
        self.resource == resource && self.operations.has(operation)
    }

    pub(super) fn covers(&self, name: &str) -> bool {
        match &self.names {
            Names::All => true,
            Names::One(only) => **only == *name,
            Names::Beginning(beginning) => name.starts_with(&**beginning),
            Names::Like(pattern) => pattern.is_match(name),
        }
    }

    /// Whether this covers all names that `other` does, as far as that is certain.
    pub(super) fn covers_all_of(&self, other: &Self) -> bool {
        match (&self.names, &other.names) {
            (Names::All, _) => true,
            (_, Names::One(name)) => self.covers(name),
            (Names::Beginning(beginning), Names::Beginning(longer)) => {
                longer.starts_with(&**beginning)
            }
            _ => false,
        }
    }
}

/// A right as configured: the same for all connections, or made for each.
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
        // The cluster has no name, and what tokens are called says nothing.
        let has_names = !matches!(config.kind, ResourceKind::Cluster | ResourceKind::Token);
        let source = config
            .resource_pattern
            .as_deref()
            .unwrap_or_default()
            .trim();
        let member = format!("{path}.resourcePattern");
        let kind = match config.resource_pattern_type.unwrap_or_default() {
            PatternKind::Match if !source.contains(['*', '?']) => PatternKind::Prefixed,
            PatternKind::Match => PatternKind::Expression,
            kind => kind,
        };
        if !has_names || kind == PatternKind::Any || kind == PatternKind::Literal && source == "*" {
            return Ok(constant(Names::All));
        }
        if source.is_empty() {
            let expected = "a name or pattern (or the pattern type ANY)";
            return Err(ConfigError::new(member, "nothing", expected));
        }
        let pattern = ConnectionText::compile(member.as_str(), source)?;
        let Some(text) = pattern.as_constant() else {
            return Ok(Self::Computed {
                permission,
                resource,
                operations,
                kind,
                pattern,
            });
        };
        let names = names(kind, &[Piece::Written(text)])
            .map_err(|reason| ConfigError::new(member, text, reason))?;
        Ok(constant(names))
    }

    /// The right on a connection.
    pub(super) fn bind(&self, connection: &KafkaConnection) -> Result<Arc<Rule>, Unbound> {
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

/// The names that a pattern stands for. Wildcards are wildcards only where they were written: a client whose team is called
/// `*` is no member of all teams.
fn names(kind: PatternKind, pieces: &[Piece<'_>]) -> Result<Names, String> {
    let text = |piece: &Piece<'_>| match piece {
        Piece::Written(text) => (*text).to_owned(),
        Piece::Computed(text) => text.as_deref().unwrap_or_default().to_owned(),
    };
    Ok(match kind {
        PatternKind::Any => Names::All,
        PatternKind::Literal => Names::One(pieces.iter().map(text).collect()),
        PatternKind::Prefixed => Names::Beginning(pieces.iter().map(text).collect()),
        PatternKind::Match | PatternKind::Expression => {
            let source: String = pieces
                .iter()
                .map(|piece| {
                    let escaped = regex::escape(&text(piece));
                    match piece {
                        Piece::Written(_) => escaped.replace(r"\*", ".*").replace(r"\?", "."),
                        Piece::Computed(_) => escaped,
                    }
                })
                .collect();
            Names::Like(compile_wildcards(&format!("(?s){source}"))?)
        }
    })
}
