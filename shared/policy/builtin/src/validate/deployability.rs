//! Finds the parts of an API that this release cannot deploy.

use tidegate_model::Violation;
use tidegate_model::api::{Api, ApiKind, Flow, Plan, PlanStatus, Resource, Selector, Step};
use tidegate_policy::Phase;

use super::expanded::{SharedFlows, check_expanded};
use super::findings::Findings;
use super::flows::{NEEDS_MCP, flows, phases};
use crate::compile::{configuration_violation, is_skipped, undeployable_step};
use crate::configuration::{normalized, unknown_security_settings};
use crate::registry::{find, find_security};
use crate::resources::find_resource;

/// Lists the violations that block deployment: unknown selectors in enabled flows, enabled steps in
/// them whose policy is unknown or does not support their configuration, and served plans whose
/// security is not implemented.
#[must_use]
pub fn undeployable(api: &Api) -> Vec<Violation> {
    let mut violations = Vec::new();
    let has_mcp = api.mcp().is_some();
    for (flow, path) in flows(api).into_iter().filter(|(flow, _)| flow.enabled) {
        undeployable_flow(flow, &path, api.kind == ApiKind::Native, &mut violations);
        unusable_mcp_selector(flow, &path, has_mcp, &mut violations);
    }
    violations.extend(check_expanded(api, SharedFlows::NONE).own.undeployable);
    let resources = api.resources.iter().enumerate();
    for (index, resource) in resources.filter(|(_, resource)| resource.enabled) {
        let path = format!("resources[{index}].configuration");
        match find_resource(&resource.kind) {
            Some(kind) => {
                violations.extend(unknown_security_settings(
                    &resource.configuration,
                    &(kind.schema)(),
                    &path,
                ));
                violations.extend(kind.unused_store(&resource.configuration, &path));
            }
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

pub(super) fn undeployable_flow(
    flow: &Flow,
    path: &str,
    is_kafka: bool,
    violations: &mut Vec<Violation>,
) {
    for (index, selector) in flow.selectors.iter().enumerate() {
        // An unknown selector cannot be evaluated, so the flow and its policies would never run.
        if let Selector::Other(_) = selector {
            let path = format!("{path}.selectors[{index}].type");
            let expected = "http or condition (disable the flow to deploy without it)";
            violations.push(Violation::new(path, selector.kind(), expected));
        }
    }
    violations.extend_from_slice(&flow.entrypoint_connect_violations);
    for (phase, steps) in phases(flow) {
        let path = format!("{path}.{}", phase.flow_field());
        if phase == Phase::EntrypointConnect {
            for (index, step) in steps.iter().enumerate().filter(|(_, step)| step.enabled) {
                violations.extend(entrypoint_blockers(
                    step,
                    &format!("{path}[{index}]"),
                    is_kafka,
                ));
            }
        } else {
            undeployable_steps(steps, &path, violations);
        }
    }
}

/// Lists what is wrong with a step of `entrypointConnect`. Edges would skip it.
fn entrypoint_blockers(step: &Step, path: &str, is_kafka: bool) -> Vec<Violation> {
    let misplaced = |expected| {
        vec![Violation::new(
            format!("{path}.policy"),
            &step.policy,
            expected,
        )]
    };
    if !is_kafka {
        return misplaced("a step in `request`: only Kafka APIs have `entrypointConnect`");
    }
    if is_skipped(step, Phase::EntrypointConnect) {
        return misplaced("native-ip-filtering: other policies run in `connect` or a later phase");
    }
    let mut findings = Findings {
        api: "",
        is_kafka,
        resources: None,
        violations: Vec::new(),
        notices: Vec::new(),
    };
    findings.step(step, Phase::EntrypointConnect, path);
    if findings.violations.is_empty() {
        step_blockers(step, path)
    } else {
        findings.violations
    }
}

/// Reports an MCP selector that cannot match, so that its flow would protect nothing.
fn unusable_mcp_selector(flow: &Flow, path: &str, has_mcp: bool, violations: &mut Vec<Violation>) {
    for (index, selector) in flow.selectors.iter().enumerate() {
        if matches!(selector, Selector::Mcp { .. }) && !has_mcp {
            violations.push(Violation::new(
                format!("{path}.selectors[{index}].type"),
                selector.kind(),
                NEEDS_MCP,
            ));
        }
    }
    for method in flow.mcp_methods().unwrap_or_default() {
        if !method.contains('/')
            && !matches!(method.to_ascii_lowercase().as_str(), "initialize" | "ping")
        {
            let expected = "an MCP method, such as tools/call";
            violations.push(Violation::new(
                format!("{path}.selectors"),
                method,
                expected,
            ));
        }
    }
}

pub(super) fn undeployable_steps(steps: &[Step], path: &str, violations: &mut Vec<Violation>) {
    for (index, step) in steps.iter().enumerate().filter(|(_, step)| step.enabled) {
        violations.extend(step_blockers(step, &format!("{path}[{index}]")));
    }
}

fn step_blockers(step: &Step, path: &str) -> Vec<Violation> {
    let mut blockers = Vec::from_iter(undeployable_step(step, path));
    if let Some(policy) = find(&step.policy) {
        let path = format!("{path}.configuration");
        let configuration = normalized(&step.configuration).unwrap_or_default();
        let errors = policy.blockers(&configuration).into_iter();
        blockers.extend(errors.map(|error| configuration_violation(error, &path)));
        blockers.extend(unknown_security_settings(
            &configuration,
            &policy.schema(),
            &path,
        ));
    }
    blockers
}

fn is_served(plan: &Plan) -> bool {
    matches!(plan.status, PlanStatus::Published | PlanStatus::Deprecated)
}
