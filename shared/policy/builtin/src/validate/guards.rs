//! Turns the findings that keep a protection from running into deployment blockers.

use tidegate_model::{
    Asset, Notice, NoticeCode, NoticeSeverity, Violation,
    api::{Api, Flow, Plan, Step},
    validate::is_within,
};
use tidegate_policy::Phase;

use super::{
    expanded::{SharedFlows, check_alone, check_expanded},
    findings::wrong_phase,
    flows::{is_guard, phases},
};
use crate::{
    configuration::field_notices,
    registry::{find, find_security},
    routing::shared_policy_group::phase_of,
};

/// The most blockers of one document.
const BLOCKERS_MAX: usize = 200;
/// The policies that cache, each with the field of its key.
const CACHE_KEYS: [(&str, &str); 2] = [("cache", "key"), ("data-cache", "cacheKey")];

/// The parts of a document that protect an API, and what the checks of policies have found.
///
/// It compiles no step, because `doctor` asks for the blockers of every deployed API.
#[derive(Debug, Default)]
pub struct Guards {
    /// The paths of the enabled steps that protect.
    steps: Vec<String>,
    /// The paths of the selectors of their flows, and of the security and the selection rules of served plans.
    selections: Vec<String>,
    /// The paths of the keys of caches, which keep the data of one client from the others.
    cache_keys: Vec<String>,
    notices: Vec<Notice>,
}

impl Guards {
    /// Collects those of an API and of its served plans.
    #[must_use]
    pub fn of_api(api: &Api) -> Self {
        let mut guards = Self {
            notices: check_expanded(api, SharedFlows::NONE).own.notices,
            ..Self::default()
        };
        for (index, plan) in api.plans.iter().enumerate() {
            if plan.status.is_served() {
                guards.add_plan(plan, &format!("plans[{index}]"));
            }
        }
        guards.add_flows(&api.flows, "flows");
        guards
    }

    /// Collects those of a shared policy group or of the organisation.
    #[must_use]
    pub fn of_asset(asset: &Asset) -> Self {
        let mut guards = Self {
            notices: check_alone(asset),
            ..Self::default()
        };
        match asset {
            Asset::SharedPolicyGroup(group) => {
                guards.add_steps(&group.steps, phase_of(group.phase), "steps");
            }
            Asset::Organization(organization) => guards.add_flows(&organization.flows, "flows"),
            Asset::Dictionary(_) => {}
        }
        guards
    }

    /// Returns a blocker for each finding that disables a guard, among its own and the `other` findings about the same
    /// document. A part that has one of the `known` blockers gets no second one.
    #[must_use]
    pub fn blockers(&self, other: &[Notice], known: &[Violation]) -> Vec<Violation> {
        let mut blockers: Vec<Violation> = Vec::new();
        for notice in self.notices.iter().chain(other) {
            let overlaps = |blocker: &Violation| {
                is_within(&blocker.path, &notice.path) || is_within(&notice.path, &blocker.path)
            };
            if blockers.len() < BLOCKERS_MAX
                && self.is_disabled_by(notice)
                && !known.iter().chain(&blockers).any(overlaps)
            {
                blockers.push(Violation::with_reason(
                    notice.path.as_str(),
                    &notice.message,
                    format!("a protection that takes effect. {}", notice.remedy),
                ));
            }
        }
        blockers
    }

    fn is_disabled_by(&self, notice: &Notice) -> bool {
        let contains_a_step = || self.steps.iter().any(|step| is_within(step, &notice.path));
        match notice.severity {
            NoticeSeverity::Warning => false,
            // One ignored option is harmless, but not an ignored list of steps or flows.
            NoticeSeverity::ErrorInV2 => notice.code == NoticeCode::NoEffect && contains_a_step(),
            NoticeSeverity::BlockerInGuard => {
                let mut parts = self
                    .steps
                    .iter()
                    .chain(&self.selections)
                    .chain(&self.cache_keys);
                parts.any(|part| is_within(&notice.path, part))
            }
        }
    }

    fn add_plan(&mut self, plan: &Plan, path: &str) {
        self.selections.push(format!("{path}.security"));
        self.selections.push(format!("{path}.selectionRule"));
        if let Some(security) = &plan.security
            && let Some(kind) = find_security(security.kind.as_str())
        {
            self.notices.extend(field_notices(
                &security.configuration,
                &(kind.schema)(),
                &format!("{path}.security.configuration"),
            ));
        }
        self.add_flows(&plan.flows, &format!("{path}.flows"));
    }

    fn add_flows(&mut self, flows: &[Flow], path: &str) {
        for (index, flow) in flows.iter().enumerate().filter(|(_, flow)| flow.enabled) {
            let before = self.steps.len();
            for (phase, steps) in phases(flow) {
                let path = format!("{path}[{index}].{}", phase.flow_field());
                self.add_steps(steps, phase, &path);
            }
            if self.steps.len() > before {
                self.selections.push(format!("{path}[{index}].selectors"));
            }
        }
    }

    fn add_steps(&mut self, steps: &[Step], phase: Phase, path: &str) {
        for (index, step) in steps.iter().enumerate() {
            let key = CACHE_KEYS
                .iter()
                .find(|(policy, _)| step.enabled && step.policy == *policy);
            self.cache_keys
                .extend(key.map(|(_, field)| format!("{path}[{index}].configuration.{field}")));
            let Some(policy) = find(&step.policy).filter(|_| step.enabled && is_guard(step)) else {
                continue;
            };
            let path = format!("{path}[{index}]");
            self.notices.extend(wrong_phase(step, policy, phase, &path));
            self.notices.extend(field_notices(
                &step.configuration,
                &policy.schema(),
                &format!("{path}.configuration"),
            ));
            self.steps.push(path);
        }
    }
}
