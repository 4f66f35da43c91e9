//! The plans that edges serve, reduced to what selects them.

use tidegate_model::ShardingTags;
use tidegate_model::api::{Plan, PlanMode, PlanPaths, SecurityKind};
use tidegate_policies::find_security;

use crate::{
    change::{ClosedPlan, Running},
    finding::{Finding, FindingKind, Subject},
    routes::folded,
    settings::{Settings, SettingsReader, text_hash},
};

/// The served plans of an API, in the order in which an edge tries them.
pub(crate) struct ServedPlans<'a>(pub(super) Vec<ServedPlan<'a>>);

pub(crate) struct ServedPlan<'a> {
    pub(crate) plan: &'a Plan,
    /// `None` for a push plan.
    pub(super) security: Option<SecurityKind>,
    pub(super) settings: Settings,
    /// The hash of its selection rule.
    pub(super) rule: Option<u64>,
    pub(super) tags: ShardingTags,
    /// Whether every edge of the API serves it.
    is_everywhere: bool,
    /// Whether it is keyless, and an earlier plan takes all its requests.
    pub(super) is_shadowed: bool,
    pub(super) position: usize,
}

impl<'a> ServedPlans<'a> {
    pub(crate) fn of(running: Running<'a>, closed: &[ClosedPlan]) -> Self {
        let api = running.api;
        let (reader, api_tags) = (SettingsReader::new(running), folded(&api.tags));
        let mut plans = Vec::from_iter(&api.plans);
        plans.retain(|plan| plan.status.is_served() && closed.iter().all(|one| one.id != plan.id));
        plans.sort_by_key(|plan| plan.security.as_ref().map(|security| security.kind.order()));
        let mut served = Self(Vec::new());
        for (position, plan) in plans.into_iter().enumerate() {
            let security = plan
                .security
                .as_ref()
                .filter(|_| plan.mode == PlanMode::Standard);
            let settings = security.and_then(|security| {
                let schema = (find_security(security.kind.as_str())?.schema)();
                Some(reader.read(&schema, &security.configuration))
            });
            let tags = folded(&plan.tags);
            let mut one = ServedPlan {
                plan,
                security: security.map(|security| security.kind),
                settings: settings.unwrap_or_default(),
                rule: security
                    .and(plan.selection_rule.as_deref())
                    .map(|rule| text_hash(running, rule.trim())),
                is_everywhere: tags.is_empty() || tags == api_tags,
                tags,
                is_shadowed: false,
                position,
            };
            one.is_shadowed = served.replaces(&one);
            served.0.push(one);
        }
        served
    }

    /// Returns the keyless plans that requests can get.
    pub(crate) fn keyless(&self) -> impl Iterator<Item = &ServedPlan<'a>> {
        self.0
            .iter()
            .filter(|plan| plan.is_keyless() && !plan.is_shadowed)
    }

    /// Returns the plans that may have clients without a subscription. For tokens, a setting of each edge decides that.
    pub(crate) fn open_to_unsubscribed(&self) -> impl Iterator<Item = &ServedPlan<'a>> {
        self.keyless()
            .chain(self.0.iter().filter(|plan| plan.takes_tokens()))
    }

    /// Returns whether `other` is keyless, and one of these plans serves all its clients. They have no subscription to lose.
    pub(super) fn replaces(&self, other: &ServedPlan<'_>) -> bool {
        other.is_keyless() && self.keyless().any(|plan| plan.covers(other))
    }

    /// Returns this version of a plan.
    pub(super) fn find(&self, other: &ServedPlan<'_>) -> Option<&ServedPlan<'a>> {
        self.0.iter().find(|one| one.plan.id == other.plan.id)
    }

    /// Returns the earlier plans that can reject a client of `plan`: by its credential if `plan` is keyless, or by a rule that
    /// fails to evaluate.
    pub(super) fn interceptors(&self, plan: &ServedPlan<'_>) -> Vec<&ServedPlan<'a>> {
        let earlier = self
            .0
            .iter()
            .take(plan.position)
            .filter(|one| one.security.is_some());
        // A public path is served despite an invalid credential.
        let yields = plan.is_keyless() && plan.plan.restricted_paths().is_none();
        earlier
            .filter(|one| one.has_strict_rule() || (yields && !one.is_keyless()))
            .collect()
    }
}

impl ServedPlan<'_> {
    pub(super) fn is_keyless(&self) -> bool {
        self.security == Some(SecurityKind::KeyLess)
    }

    pub(crate) fn takes_tokens(&self) -> bool {
        matches!(
            self.security,
            Some(SecurityKind::Jwt | SecurityKind::OAuth2)
        )
    }

    pub(super) fn has_strict_rule(&self) -> bool {
        self.rule.is_some() && self.plan.on_expression_error.fails()
    }

    /// Returns whether its paths, rule and tags accept every request that those of `other` do.
    pub(super) fn covers(&self, other: &ServedPlan<'_>) -> bool {
        self.covers_paths(other) && self.covers_rule(other) && self.covers_edges(other)
    }

    pub(super) fn covers_paths(&self, other: &ServedPlan<'_>) -> bool {
        let has_paths = match (self.plan.restricted_paths(), other.plan.restricted_paths()) {
            (None, _) => true,
            (Some(_), None) => false,
            (Some(own), Some(other)) => other.iter().all(|path| own.contains(path)),
        };
        let excepts_served_path = self.plan.except_paths.as_ref().is_some_and(|excepted| {
            let mut listed = other.plan.paths.iter().flat_map(PlanPaths::iter);
            excepted.iter().any(|path| other.plan.has_path(path))
                || listed.any(|path| excepted.may_contain(path) && other.plan.has_path(path))
        });
        has_paths && !excepts_served_path
    }

    /// Names its paths, or else the whole API, and the exceptions.
    pub(super) fn reach(&self) -> String {
        let list = |paths: &PlanPaths| paths.iter().collect::<Vec<_>>().join(", ");
        let served = self
            .plan
            .restricted_paths()
            .map_or_else(|| "the API".to_owned(), list);
        match &self.plan.except_paths {
            Some(excepted) => format!("{served} except {}", list(excepted)),
            None => served,
        }
    }

    pub(super) fn covers_rule(&self, other: &ServedPlan<'_>) -> bool {
        self.rule.is_none() || self.rule == other.rule
    }

    pub(super) fn covers_edges(&self, other: &ServedPlan<'_>) -> bool {
        self.is_everywhere
            || (*self.tags == *other.tags && self.tags.required().is_subset(other.tags.required()))
    }

    /// Returns a finding whose sentence starts with the plan.
    pub(super) fn finding(&self, kind: FindingKind, predicate: &str) -> Finding {
        let subject = Subject::Plan(self.plan.id.clone());
        Finding::new(
            kind,
            subject,
            &format!("the plan {} {predicate}", self.plan.name),
        )
    }
}
