//! Checks of a whole definition: configurations when it is saved, support when it is deployed.

mod asset;
mod expressions;
mod resources;

use std::collections::BTreeSet;

use serde_json::Value;
use tidegate_model::api::{Api, ApiKind, Flow, Plan, PlanStatus, Resource, Selector, Step};
use tidegate_model::{Notice, Violation};
use tidegate_policy::{CompileContext, Phase, RegisteredPolicy};

use crate::compile::{compile_condition, configuration_violation, step_faults, undeployable_step};
use crate::configuration::{check, normalized, unknown_security_settings};
use crate::faults::every_fault;
use crate::limits::counting::exact_but_open;
use crate::registry::{find, find_security, nearest};
use crate::resources::find_resource;
use crate::validation::oas_validation;

pub use asset::{undeployable_asset, validate_asset};
use resources::find_missing;

/// Checks the configuration of every step and plan, enabled or not, and compiles every expression.
///
/// Unknown policies and members are notices: the definition is kept as it is.
#[must_use]
pub fn validate_api(api: &Api) -> (Vec<Violation>, Vec<Notice>) {
    let mut findings = Findings {
        api: api.id.as_str(),
        resources: Some(&api.resources),
        violations: Vec::new(),
        notices: Vec::new(),
    };
    for (flow, path) in flows(api) {
        findings.flow(flow, &path);
    }
    for (index, plan) in api.plans.iter().enumerate() {
        findings.plan(plan, &format!("plans[{index}]"));
    }
    let descriptions = descriptions(api);
    for (index, resource) in api.resources.iter().enumerate() {
        let path = format!("resources[{index}]");
        findings.resource(resource, &path);
        if resource.enabled && descriptions.contains(resource.name.as_str()) {
            findings.description(resource, &path);
        }
    }
    (findings.violations, findings.notices)
}

/// Lists what keeps a definition from being deployed: in enabled flows, selectors that are unknown and enabled steps
/// whose policy is unknown or does not do what they ask for; and plans that would be served whose security is not
/// implemented.
#[must_use]
pub fn undeployable(api: &Api) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (flow, path) in flows(api).into_iter().filter(|(flow, _)| flow.enabled) {
        undeployable_flow(flow, &path, &mut violations);
        foreign_steps(flow, &path, api.kind == ApiKind::Native, &mut violations);
    }
    let resources = api.resources.iter().enumerate();
    for (index, resource) in resources.filter(|(_, resource)| resource.enabled) {
        let path = format!("resources[{index}].configuration");
        match find_resource(&resource.kind) {
            Some(kind) => violations.extend(unknown_security_settings(
                &resource.configuration,
                &(kind.schema)(),
                &path,
            )),
            None => violations.push(unusable_resource(resource, index)),
        }
    }
    for (index, plan) in api
        .plans
        .iter()
        .enumerate()
        .filter(|(_, plan)| is_served(plan))
    {
        let Some(security) = &plan.security else {
            continue;
        };
        let path = format!("plans[{index}].security.configuration");
        match find_security(security.kind.as_str()) {
            Some(kind) => violations.extend(unknown_security_settings(
                &security.configuration,
                &(kind.schema)(),
                &path,
            )),
            None => violations.push(Violation::new(
                format!("plans[{index}].security.type"),
                security.kind.as_str(),
                "a kind of plan security that Tidegate has",
            )),
        }
    }
    violations
}

/// Only a reference to a manifest of the Kubernetes operator has no type.
fn unusable_resource(resource: &Resource, index: usize) -> Violation {
    if resource.kind.is_empty() {
        return Violation::new(
            format!("resources[{index}].ref"),
            "a reference",
            "its ApiResource manifest among the files, or the resource itself",
        );
    }
    Violation::new(
        format!("resources[{index}].type"),
        &resource.kind,
        "a kind of resource that Tidegate has (disable it to deploy without it)",
    )
}

fn undeployable_flow(flow: &Flow, path: &str, violations: &mut Vec<Violation>) {
    for (index, selector) in flow.selectors.iter().enumerate() {
        // Nobody can evaluate it, so that the flow, and the policies in it, would never run.
        if let Selector::Other(_) = selector {
            let path = format!("{path}.selectors[{index}].type");
            let expected = "http or condition (disable the flow to deploy without it)";
            violations.push(Violation::new(path, selector.kind(), expected));
        }
    }
    for (phase, steps) in phases(flow) {
        let path = format!("{path}.{}", phase.flow_member());
        undeployable_steps(steps, &path, violations);
    }
}

/// Steps of policies for another protocol: no edge could run them.
fn foreign_steps(flow: &Flow, path: &str, is_kafka: bool, violations: &mut Vec<Violation>) {
    for (phase, steps) in phases(flow) {
        for (index, step) in steps.iter().enumerate().filter(|(_, step)| step.enabled) {
            let is_group = step.shared_policy_group().is_some();
            let is_foreign =
                find(&step.policy).is_some_and(|policy| policy.is_for_kafka() != is_kafka);
            if is_foreign && !is_group {
                let expected = match is_kafka {
                    true => "a policy for native Kafka APIs",
                    false => "a policy for HTTP: this one is for native Kafka APIs",
                };
                let path = format!("{path}.{}[{index}].policy", phase.flow_member());
                violations.push(Violation::new(path, &step.policy, expected));
            }
        }
    }
}

fn undeployable_steps(steps: &[Step], path: &str, violations: &mut Vec<Violation>) {
    for (index, step) in steps.iter().enumerate() {
        if step.enabled {
            violations.extend(undeployable_step(step, &format!("{path}[{index}]")));
            if let Some(policy) = find(&step.policy) {
                let path = format!("{path}[{index}].configuration");
                violations.extend(unknown_security_settings(
                    &step.configuration,
                    &policy.schema(),
                    &path,
                ));
            }
        }
    }
}

fn is_served(plan: &Plan) -> bool {
    matches!(plan.status, PlanStatus::Published | PlanStatus::Deprecated)
}

/// Returns the flows of the API and of its plans with their paths.
fn flows(api: &Api) -> Vec<(&Flow, String)> {
    let of_api = api.flows.iter().enumerate();
    let of_api = of_api.map(|(index, flow)| (flow, format!("flows[{index}]")));
    let of_plans = api.plans.iter().enumerate().flat_map(|(plan_index, plan)| {
        let flows = plan.flows.iter().enumerate();
        flows.map(move |(index, flow)| (flow, format!("plans[{plan_index}].flows[{index}]")))
    });
    of_api.chain(of_plans).collect()
}

/// Names of the resources that steps have OpenAPI descriptions from.
fn descriptions(api: &Api) -> BTreeSet<&str> {
    let phases = flows(api).into_iter().flat_map(|(flow, _)| phases(flow));
    let steps = phases.flat_map(|(_, steps)| steps);
    let enabled = steps.filter(|step| step.enabled);
    enabled.filter_map(oas_validation::resource_of).collect()
}

fn phases(flow: &Flow) -> [(Phase, &[Step]); 6] {
    [
        (Phase::Request, &flow.request),
        (Phase::Response, &flow.response),
        (Phase::MessageRequest, &flow.publish),
        (Phase::MessageResponse, &flow.subscribe),
        (Phase::Connect, &flow.connect),
        (Phase::Interact, &flow.interact),
    ]
}

struct Findings<'a> {
    api: &'a str,
    /// `None` where each API brings its own.
    resources: Option<&'a [Resource]>,
    violations: Vec<Violation>,
    notices: Vec<Notice>,
}

impl Findings<'_> {
    fn flow(&mut self, flow: &Flow, path: &str) {
        for (index, selector) in flow.selectors.iter().enumerate() {
            if let Selector::Condition { condition } = selector {
                self.condition(condition, &format!("{path}.selectors[{index}].condition"));
            }
        }
        for (phase, steps) in phases(flow) {
            self.steps(steps, phase, &format!("{path}.{}", phase.flow_member()));
        }
    }

    fn steps(&mut self, steps: &[Step], phase: Phase, path: &str) {
        for (index, step) in steps.iter().enumerate() {
            self.step(step, phase, &format!("{path}[{index}]"));
        }
    }

    fn step(&mut self, step: &Step, phase: Phase, path: &str) {
        if let Some(condition) = &step.message_condition {
            self.condition(condition, &format!("{path}.messageCondition"));
        }
        let Some(policy) = find(&step.policy) else {
            let reason = if find_security(&step.policy).is_some() {
                "kept, but this is the security of a plan and no step"
            } else {
                "kept, but Tidegate has no such policy"
            };
            let consequence = if step.enabled {
                ": the API cannot be deployed"
            } else {
                ""
            };
            let message = format!("{reason}{consequence}");
            let meant = nearest(&step.policy).map(|name| format!(" (did you mean {name}?)"));
            let meant = meant.unwrap_or_default();
            let message = format!("'{}'{meant}: {message}", step.policy);
            self.notices.push(Notice::new(
                "unknown-policy",
                format!("{path}.policy"),
                message,
            ));
            return;
        };
        self.known_step(step, policy, phase, path);
    }

    fn known_step(&mut self, step: &Step, policy: &dyn RegisteredPolicy, phase: Phase, path: &str) {
        if !policy.phases().contains(&phase) {
            let message = format!("'{}' does nothing in this phase", step.policy);
            self.notices.push(Notice::new("unused-step", path, message));
        }
        let place = format!("{path}.configuration");
        if step.enabled {
            self.named_resources(&step.configuration, &place);
            self.notices
                .extend(exact_but_open(&step.policy, &step.configuration, &place));
        }
        let found = check(&step.configuration, &policy.schema(), &place);
        // Nearly every definition carries `scope` from the second version; the phase says what it said.
        let scope = format!("{place}.scope");
        let notices = found.notices.into_iter();
        self.notices
            .extend(notices.filter(|notice| notice.path != scope));
        if !found.violations.is_empty() {
            self.violations.extend(found.violations);
            if let Some(condition) = &step.condition {
                self.condition(condition, &format!("{path}.condition"));
            }
            return;
        }
        if let Some(reason) = undeployable_step(step, path) {
            let message = if step.enabled {
                format!(
                    "'{}': kept, but the API cannot be deployed: {}",
                    step.policy, reason.expected
                )
            } else {
                format!(
                    "'{}': kept, but it cannot be deployed: {}",
                    step.policy, reason.expected
                )
            };
            self.notices
                .push(Notice::new("undeployable-step", reason.path, message));
        }
        let ctx = CompileContext {
            phase,
            environment: "",
            api: self.api,
            files: None,
        };
        self.violations
            .extend(step_faults(step, policy, path, &ctx));
        if step.enabled {
            let configuration = normalized(&step.configuration).unwrap_or_default();
            expressions::lint(&configuration, &place, &mut self.violations);
            let condition = step.condition.as_deref().unwrap_or_default();
            self.lint_condition(condition, &format!("{path}.condition"));
        }
    }

    fn plan(&mut self, plan: &Plan, path: &str) {
        if let Some(rule) = &plan.selection_rule {
            self.condition(rule, &format!("{path}.selectionRule"));
        }
        let Some(security) = &plan.security else {
            return;
        };
        let Some(kind) = find_security(security.kind.as_str()) else {
            let message = format!(
                "'{}': kept, but Tidegate has no such plan security: the plan cannot be served",
                security.kind.as_str()
            );
            let path = format!("{path}.security.type");
            self.notices
                .push(Notice::new("unsupported-security", path, message));
            return;
        };
        let place = format!("{path}.security.configuration");
        self.named_resources(&security.configuration, &place);
        let found = check(&security.configuration, &(kind.schema)(), &place);
        self.notices.extend(found.notices);
        let is_well_formed = found.violations.is_empty();
        self.violations.extend(found.violations);
        if is_well_formed {
            let faults = every_fault(&security.configuration, &kind.check);
            let faults = faults
                .into_iter()
                .map(|fault| configuration_violation(fault, &place));
            self.violations.extend(faults);
        }
    }

    fn named_resources(&mut self, configuration: &Value, path: &str) {
        if let (Some(resources), Ok(configuration)) = (self.resources, normalized(configuration)) {
            find_missing(&configuration, path, resources, &mut self.notices);
        }
    }

    fn resource(&mut self, resource: &Resource, path: &str) {
        let Some(kind) = find_resource(&resource.kind) else {
            let (member, message) = match resource.kind.as_str() {
                "" => (
                    "ref",
                    "kept, but its ApiResource manifest is not among the files".to_owned(),
                ),
                kind => (
                    "type",
                    format!("'{kind}': kept, but Tidegate has no such resource"),
                ),
            };
            let path = format!("{path}.{member}");
            self.notices
                .push(Notice::new("unknown-resource", path, message));
            return;
        };
        let place = format!("{path}.configuration");
        let found = check(&resource.configuration, &(kind.schema)(), &place);
        self.notices.extend(found.notices);
        let is_well_formed = found.violations.is_empty();
        self.violations.extend(found.violations);
        if !is_well_formed {
            return;
        }
        // What expressions give is known when the API is deployed.
        let checked = match kind.has_expressions(&resource.configuration) {
            Ok(true) => Ok(()),
            Ok(false) => (kind.parse)(&resource.configuration).map(drop),
            Err(error) => Err(error),
        };
        if let Err(error) = checked {
            self.violations.push(configuration_violation(error, &place));
        }
    }

    /// Checks a description in the definition: its step would find out with the first request only.
    fn description(&mut self, resource: &Resource, path: &str) {
        let content = resource.configuration.get("content");
        let content = content.and_then(Value::as_str);
        if let Some(Err(reason)) = content.map(oas_validation::check_description) {
            let path = format!("{path}.configuration.content");
            let expected = "an OpenAPI description";
            self.violations.push(Violation::new(path, reason, expected));
        }
    }

    fn condition(&mut self, source: &str, path: &str) {
        if let Err(violation) = compile_condition(source, path) {
            self.violations.push(violation);
        }
        self.lint_condition(source, path);
    }

    fn lint_condition(&mut self, source: &str, path: &str) {
        if let Ok(Err(error)) = compile_condition(source, path).map(|found| found.lint()) {
            self.violations.push(expressions::violation(path, error));
        }
    }
}
