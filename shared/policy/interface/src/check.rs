//! A policy's own checks of a step whose configuration is valid.

use tidegate_model::{
    Notice,
    api::{ApiKind, Flow, FlowMode},
};
use tidegate_secret::SecretPath;

use crate::{
    configuration::ConfigError,
    declaration::{CallerUse, Protection},
    exchange::BudgetUnit,
    kafka_part::KafkaPart,
    phase::Phase,
    stated_limit::StatedLimit,
};

/// A check of steps with the configuration `C`.
#[derive(Debug)]
pub enum Check<C> {
    /// Returns the field that asks for an unsupported feature. Edges also reject such a step.
    Support(fn(&C) -> Option<ConfigError>),
    /// Returns the invalid fields that block a deployment. A draft can have them, and edges still run a stored deployment that does.
    Deployment(fn(&C) -> Vec<ConfigError>),
    /// Judges the step where it runs. Edges read only its `protection` and `keys`, so a new rule stops no deployed API.
    Placement(fn(&C, &Placement<'_>, &mut StepReport)),
    /// Returns what the step allows in a phase, so that a change which lowers it is reported.
    Limits(fn(&C, Phase) -> Vec<StatedLimit>),
}

/// Where a step runs. A step of a shared policy group runs in the flow that names the group.
#[derive(Clone, Copy, Debug, Default)]
pub struct Placement<'a> {
    /// `None` if a group or the organisation's flows are checked without an API.
    pub api: Option<ApiKind>,
    /// `None` if a group is checked without an API.
    pub flow: Option<&'a Flow>,
    /// How that flow is chosen.
    pub mode: FlowMode,
    /// `None` if only a configuration is checked.
    pub phase: Option<Phase>,
    /// The step's `condition`; empty if it has none.
    pub condition: &'a str,
    /// The step's `messageCondition`; empty if it has none.
    pub message_condition: &'a str,
    /// All flows in which the step's policy runs.
    pub flows_of_policy: &'a [&'a Flow],
    /// Whether the API has a schema registry, or an earlier step has decoded the keys of records.
    pub keys_may_have_schemas: bool,
    /// Whether the API has `http-get` at the QoS `none`, where a message can neither wait nor return to its broker.
    pub has_lossy_polls: bool,
}

/// The result of a policy's checks of one placement.
#[derive(Debug)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "the findings are independent"
)]
pub struct StepReport {
    /// What is expected instead of the step, if it cannot work there.
    pub unmet: Option<&'static str>,
    /// Warnings, with paths inside the step.
    pub notices: Vec<Notice>,
    /// The declared use, unless the configuration changes it.
    pub caller: CallerUse,
    /// The declared protection, unless the configuration changes it.
    pub protection: Protection,
    /// Whether the step chooses another method for the endpoint.
    pub overrides_method: bool,
    /// Whether the step sets an attribute whose name it computes, which may be that of the method.
    pub computes_attribute_name: bool,
    /// Whether the step can deny a request by its method, and does not see an overridden one.
    pub checks_only_client_method: bool,
    /// The part of Kafka records that the step decodes for later steps.
    pub decodes: Option<KafkaPart>,
    /// Whether the step looks up the schemas of Kafka records itself, and names no registry.
    pub needs_only_registry: bool,
    /// Whether the step hides the content of Kafka records, so that no client may avoid it.
    pub hides_records: bool,
    /// Whether the step hides the records of only those Kafka topics that its `topics` names.
    pub lists_topics: bool,
    /// Whether the step can give two clients different names for one Kafka topic.
    pub renames_by_client: bool,
    /// The wrapping keys that the step uses, the current one first. An edge rejects the API unless its access rules grant them.
    pub keys: Vec<SecretPath>,
    /// The budget that the step sets for calls of models.
    pub budget: Option<BudgetInfo>,
}

/// What the check of an API's models needs to know about a budget.
#[derive(Clone, Copy, Debug)]
pub struct BudgetInfo {
    /// What it counts.
    pub unit: BudgetUnit,
}
