//! Flows: which policies run, when, and in what order.

use serde_json::Value;

use super::{
    fields::{flow, step},
    selector::{ConditionMode, OnExpressionError, Selector},
};
use crate::{
    limits,
    read::{JsonCursor, ViolationCollector},
    tags::{ShardingTags, TagMatch},
    violation::Violation,
};

/// A list of policies per phase, with the rules that decide whether they run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Flow {
    /// Its ID; may be empty.
    pub id: String,
    /// Its name; may be empty.
    pub name: String,
    /// Whether the flow is enabled.
    pub enabled: bool,
    /// All must match; none matches everything.
    pub selectors: Vec<Selector>,
    /// The name of the endpoint group that gets its requests.
    pub endpoint_group: Option<String>,
    /// Run on the request.
    pub request: Vec<Step>,
    /// Run on the response.
    pub response: Vec<Step>,
    /// Run on each published message.
    pub publish: Vec<Step>,
    /// Run on each delivered message.
    pub subscribe: Vec<Step>,
    /// Run on a new native connection, before authentication.
    pub entrypoint_connect: Vec<Step>,
    /// What is malformed in that phase. Stored definitions can have any value there, so these block only a deployment.
    pub entrypoint_connect_violations: Vec<Violation>,
    /// Run on a new native connection, after authentication.
    pub connect: Vec<Step>,
    /// Run on every native request.
    pub interact: Vec<Step>,
    /// Informational only.
    pub tags: ShardingTags,
}

/// One use of a policy.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Step {
    /// The policy's ID.
    pub policy: String,
    /// Display name; may be empty.
    pub name: String,
    /// Description; may be empty.
    pub description: String,
    /// Whether it runs.
    pub enabled: bool,
    /// The policy's configuration.
    pub configuration: Value,
    /// An expression on the request: the step runs only if it holds.
    pub condition: Option<String>,
    /// An expression on each message.
    pub message_condition: Option<String>,
    /// What happens if one of its conditions fails to evaluate, or it cannot read a Kafka record.
    pub on_expression_error: OnExpressionError,
    /// The rules by which its conditions are evaluated.
    pub condition_mode: ConditionMode,
}

/// The configuration field in which a step references a shared policy group.
const GROUP_REFERENCE: &str = "sharedPolicyGroupId";
/// The policy of a step that runs the steps of a shared policy group.
pub const SHARED_POLICY_GROUP: &str = "shared-policy-group-policy";
/// How the schema of a `json-validation` step begins if an import has generated it.
pub const IMPORTED_SCHEMA_START: &str =
    r#"{"$schema":"http://json-schema.org/draft-07/schema#","anyOf":["#;

/// Field names of the phases of a flow.
pub const PHASE_FIELDS: &[&str] = &[
    "request",
    "response",
    "publish",
    "subscribe",
    "entrypointConnect",
    "connect",
    "interact",
];

impl Flow {
    pub(crate) fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let steps = |phase: &str| {
            at.list(phase, limits::STEPS)
                .iter()
                .filter_map(Step::read)
                .collect::<Vec<_>>()
        };
        let tolerated = ViolationCollector::default();
        Some(Self {
            id: at.text(&flow::id, limits::NAME).unwrap_or_default(),
            name: at.text(&flow::name, limits::NAME).unwrap_or_default(),
            enabled: at.is_set(flow::enabled),
            selectors: at
                .list(&flow::selectors, limits::SELECTORS)
                .iter()
                .filter_map(Selector::read)
                .collect(),
            endpoint_group: at
                .text(&flow::endpointGroup, limits::NAME)
                .filter(|name| !name.is_empty()),
            request: steps(&flow::request),
            response: steps(&flow::response),
            publish: steps(&flow::publish),
            subscribe: steps(&flow::subscribe),
            entrypoint_connect: read_entrypoint_connect(at, &tolerated),
            entrypoint_connect_violations: tolerated.finish(()).err().unwrap_or_default(),
            connect: steps(&flow::connect),
            interact: steps(&flow::interact),
            tags: ShardingTags::matching(
                at.texts(&flow::tags, limits::TAGS, limits::NAME),
                at.label(&flow::tagMatch, TagMatch::Any),
            ),
        })
    }

    /// Returns its selector of the type `http`.
    pub fn http_selector(&self) -> Option<&Selector> {
        self.selectors
            .iter()
            .find(|selector| matches!(selector, Selector::Http { .. }))
    }

    /// Returns the methods of its selector of the type `mcp`.
    pub fn mcp_methods(&self) -> Option<&[String]> {
        self.selectors.iter().find_map(|selector| match selector {
            Selector::Mcp { methods } => Some(methods.as_slice()),
            _ => None,
        })
    }

    /// Returns the steps of every phase with its field name, in execution order.
    pub fn phases(&self) -> [(&'static str, &[Step]); 7] {
        [
            ("entrypointConnect", &self.entrypoint_connect),
            ("connect", &self.connect),
            ("interact", &self.interact),
            ("request", &self.request),
            ("publish", &self.publish),
            ("response", &self.response),
            ("subscribe", &self.subscribe),
        ]
    }
}

/// A malformed step or a group becomes a disabled step without a policy, so that the others keep their paths.
fn read_entrypoint_connect(at: &JsonCursor<'_>, tolerated: &ViolationCollector) -> Vec<Step> {
    let at = JsonCursor::new(at.value(), at.path(), tolerated);
    let mut steps = Vec::new();
    for item in at.list(&flow::entrypointConnect, limits::STEPS) {
        let step = Step::read(&item).unwrap_or_default();
        let is_group = step.policy == SHARED_POLICY_GROUP;
        if is_group && step.enabled {
            tolerated.add(Violation::new(
                item.path(),
                "a shared policy group",
                "an address filter; groups run in `connect`",
            ));
        }
        steps.push(if is_group || tolerated.has_violation_under(item.path()) {
            Step::default()
        } else {
            step
        });
    }
    steps
}

impl Step {
    pub(crate) fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        // The Kubernetes operator uses a reference instead of the configuration, regardless of the
        // step's `policy`.
        if let Some(reference) = at.field(&step::sharedPolicyGroupRef) {
            let name = reference.required_text(&step::name, limits::NAME);
            return Some(Self {
                policy: SHARED_POLICY_GROUP.to_owned(),
                configuration: serde_json::json!({ GROUP_REFERENCE: name }),
                ..Self::read_named(at, String::new())
            });
        }
        let policy = at.required_text(&step::policy, limits::NAME);
        Some(Self::read_named(at, policy))
    }

    /// Returns the shared policy group that this step references; empty if the reference is
    /// missing.
    ///
    /// `None` for a step of any other policy.
    #[must_use]
    pub fn shared_policy_group(&self) -> Option<&str> {
        let reference = || self.configuration.get(GROUP_REFERENCE)?.as_str();
        (self.policy == SHARED_POLICY_GROUP).then(|| reference().unwrap_or_default().trim())
    }

    fn read_named(at: &JsonCursor<'_>, policy: String) -> Self {
        Self {
            policy,
            name: at.text(&step::name, limits::NAME).unwrap_or_default(),
            description: at
                .text(&step::description, limits::LONG_TEXT)
                .unwrap_or_default(),
            enabled: at.is_set(step::enabled),
            configuration: at.object(&step::configuration),
            condition: expression(at, &step::condition),
            message_condition: expression(at, &step::messageCondition),
            condition_mode: at.label(&step::conditionMode, ConditionMode::Gravitee),
            on_expression_error: at.label(&step::onExpressionError, OnExpressionError::Default),
        }
    }
}

/// Reads the expression field `name`. A blank one counts as absent.
fn expression(at: &JsonCursor<'_>, name: &str) -> Option<String> {
    at.text(name, limits::LONG_TEXT)
        .filter(|text| !text.trim().is_empty())
}
