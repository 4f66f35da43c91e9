//! Collects the violations of steps, plans and resources.

use serde_json::Value;
use tidegate_model::{
    Notice, NoticeCode, NoticeSeverity, Violation,
    api::{Flow, Plan, Resource, Selector, Step},
};
use tidegate_policy::{CompileContext, Phase, RegisteredPolicy};

use super::{expressions, flows::phases, resources::find_missing};
use crate::{
    compile::{
        collect_errors, compile_condition, configuration_violation, is_skipped, step_violations,
        undeployable_step,
    },
    configuration::{check, normalized},
    registry::{find, find_security, nearest},
    resources::find_resource,
    validation::oas_validation,
};

pub(super) struct Findings<'a> {
    pub(super) api: &'a str,
    pub(super) is_kafka: bool,
    /// `None` for assets, whose resources depend on the API that uses them.
    pub(super) resources: Option<&'a [Resource]>,
    pub(super) violations: Vec<Violation>,
    pub(super) notices: Vec<Notice>,
}

impl Findings<'_> {
    pub(super) fn flow(&mut self, flow: &Flow, path: &str) {
        for (index, selector) in flow.selectors.iter().enumerate() {
            if let Selector::Condition { condition, .. } = selector {
                self.condition(condition, &format!("{path}.selectors[{index}].condition"));
            }
        }
        for (phase, steps) in phases(flow) {
            self.steps(steps, phase, &format!("{path}.{}", phase.flow_field()));
        }
    }

    pub(super) fn steps(&mut self, steps: &[Step], phase: Phase, path: &str) {
        for (index, step) in steps.iter().enumerate() {
            let path = format!("{path}[{index}]");
            if phase != Phase::EntrypointConnect {
                self.step(step, phase, &path);
            } else if step.enabled && self.is_kafka && !is_skipped(step, phase) {
                // Stored drafts can have any step in this phase, so its violations block only the deployment.
                let before = self.violations.len();
                self.step(step, phase, &path);
                self.violations.truncate(before);
            }
        }
    }

    pub(super) fn step(&mut self, step: &Step, phase: Phase, path: &str) {
        if let Some(condition) = &step.message_condition {
            self.condition(condition, &format!("{path}.messageCondition"));
        }
        let Some(policy) = find(&step.policy) else {
            let is_security = find_security(&step.policy).is_some();
            let remedy = if is_security {
                format!(
                    "Remove the step, and give a plan `security: {{type: {}}}`.",
                    step.policy
                )
            } else {
                "Correct the name, or remove the step.".to_owned()
            };
            let reason = if is_security {
                "kept, but this is a plan security type, not a step"
            } else {
                "kept, but Tidegate has no such policy"
            };
            let consequence = if step.enabled {
                ": the API cannot be deployed"
            } else {
                ""
            };
            let message = format!("{reason}{consequence}");
            let suggestion = nearest(&step.policy).map(|name| format!(" (did you mean {name}?)"));
            let suggestion = suggestion.unwrap_or_default();
            let message = format!("'{}'{suggestion}: {message}", step.policy);
            self.notices.push(
                Notice::new(NoticeCode::Undeployable, format!("{path}.policy"), message)
                    .with_remedy(remedy)
                    .with_severity(NoticeSeverity::ErrorInV2),
            );
            return;
        };
        self.known_step(step, policy, phase, path);
    }

    fn known_step(&mut self, step: &Step, policy: &dyn RegisteredPolicy, phase: Phase, path: &str) {
        self.notices.extend(wrong_phase(step, policy, phase, path));
        let config_path = format!("{path}.configuration");
        if step.enabled {
            self.named_resources(&step.configuration, &config_path);
        }
        let found = check(&step.configuration, &policy.schema(), &config_path);
        // Nearly every definition has a leftover `scope` from version 2, which the phase replaces.
        let scope = format!("{config_path}.scope");
        let notices = found.notices.into_iter();
        let notices =
            notices.filter(|notice| step.enabled || notice.code == NoticeCode::UnknownField);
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
            let notice = Notice::new(NoticeCode::Undeployable, reason.path, message);
            self.notices
                .push(notice.with_remedy("Replace or remove the step."));
        }
        let ctx = CompileContext {
            phase,
            environment: "",
            api: self.api,
            files: None,
            has_strict_conditions: false,
            is_kafka: self.is_kafka,
        };
        self.violations
            .extend(step_violations(step, policy, path, &ctx));
        if step.enabled {
            let configuration = normalized(&step.configuration).unwrap_or_default();
            expressions::lint(&configuration, &config_path, &mut self.violations);
            let condition = step.condition.as_deref().unwrap_or_default();
            self.lint_condition(condition, &format!("{path}.condition"));
        }
    }

    pub(super) fn plan(&mut self, plan: &Plan, path: &str) {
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
            self.notices.push(
                Notice::new(NoticeCode::Undeployable, path, message)
                    .with_remedy("Choose another security type, or close the plan."),
            );
            return;
        };
        let config_path = format!("{path}.security.configuration");
        self.named_resources(&security.configuration, &config_path);
        let found = check(&security.configuration, &(kind.schema)(), &config_path);
        self.notices.extend(found.notices);
        let is_well_formed = found.violations.is_empty();
        self.violations.extend(found.violations);
        if is_well_formed {
            let errors = collect_errors(&security.configuration, &kind.check);
            let errors = errors
                .into_iter()
                .map(|error| configuration_violation(error, &config_path));
            self.violations.extend(errors);
        }
    }

    fn named_resources(&mut self, configuration: &Value, path: &str) {
        if let (Some(resources), Ok(configuration)) = (self.resources, normalized(configuration)) {
            find_missing(&configuration, path, resources, &mut self.notices);
        }
    }

    pub(super) fn resource(&mut self, resource: &Resource, path: &str) {
        let Some(kind) = find_resource(&resource.kind) else {
            let (field, message) = match resource.kind.as_str() {
                "" => (
                    "ref",
                    "kept, but its ApiResource manifest is not among the files".to_owned(),
                ),
                kind => (
                    "type",
                    format!("'{kind}': kept, but Tidegate has no such resource"),
                ),
            };
            let path = format!("{path}.{field}");
            self.notices.push(
                Notice::new(NoticeCode::Undeployable, path, message)
                    .with_remedy("Replace the resource, or remove it.")
                    .with_severity(NoticeSeverity::ErrorInV2),
            );
            return;
        };
        let config_path = format!("{path}.configuration");
        let found = check(&resource.configuration, &(kind.schema)(), &config_path);
        self.notices.extend(found.notices);
        let is_well_formed = found.violations.is_empty();
        self.violations.extend(found.violations);
        if !is_well_formed {
            return;
        }
        // Expression values are not known until the API is deployed.
        let checked = match kind.has_expressions(&resource.configuration) {
            Ok(true) => Ok(()),
            Ok(false) => (kind.parse)(&resource.configuration).map(drop),
            Err(error) => Err(error),
        };
        if let Err(error) = checked {
            self.violations
                .push(configuration_violation(error, &config_path));
        }
    }

    /// Validates an inline OpenAPI description, which its step would only load on the first
    /// request.
    pub(super) fn description(&mut self, resource: &Resource, path: &str) {
        let content = resource.configuration.get("content");
        let content = content.and_then(Value::as_str);
        if let Some(Err(reason)) = content.map(oas_validation::check_description) {
            let path = format!("{path}.configuration.content");
            let expected = "an OpenAPI description";
            self.violations
                .push(Violation::with_reason(path, &reason, expected));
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

/// Reports a step that is in a phase which its policy does not have.
pub(super) fn wrong_phase(
    step: &Step,
    policy: &dyn RegisteredPolicy,
    phase: Phase,
    path: &str,
) -> Option<Notice> {
    let phases = policy.declaration().phases;
    (!phases.contains(&phase)).then(|| {
        let message = format!("'{}' does nothing in this phase", step.policy);
        Notice::new(NoticeCode::UnusedStep, path, message)
    })
}
