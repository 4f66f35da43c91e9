//! Plans: the access and security rules under which applications use an API.

use serde_json::Value;

use super::deprecation::Deprecation;
use super::fields::{plan, plan_security};
use super::flow::Flow;
use super::plan_paths::PlanPaths;
use super::selector::{ConditionMode, OnExpressionError};
use crate::{
    PlanId, limits,
    read::{JsonCursor, Label, is_same_label},
    tags::{ShardingTags, TagMatch},
};

/// A plan of an API.
#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    /// Unique in the environment; `unassigned-<index>` while the document has none.
    pub id: PlanId,
    /// Its ID across environments.
    pub cross_id: Option<String>,
    /// Its name.
    pub name: String,
    /// Standard or push.
    pub mode: PlanMode,
    /// Client authentication; `None` for push plans.
    pub security: Option<PlanSecurity>,
    /// Lifecycle status.
    pub status: PlanStatus,
    /// What responses announce about its retirement.
    pub deprecation: Option<Deprecation>,
    /// Whether a subscription waits for approval. Only a draft states this; it is false in a deployment.
    pub needs_approval: bool,
    /// The paths to which it applies, if they are written.
    pub paths: Option<PlanPaths>,
    /// The paths to which it does not apply.
    pub except_paths: Option<PlanPaths>,
    /// An expression: the plan is chosen only if it holds.
    pub selection_rule: Option<String>,
    /// What happens if that rule fails to evaluate.
    pub on_expression_error: OnExpressionError,
    /// The rules by which that rule is evaluated.
    pub condition_mode: ConditionMode,
    /// Sharding tags.
    pub tags: ShardingTags,
    /// Flows of its clients, before those of the API.
    pub flows: Vec<Flow>,
}

/// How clients of a plan authenticate.
#[derive(Clone, Debug, PartialEq)]
pub struct PlanSecurity {
    /// The method.
    pub kind: SecurityKind,
    /// The method's configuration.
    pub configuration: Value,
}

/// Whether clients call the gateway or the gateway pushes to them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PlanMode {
    /// Clients call.
    #[default]
    Standard,
    /// The gateway calls the consumer.
    Push,
}

impl Label for PlanMode {
    const LABELS: &'static [(&'static str, Self)] =
        &[("standard", Self::Standard), ("push", Self::Push)];
}

/// The client authentication method.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SecurityKind {
    /// No authentication.
    KeyLess,
    /// By an API key.
    ApiKey,
    /// By a JSON web token.
    Jwt,
    /// By an access token, checked at its issuer.
    OAuth2,
    /// By a client certificate.
    Mtls,
}

impl Label for SecurityKind {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("key-less", Self::KeyLess),
        ("api-key", Self::ApiKey),
        ("jwt", Self::Jwt),
        ("oauth2", Self::OAuth2),
        ("mtls", Self::Mtls),
    ];
}

impl SecurityKind {
    /// Returns when an edge tries plans of this kind: lower first, with ties in definition order.
    #[must_use]
    pub fn order(self) -> u8 {
        match self {
            Self::Mtls => 0,
            Self::Jwt => 1,
            Self::OAuth2 => 2,
            Self::ApiKey => 3,
            Self::KeyLess => 4,
        }
    }

    /// The canonical name, which is also the ID of the security policy.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.label()
    }
}

/// Lifecycle status of a plan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PlanStatus {
    /// Not visible yet.
    #[default]
    Staging,
    /// Open for subscriptions.
    Published,
    /// Still served, closed for new subscriptions.
    Deprecated,
    /// No longer served.
    Closed,
}

impl Label for PlanStatus {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("staging", Self::Staging),
        ("published", Self::Published),
        ("deprecated", Self::Deprecated),
        ("closed", Self::Closed),
    ];
}

impl PlanStatus {
    /// The canonical name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.label()
    }

    /// Whether edges serve such a plan.
    #[must_use]
    pub fn is_served(self) -> bool {
        matches!(self, Self::Published | Self::Deprecated)
    }
}

impl Plan {
    /// Returns its paths, unless it applies to all.
    #[must_use]
    pub fn restricted_paths(&self) -> Option<&PlanPaths> {
        self.paths.as_ref().filter(|paths| !paths.is_all())
    }

    /// Returns whether neither `paths` nor `exceptPaths` restricts it.
    #[must_use]
    pub fn has_all_paths(&self) -> bool {
        self.restricted_paths().is_none() && self.except_paths.is_none()
    }

    /// Returns whether it applies to a path below the API's, as far as `paths` and `exceptPaths` decide.
    #[must_use]
    pub fn has_path(&self, path: &str) -> bool {
        self.paths.iter().all(|paths| paths.contains(path))
            && !self
                .except_paths
                .iter()
                .any(|paths| paths.may_contain(path))
    }

    /// Returns whether its clients authenticate in this way.
    #[must_use]
    pub fn has_security(&self, kind: SecurityKind) -> bool {
        self.security.as_ref().is_some_and(|own| own.kind == kind)
    }

    pub(crate) fn read(at: &JsonCursor<'_>, index: usize) -> Option<Self> {
        at.fields()?;
        Some(Self {
            id: read_id(at, index)?,
            cross_id: at.text(&plan::crossId, limits::NAME),
            name: at.required_text(&plan::name, limits::NAME),
            mode: at.label(&plan::mode, PlanMode::default()),
            security: at
                .field(&plan::security)
                .and_then(|security| PlanSecurity::read(&security)),
            status: at.label(&plan::status, PlanStatus::default()),
            deprecation: Deprecation::read(at, &plan::deprecation),
            needs_approval: at
                .field(&plan::validation)
                .and_then(|field| field.value().as_str())
                .is_none_or(|label| !is_same_label(label, "auto")),
            paths: at.field(&plan::paths).map(|paths| PlanPaths::read(&paths)),
            except_paths: at
                .field(&plan::exceptPaths)
                .map(|paths| PlanPaths::read(&paths)),
            condition_mode: at.label(&plan::conditionMode, ConditionMode::Gravitee),
            on_expression_error: at.label(&plan::onExpressionError, OnExpressionError::Default),
            selection_rule: at
                .text(&plan::selectionRule, limits::LONG_TEXT)
                .filter(|rule| !rule.trim().is_empty()),
            tags: ShardingTags::matching(
                at.texts(&plan::tags, limits::TAGS, limits::NAME),
                at.label(&plan::tagMatch, TagMatch::Any),
            ),
            flows: at
                .list(&plan::flows, limits::FLOWS)
                .iter()
                .filter_map(Flow::read)
                .collect(),
        })
    }
}

fn read_id(at: &JsonCursor<'_>, index: usize) -> Option<PlanId> {
    let text = at
        .text(&plan::id, limits::NAME)
        .unwrap_or_else(|| format!("{}-{index}", super::UNASSIGNED));
    let id = PlanId::parse(text);
    if let (Err(error), Some(field)) = (&id, at.field(&plan::id)) {
        field.fail(format!("an identifier: {error}"));
    }
    id.ok()
}

impl PlanSecurity {
    fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let configuration = at.object(&plan_security::configuration);
        if at.field(&plan_security::r#type).is_none() {
            at.missing(&plan_security::r#type, &SecurityKind::names());
        }
        Some(Self {
            kind: at.optional_label(&plan_security::r#type)?,
            configuration,
        })
    }
}
