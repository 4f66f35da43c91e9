//! Compiles the steps of a flow phase.

use std::sync::Arc;

use serde_json::Value;
use tidegate_expression::{Condition, ConditionEffect, MissingValues, Requirements};
use tidegate_model::{
    Violation,
    api::{ConditionMode, Step},
};
use tidegate_policy::{
    Chain, CompileContext, CompiledPolicy, CompiledStep, ConfigError, Phase, PolicyKind as _,
    Protection, RegisteredPolicy,
};

use super::{
    config_errors::collect_errors, denial::denies_access, deny_only::restricted,
    safeguard::Safeguard,
};
use crate::{
    configuration::normalized,
    kafka::{
        kafka_message_filtering::KafkaMessageFiltering,
        support::{Conditional, RecordCondition},
    },
    registry::{find, find_security, nearest},
    routing::shared_policy_group::{Group, NoGroups, PolicyGroups, phase_of},
};

/// Compiler hook that can wrap each step, for example to trace it.
pub trait StepWrapper {
    /// Returns the step to run instead of `step`.
    fn wrap(&self, location: &StepLocation<'_>, step: CompiledStep) -> CompiledStep;
}

/// Location of a compiled step in the definition.
#[derive(Clone, Copy, Debug)]
pub struct StepLocation<'a> {
    /// Path in the definition, such as `flows[0].request[1]`. For a step in a shared policy group,
    /// it is prefixed with the path of the step that references the group.
    pub path: &'a str,
    /// The step's `policy` field.
    pub policy: &'a str,
    /// Phase in which the step runs.
    pub phase: Phase,
}

/// Prefixes the paths of a group's steps with the path of the referencing step.
struct GroupStepWrapper<'a> {
    outer: &'a dyn StepWrapper,
    path: &'a str,
}

impl StepWrapper for GroupStepWrapper<'_> {
    fn wrap(&self, location: &StepLocation<'_>, step: CompiledStep) -> CompiledStep {
        let path = format!("{}.{}", self.path, location.path);
        let location = StepLocation {
            path: &path,
            ..*location
        };
        self.outer.wrap(&location, step)
    }
}

/// Compiles the enabled steps of one phase, omitting those whose policy does not run in it.
///
/// `path` is the path of the list in the definition, such as `flows[0].request`. A shared policy
/// group step expands to the group's steps; the group must be in `groups`.
///
/// # Errors
/// Returns a violation for every step that has an unknown policy or does not compile.
pub fn compile_steps(
    steps: &[Step],
    path: &str,
    ctx: &CompileContext<'_>,
    groups: &dyn PolicyGroups,
) -> Result<Chain, Vec<Violation>> {
    compile_wrapped_steps(steps, path, ctx, groups, None)
}

/// Like [`compile_steps`], but passes each step through `wrapper`.
///
/// # Errors
/// As [`compile_steps`].
pub fn compile_wrapped_steps(
    steps: &[Step],
    path: &str,
    ctx: &CompileContext<'_>,
    groups: &dyn PolicyGroups,
    wrapper: Option<&dyn StepWrapper>,
) -> Result<Chain, Vec<Violation>> {
    let mut compiled = Vec::with_capacity(steps.len());
    let mut violations = Vec::new();
    for (index, step) in steps
        .iter()
        .enumerate()
        .filter(|(_, step)| step.enabled && !is_skipped(step, ctx.phase))
    {
        let path = format!("{path}[{index}]");
        if let Some(violation) = undeployable_step(step, &path) {
            violations.push(violation);
            continue;
        }
        let result = match step.shared_policy_group() {
            Some(reference) => {
                compile_group(step, reference, &path, ctx, groups, wrapper).map(Some)
            }
            None => compile_step(step, &path, ctx),
        };
        let result = result.and_then(|compiled| {
            compiled
                .map(|compiled| with_conditions(compiled, step, &path, ctx.phase, groups))
                .transpose()
        });
        let location = StepLocation {
            path: &path,
            policy: &step.policy,
            phase: ctx.phase,
        };
        match (result, wrapper) {
            (Ok(result), None) => compiled.extend(result),
            (Ok(result), Some(wrapper)) => {
                compiled.extend(result.map(|result| wrapper.wrap(&location, result)));
            }
            // Stored deployments can have any step there.
            (Err(violation), _) if ctx.phase == Phase::EntrypointConnect => {
                tracing::warn!(
                    path = violation.path.as_str(),
                    tidegate.api.id = ctx.api,
                    "an invalid step is skipped"
                );
            }
            (Err(violation), _) => violations.push(violation),
        }
    }
    if violations.is_empty() {
        Ok(Chain::new(compiled))
    } else {
        Err(violations)
    }
}

/// Returns whether a step is in `entrypointConnect` and cannot run there. It blocks a deployment, but a stored one
/// runs without it.
pub(crate) fn is_skipped(step: &Step, phase: Phase) -> bool {
    phase == Phase::EntrypointConnect
        && find(&step.policy).is_none_or(|policy| !policy.declaration().phases.contains(&phase))
}

/// Compiles one step, whether it is enabled or not.
fn compile_step(
    step: &Step,
    path: &str,
    ctx: &CompileContext<'_>,
) -> Result<Option<CompiledStep>, Violation> {
    let Some(policy) = find(&step.policy) else {
        return Err(unknown_policy(step, path));
    };
    let condition = condition_around(std::slice::from_ref(step), step, path)?;
    let location = format!("{path}.configuration");
    let configuration = normalized(&step.configuration)
        .map_err(|reason| Violation::new(location.as_str(), reason, "an object"))?;
    let ctx = CompileContext {
        has_strict_conditions: step.on_expression_error.fails(),
        ..*ctx
    };
    let compiled = policy
        .compile(&configuration, &ctx)
        .map_err(|error| configuration_violation(error, &location))?;
    if !policy.declaration().phases.contains(&ctx.phase) {
        return Ok(None);
    }
    let needs = condition
        .as_ref()
        .map_or(Requirements::NONE, Condition::needs)
        | compiled.needs;
    Ok(Some(CompiledStep {
        name: name_of(step),
        policy_id: policy.name(),
        policy: compiled.policy,
        condition,
        needs,
    }))
}

/// Lists all violations in the condition and configuration of a step.
pub(crate) fn step_violations(
    step: &Step,
    policy: &dyn RegisteredPolicy,
    path: &str,
    ctx: &CompileContext<'_>,
) -> Vec<Violation> {
    let location = format!("{path}.configuration");
    let mut violations: Vec<Violation> = condition_of(step, path).err().into_iter().collect();
    match normalized(&step.configuration) {
        Err(reason) => violations.push(Violation::new(location, reason, "an object")),
        Ok(configuration) => {
            let compile = |configuration: &Value| policy.compile(configuration, ctx).map(drop);
            let errors = collect_errors(&configuration, &compile);
            violations.extend(
                errors
                    .into_iter()
                    .map(|error| configuration_violation(error, &location)),
            );
        }
    }
    violations
}

/// Compiles a step of a shared policy group with the steps of the group.
fn compile_group(
    step: &Step,
    reference: &str,
    path: &str,
    ctx: &CompileContext<'_>,
    groups: &dyn PolicyGroups,
    wrapper: Option<&dyn StepWrapper>,
) -> Result<CompiledStep, Violation> {
    let violation_for = |expected: String| {
        let path = format!("{path}.configuration.sharedPolicyGroupId");
        Violation::new(path, format!("{reference:?}"), expected)
    };
    let Some(group) = groups.find(reference) else {
        return Err(violation_for("a deployed shared policy group".to_owned()));
    };
    if phase_of(group.phase) != ctx.phase {
        let (actual, required) = (group.phase.as_str(), ctx.phase.flow_field());
        return Err(violation_for(format!(
            "a shared policy group of the phase {required}: {:?} is of the phase {actual}",
            group.name
        )));
    }
    let condition = condition_around(&group.steps, step, path)?;
    let group_wrapper = wrapper.map(|outer| GroupStepWrapper { outer, path });
    let group_wrapper = group_wrapper
        .as_ref()
        .map(|group_wrapper| group_wrapper as &dyn StepWrapper);
    let chain = compile_wrapped_steps(&group.steps, "steps", ctx, &NoGroups, group_wrapper);
    let chain = chain.map_err(|found| {
        let reasons: Vec<String> = found.iter().map(ToString::to_string).collect();
        violation_for(format!(
            "a shared policy group that can run; {:?} cannot: {}",
            group.name,
            reasons.join("; ")
        ))
    })?;
    let needs = condition
        .as_ref()
        .map_or(Requirements::NONE, Condition::needs);
    Ok(CompiledStep {
        name: name_of(step),
        // Each step of the group is offloaded individually if needed.
        needs: needs | chain.needs().without_cost(),
        policy_id: tidegate_model::api::SHARED_POLICY_GROUP,
        policy: Group::compiled(chain),
        condition,
    })
}

/// Returns whether a Kafka filter would deliver the records that it cannot read.
fn delivers_unreadable(step: &Step) -> bool {
    step.policy == KafkaMessageFiltering::NAME
        && normalized(&step.configuration)
            .is_ok_and(|configuration| configuration["excludeMessagesOnError"].is_null())
}

/// Returns whether a failure of the step's conditions fails the request, the message or the record.
fn is_strict(compiled: &CompiledStep, step: &Step, groups: &dyn PolicyGroups) -> bool {
    let must_not_be_skipped = || match compiled.policy {
        CompiledPolicy::Kafka(_) => delivers_unreadable(step),
        CompiledPolicy::Inline(_) | CompiledPolicy::Async(_) => {
            Safeguard::of_steps(std::slice::from_ref(step), groups) == Safeguard::Withholds
        }
    };
    // Skipping encryption because a condition fails would store plaintext.
    step.on_expression_error.fails()
        || compiled.is_encryption()
        || (step.condition_mode == ConditionMode::Safe && must_not_be_skipped())
}

/// Applies the `conditionMode` and `onExpressionError` of a step, and in a message phase its `messageCondition`.
fn with_conditions(
    mut compiled: CompiledStep,
    step: &Step,
    path: &str,
    phase: Phase,
    groups: &dyn PolicyGroups,
) -> Result<CompiledStep, Violation> {
    let source = step.message_condition.as_deref();
    let rejects_unreadable = is_strict(&compiled, step, groups);
    // A missing value must not skip encryption or a Kafka step either.
    let accepts_missing = step.condition_mode == ConditionMode::Safe
        && !compiled.is_encryption()
        && !matches!(compiled.policy, CompiledPolicy::Kafka(_));
    let with_rules = |mut condition: Condition| {
        if accepts_missing {
            condition.missing_values = MissingValues::TestsAreFalse;
            condition.fails_closed =
                Safeguard::of_steps(std::slice::from_ref(step), groups) == Safeguard::Withholds;
        }
        condition.strict(rejects_unreadable)
    };
    compiled.condition = compiled.condition.take().map(with_rules);
    let mut compiled = restricted(compiled);
    if !phase.is_per_message() || (source.is_none() && !rejects_unreadable) {
        return Ok(compiled);
    }
    let path = format!("{path}.messageCondition");
    let condition = source
        .map(|source| compile_condition(source, &path))
        .transpose()?
        .map(with_rules);
    if let CompiledPolicy::Kafka(policy) = compiled.policy {
        let condition = condition.zip(source).map(|(condition, source)| {
            RecordCondition::new(compiled.policy_id, "messageCondition", source, condition)
        });
        compiled.policy = CompiledPolicy::Kafka(Arc::new(Conditional {
            policy,
            condition,
            rejects_unreadable,
        }));
        return Ok(compiled);
    }
    let Some(condition) = condition else {
        return Ok(compiled);
    };
    compiled.needs |= condition.needs();
    // A step has one condition, so the other goes to a group around it.
    Ok(match compiled.condition.replace(condition) {
        None => compiled,
        Some(outer) => CompiledStep {
            name: Arc::clone(&compiled.name),
            policy_id: compiled.policy_id,
            needs: outer.needs(),
            condition: Some(outer),
            policy: Group::compiled(Chain::new(vec![compiled])),
        },
    })
}

/// Compiles the condition of `step`, which decides whether the steps `inner` run.
fn condition_around(
    inner: &[Step],
    step: &Step,
    path: &str,
) -> Result<Option<Condition>, Violation> {
    let mut condition = condition_of(step, path)?;
    if let Some(condition) = &mut condition {
        if denies_access(inner, &NoGroups) {
            condition.effect = ConditionEffect::Denies;
        }
        let enabled = inner.iter().filter(|step| step.enabled);
        for declared in enabled.filter_map(|step| Some(find(&step.policy)?.declaration())) {
            condition.guards_access |= declared.restricts_mcp();
            if declared.protection != Protection::None && condition.mentions("request") {
                condition.guard_source = step.condition.as_deref().map(Arc::from);
            }
        }
    }
    Ok(condition)
}

fn condition_of(step: &Step, path: &str) -> Result<Option<Condition>, Violation> {
    let condition = step.condition.as_deref();
    condition
        .filter(|condition| !condition.trim().is_empty())
        .map(|condition| compile_condition(condition, &format!("{path}.condition")))
        .transpose()
}

fn name_of(step: &Step) -> Arc<str> {
    Arc::from(match step.name.as_str() {
        "" => step.policy.as_str(),
        name => name,
    })
}

/// Compiles a condition at a path of the definition.
pub(crate) fn compile_condition(source: &str, path: &str) -> Result<Condition, Violation> {
    let condition = Condition::compile(source).map(|condition| condition.with_path(path));
    condition.map_err(|error| {
        let found = format!("{} at position {}", error.found, error.position);
        Violation::new(path, found, error.expected)
    })
}

pub(crate) fn configuration_violation(error: ConfigError, location: &str) -> Violation {
    Violation::new(error.path, error.value, error.expected).under(location)
}

/// Returns why an enabled step cannot be deployed: its policy is unknown or does not support its
/// configuration.
pub(crate) fn undeployable_step(step: &Step, path: &str) -> Option<Violation> {
    let Some(policy) = find(&step.policy) else {
        return Some(unknown_policy(step, path));
    };
    let configuration = normalized(&step.configuration).ok()?;
    let reason = policy.undeployable(&configuration)?;
    Some(configuration_violation(
        reason,
        &format!("{path}.configuration"),
    ))
}

/// Builds the violation for a step whose policy is not in this release.
pub(crate) fn unknown_policy(step: &Step, path: &str) -> Violation {
    let expected = if find_security(&step.policy).is_some() {
        "a step: this is the security of a plan".to_owned()
    } else if let Some(name) = nearest(&step.policy) {
        format!("a policy that Tidegate has, such as {name}")
    } else {
        "a policy that Tidegate has (disable the step to deploy without it)".to_owned()
    };
    Violation::new(format!("{path}.policy"), &step.policy, expected)
}
