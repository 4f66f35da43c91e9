//! The requests or messages that a flow selects.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_model::ShardingTags;
use tidegate_model::api::{
    ApiKind, ConditionMode, Flow, OnExpressionError, PathOperator, Selector,
};

use crate::{change::Running, settings::text_hash};

/// Stands for a path parameter of any name.
const PARAMETER: &str = ":";

/// A flow's selectors. An empty part accepts everything.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Scope {
    segments: Vec<String>,
    is_exact: bool,
    /// Whether the last segment also matches longer ones.
    is_prefix: bool,
    /// HTTP methods, or the operations of a channel.
    methods: BTreeSet<String>,
    mcp_methods: BTreeSet<String>,
    entrypoints: BTreeSet<String>,
    pub(super) conditions: Conditions,
    /// Sharding tags, which only the organisation's flows obey.
    pub(super) tags: ShardingTags,
}

/// The hashes of expressions that must all hold, each with whether an error in it fails the request.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Conditions(BTreeMap<u64, bool>);

impl Conditions {
    pub(super) fn add(
        &mut self,
        running: Running<'_>,
        condition: &str,
        on_error: OnExpressionError,
        mode: ConditionMode,
    ) {
        if !condition.trim().is_empty() {
            let fails = on_error.fails() || mode == ConditionMode::Safe;
            self.0.insert(text_hash(running, condition.trim()), fails);
        }
    }

    /// Returns whether they let no request skip a step that `other` would not.
    pub(super) fn covers(&self, other: &Self) -> bool {
        self.0.iter().all(|(text, fails)| {
            other
                .0
                .get(text)
                .is_some_and(|other_fails| *fails || !*other_fails)
        })
    }

    /// Returns whether they certainly hold when `other` do.
    pub(super) fn follow_from(&self, other: &Self) -> bool {
        self.0.keys().all(|text| other.0.contains_key(text))
    }
}

impl Scope {
    /// Returns `None` for a flow that never runs.
    pub(super) fn of(running: Running<'_>, flow: &Flow) -> Option<Self> {
        let mut scope = Self::default();
        // Kafka flows ignore their selectors.
        for selector in flow
            .selectors
            .iter()
            .filter(|_| running.api.kind != ApiKind::Native)
        {
            match selector {
                Selector::Http {
                    path,
                    path_operator,
                    methods,
                    headers,
                } => {
                    scope.set_path(path, *path_operator, methods);
                    for header in headers {
                        let condition = format!("{header:?}");
                        scope.conditions.add(
                            running,
                            &condition,
                            OnExpressionError::Fail,
                            ConditionMode::Safe,
                        );
                    }
                }
                Selector::Channel {
                    channel,
                    channel_operator,
                    operations,
                    entrypoints,
                } => {
                    scope.set_path(channel, *channel_operator, operations);
                    scope.entrypoints.extend(entrypoints.iter().cloned());
                }
                Selector::Condition {
                    condition,
                    on_expression_error,
                    mode,
                } => scope
                    .conditions
                    .add(running, condition, *on_expression_error, *mode),
                Selector::Mcp { methods } => scope.mcp_methods.extend(methods.iter().cloned()),
                Selector::Other(_) => return None,
            }
        }
        flow.enabled.then_some(scope)
    }

    fn set_path(&mut self, path: &str, operator: PathOperator, methods: &[String]) {
        let segments = path.split('/').filter(|segment| !segment.is_empty());
        let segments = segments.map(|segment| {
            if segment.starts_with(PARAMETER) {
                PARAMETER
            } else {
                segment
            }
        });
        self.segments.extend(segments.map(str::to_owned));
        self.is_exact |= operator == PathOperator::Equals;
        let ends_in_text = self.segments.last().is_some_and(|last| last != PARAMETER);
        self.is_prefix |= ends_in_text && operator == PathOperator::StartsWith;
        self.methods.extend(methods.iter().cloned());
    }

    /// Returns whether it certainly selects all that `other` does, conditions aside.
    pub(super) fn covers(&self, other: &Self) -> bool {
        let has_path = if self.is_exact {
            other.is_exact && self.segments == other.segments
        } else {
            other.segments.starts_with(&self.segments)
                && (self.is_prefix || !other.is_prefix || self.segments != other.segments)
        };
        has_path
            && (self.tags.is_empty() || self.tags == other.tags)
            && self
                .lists()
                .into_iter()
                .zip(other.lists())
                .all(|(own, other)| own.is_empty() || (!other.is_empty() && own.is_superset(other)))
    }

    /// Returns a scope for each method that it lists.
    pub(super) fn per_method(&self) -> Vec<Self> {
        let only = |method: &String| BTreeSet::from([method.clone()]);
        if self.methods.is_empty() {
            self.mcp_methods
                .iter()
                .map(|method| Self {
                    mcp_methods: only(method),
                    ..self.clone()
                })
                .collect::<Vec<_>>()
        } else {
            self.methods
                .iter()
                .map(|method| Self {
                    methods: only(method),
                    ..self.clone()
                })
                .collect::<Vec<_>>()
        }
    }

    /// Returns whether one request may match both.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        let is_literal = |segment: &str| {
            segment
                .chars()
                .all(|c| c.is_alphanumeric() || "-_~".contains(c))
        };
        let ends_before =
            |one: &Self, other: &Self| one.is_exact && one.segments.len() < other.segments.len();
        !ends_before(self, other)
            && !ends_before(other, self)
            && self
                .segments
                .iter()
                .zip(&other.segments)
                .all(|(own, other)| own == other || !is_literal(own) || !is_literal(other))
            && self
                .lists()
                .into_iter()
                .zip(other.lists())
                .all(|(own, other)| own.is_empty() || other.is_empty() || !own.is_disjoint(other))
    }

    /// Returns a sequence that is greater for the path that fits a request better.
    pub(super) fn score(&self) -> impl Iterator<Item = bool> {
        self.segments.iter().map(|segment| segment != PARAMETER)
    }

    fn lists(&self) -> [&BTreeSet<String>; 3] {
        [&self.methods, &self.mcp_methods, &self.entrypoints]
    }
}

/// Describes what a flow selects, such as `GET /orders`; `None` for every path and method.
pub(super) fn describe(flow: &Flow) -> Option<String> {
    flow.selectors
        .iter()
        .filter(|one| !one.takes_all_requests())
        .find_map(|selector| match selector {
            Selector::Http { path, methods, .. }
            | Selector::Channel {
                channel: path,
                operations: methods,
                ..
            } => Some(format!("{} {path}", methods.join(", ")).trim().to_owned()),
            _ => None,
        })
}
