//! Validation of assets: the steps of shared policy groups and of the organisation's flows.

use tidegate_model::{Asset, Notice, Violation, api::ApiKind};

use super::{
    deployability::{undeployable_flow, undeployable_steps},
    expanded::{check_alone, steps_without_caller},
    findings::Findings,
};
use crate::routing::shared_policy_group::phase_of;

/// Checks the configuration of every step, enabled or not, as [`validate_api`](crate::validate_api) does.
#[must_use]
pub fn validate_asset(asset: &Asset) -> (Vec<Violation>, Vec<Notice>) {
    let mut findings = Findings {
        api: "",
        is_kafka: matches!(asset, Asset::SharedPolicyGroup(group) if group.api_kind == ApiKind::Native),
        resources: None,
        violations: Vec::new(),
        notices: Vec::new(),
    };
    match asset {
        Asset::SharedPolicyGroup(group) => {
            findings.steps(&group.steps, phase_of(group.phase), "steps");
        }
        Asset::Organization(organization) => {
            for (index, flow) in organization.flows.iter().enumerate() {
                findings.flow(flow, &format!("flows[{index}]"));
            }
        }
        Asset::Dictionary(_) => {}
    }
    findings.notices.extend(check_alone(asset));
    (findings.violations, findings.notices)
}

/// Lists the deployment blockers of an asset, as [`undeployable`](crate::undeployable) does for an
/// API.
#[must_use]
pub fn undeployable_asset(asset: &Asset) -> Vec<Violation> {
    let mut violations = Vec::new();
    match asset {
        Asset::SharedPolicyGroup(group) => {
            undeployable_steps(&group.steps, "steps", &mut violations);
        }
        Asset::Organization(organization) => {
            let flows = organization.flows.iter().enumerate();
            for (index, flow) in flows.filter(|(_, flow)| flow.enabled) {
                undeployable_flow(flow, &format!("flows[{index}]"), false, &mut violations);
            }
            violations.extend(steps_without_caller(organization));
        }
        Asset::Dictionary(_) => {}
    }
    violations
}
