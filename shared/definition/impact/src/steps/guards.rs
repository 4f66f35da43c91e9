//! Lists the protective steps of an API, with those of its shared policy groups and of the organisation.

use std::{
    cell::Cell,
    collections::{BTreeSet, HashMap},
    ptr,
    rc::Rc,
    slice,
};

use serde_json::Value;
use tidegate_model::{
    PlanId,
    api::{Flow, FlowMode, Step},
};
use tidegate_policies::{find, normalized, phases};
use tidegate_policy::{
    CallerUse, CompileContext, Phase, Placement, Protection, SecretPath, StatedLimit,
};

use super::scope::{Conditions, Scope};
use crate::{
    change::Running,
    routes::folded,
    settings::{Settings, SettingsReader, text_hash},
};

/// Limits the work on one API, which grows with the square of its steps. The unit is one comparison of two steps or flows.
const WORK_MAX: usize = 50_000_000;
const WORK_PER_STEP: usize = 500;
const WORK_PER_RIVAL: usize = 50;

/// The work that a comparison has done.
#[derive(Default)]
pub(super) struct Work(Cell<usize>);

impl Work {
    /// Returns `None` once the limit is passed.
    pub(super) fn spend(&self, amount: usize) -> Option<()> {
        self.0.set(self.0.get().saturating_add(amount));
        (self.0.get() <= WORK_MAX).then_some(())
    }
}

/// A protective step in the place where it runs.
pub(super) struct Guard<'a> {
    pub(super) rule: Rc<Rule>,
    pub(super) place: Rc<Place<'a>>,
    /// Its own, and those of its flow and of the step that names its group.
    pub(super) conditions: Conditions,
    /// The name of its shared policy group.
    pub(super) group: Option<&'a str>,
    /// The steps of its flow and those of its group, each with its own position.
    pub(super) lists: [(&'a [Step], usize); 2],
}

/// What a step enforces.
pub(super) struct Rule {
    pub(super) policy: &'static str,
    pub(super) phase: Phase,
    pub(super) protection: Protection,
    pub(super) authenticates: bool,
    pub(super) settings: Settings,
    pub(super) limits: Vec<StatedLimit>,
    /// Its wrapping keys, the current one first.
    pub(super) keys: Vec<SecretPath>,
}

/// A flow among the others of its list.
pub(super) struct Place<'a> {
    pub(super) flow: &'a Flow,
    pub(super) is_of_organization: bool,
    pub(super) scope: Rc<Scope>,
    /// The flows that can run instead, because they match better.
    pub(super) rivals: BTreeSet<Rc<Scope>>,
}

pub(super) struct Guards<'a> {
    /// Those that run for every plan.
    pub(super) general: Vec<Guard<'a>>,
    by_plan: HashMap<PlanId, Vec<Guard<'a>>>,
}

impl<'a> Guards<'a> {
    /// Returns `None` if there are too many.
    pub(super) fn of(running: Running<'a>, work: &Work) -> Option<Self> {
        let (api, mode) = (running.api, running.api.flow_execution.mode);
        let mut reader = GuardReader {
            running,
            work,
            settings: SettingsReader::new(running),
            schemas: HashMap::new(),
            rules: HashMap::new(),
        };
        let mut general = reader.flows(&api.flows, mode, false)?;
        if let Some(organization) = running.shared.organization
            && api.runs_organization_flows()
        {
            general.extend(reader.flows(&organization.flows, organization.mode, true)?);
        }
        let mut by_plan = HashMap::new();
        for plan in api.plans.iter().filter(|plan| plan.status.is_served()) {
            by_plan.insert(plan.id.clone(), reader.flows(&plan.flows, mode, false)?);
        }
        Some(Self { general, by_plan })
    }

    pub(super) fn of_plan(&self, plan: &PlanId) -> &[Guard<'a>] {
        self.by_plan
            .get(plan)
            .map(Vec::as_slice)
            .unwrap_or_default()
    }
}

struct GuardReader<'a, 'w> {
    running: Running<'a>,
    work: &'w Work,
    settings: SettingsReader<'a>,
    schemas: HashMap<&'static str, Value>,
    /// A step of a group is read once, however many flows name the group.
    rules: HashMap<(*const Step, Phase), Option<Rc<Rule>>>,
}

impl<'a> GuardReader<'a, '_> {
    fn flows(
        &mut self,
        flows: &'a [Flow],
        mode: FlowMode,
        is_of_organization: bool,
    ) -> Option<Vec<Guard<'a>>> {
        let scoped: Vec<_> = flows
            .iter()
            .filter_map(|flow| {
                let mut scope = Scope::of(self.running, flow)?;
                if is_of_organization {
                    scope.tags = folded(&flow.tags);
                }
                Some((flow, Rc::new(scope)))
            })
            .collect();
        let mut guards = Vec::new();
        for (position, (flow, scope)) in scoped.iter().cloned().enumerate() {
            let mut rivals = BTreeSet::new();
            if mode == FlowMode::BestMatch {
                for (index, (_, other)) in scoped.iter().enumerate() {
                    let wins = other
                        .score()
                        .cmp(scope.score())
                        .then(position.cmp(&index))
                        .is_gt();
                    if wins && other.overlaps(&scope) {
                        rivals.insert(Rc::clone(other));
                    }
                }
                self.work
                    .spend(scoped.len() + rivals.len() * WORK_PER_RIVAL)?;
            }
            let place = Rc::new(Place {
                flow,
                is_of_organization,
                scope,
                rivals,
            });
            for (phase, steps) in phases(flow) {
                for (index, step) in steps.iter().enumerate().filter(|(_, step)| step.enabled) {
                    guards.extend(self.expand(step, (steps, index), phase, &place)?);
                }
            }
        }
        Some(guards)
    }

    fn expand(
        &mut self,
        outer: &'a Step,
        in_flow: (&'a [Step], usize),
        phase: Phase,
        place: &Rc<Place<'a>>,
    ) -> Option<Vec<Guard<'a>>> {
        let groups = self.running.shared.groups;
        let group = outer
            .shared_policy_group()
            .filter(|_| phase != Phase::EntrypointConnect)
            .and_then(|name| groups.find(name));
        let steps = group.map_or(slice::from_ref(outer), |group| group.steps.as_slice());
        self.work.spend(steps.len() * WORK_PER_STEP)?;
        let mut guards = Vec::new();
        for (index, step) in steps.iter().enumerate().filter(|(_, step)| step.enabled) {
            let Some(rule) = self.rule(step, phase) else {
                continue;
            };
            let mut conditions = place.scope.conditions.clone();
            for step in [outer, step] {
                let of_message = step
                    .message_condition
                    .iter()
                    .filter(|_| phase.is_per_message());
                for condition in step.condition.iter().chain(of_message) {
                    self.work.spend(condition.len())?;
                    conditions.add(
                        self.running,
                        condition,
                        step.on_expression_error,
                        step.condition_mode,
                    );
                }
            }
            guards.push(Guard {
                rule,
                place: Rc::clone(place),
                conditions,
                group: group.map(|group| group.name.as_str()),
                lists: [in_flow, (steps, index)],
            });
        }
        Some(guards)
    }

    /// Returns `None` for a step that protects nothing there.
    fn rule(&mut self, step: &Step, phase: Phase) -> Option<Rc<Rule>> {
        let key = (ptr::from_ref(step), phase);
        if let Some(known) = self.rules.get(&key) {
            return known.clone();
        }
        let rule = self.read_rule(step, phase).map(Rc::new);
        self.rules.insert(key, rule.clone());
        rule
    }

    fn read_rule(&mut self, step: &Step, phase: Phase) -> Option<Rule> {
        let (api, policy) = (self.running.api, find(&step.policy)?);
        let declared = policy.declaration();
        let runs =
            declared.phases.contains(&phase) && declared.api_types.kinds().contains(&api.kind);
        if !runs || declared.protection == Protection::None {
            return None;
        }
        let configuration = normalized(&step.configuration).ok()?;
        let ctx = CompileContext {
            phase,
            environment: "",
            api: api.id.as_str(),
            files: None,
            has_strict_conditions: false,
            is_kafka: true,
        };
        // Only in this phase is an invalid step deployed, and skipped.
        if phase == Phase::EntrypointConnect && policy.compile(&configuration, &ctx).is_err() {
            return None;
        }
        let placement = Placement {
            api: Some(api.kind),
            phase: Some(phase),
            ..Placement::default()
        };
        let report = policy.check(&configuration, &placement);
        let is_routing = report.protection == Protection::Routing;
        if !report.protection.is_protective() && !is_routing && !policy.renames_topics() {
            return None;
        }
        let mut limits = policy.limits(&configuration, phase);
        for text in limits.iter_mut().flat_map(|limit| &mut limit.depends_on) {
            *text = text_hash(self.running, text).to_string();
        }
        let mut settings = if let Some(limit) = limits.first() {
            Settings::of_limit(limit)
        } else {
            let schema = self
                .schemas
                .entry(policy.name())
                .or_insert_with(|| policy.schema());
            self.settings.read(schema, &configuration)
        };
        if is_routing {
            // It hides the paths that it matches, whatever its response is.
            settings.retain_deny_lists();
        }
        Some(Rule {
            policy: policy.name(),
            phase,
            protection: report.protection,
            authenticates: matches!(
                report.caller,
                CallerUse::Establishes | CallerUse::EstablishesUnnamed
            ),
            settings,
            limits,
            keys: report.keys,
        })
    }
}

impl Guard<'_> {
    /// Returns whether both run the same policy in the same phase.
    pub(super) fn is_like(&self, other: &Guard<'_>) -> bool {
        self.rule.phase == other.rule.phase && self.rule.policy == other.rule.policy
    }

    /// Returns whether its selectors and conditions accept all that those of `other` do.
    pub(super) fn sees_all_of(&self, other: &Guard<'_>) -> bool {
        self.place.scope.covers(&other.place.scope) && self.conditions.covers(&other.conditions)
    }
}
