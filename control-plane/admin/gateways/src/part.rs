//! The pieces in which routes are compared, because their hosts and matches differ in age.

use tidegate_model::gateway::{Exemption, Match, Parent, Route, Rule, host_intersection, host_key};

/// Some hosts and matches of a route. It has no rank, because an edit can change that without becoming new.
#[derive(Default)]
pub(crate) struct Part {
    pub route: Route,
    /// The position of each rule in the whole route.
    pub positions: Vec<usize>,
}

impl Part {
    pub(crate) fn add_host(&mut self, gateway: &str, host: Option<&str>) {
        self.route.parents.push(Parent {
            gateway: gateway.to_owned(),
            listener: String::new(),
            hosts: Vec::from_iter(host.map(str::to_owned)),
        });
    }

    pub(crate) fn add_rule(&mut self, position: usize, rule: &Rule, matches: Vec<Match>) {
        self.positions.push(position);
        self.route.rules.push(Rule {
            api: rule.api.clone(),
            suspended: rule.suspended,
            matches,
            ..Rule::default()
        });
    }
}

/// One match of a rule on one host.
pub(crate) struct HostedMatch<'a> {
    pub gateway: &'a str,
    pub host: Option<&'a str>,
    pub rule: &'a Rule,
    /// That of the rule in its route.
    pub position: usize,
    pub condition: Match,
    /// Its sequence number.
    pub number: u64,
}

impl HostedMatch<'_> {
    pub(crate) fn may_intersect(&self, other: &Self) -> bool {
        self.gateway == other.gateway
            && self
                .host
                .zip(other.host)
                .is_none_or(|(one, other)| host_intersection(one, other).is_some())
            && self.condition.may_intersect(&other.condition)
    }

    /// Whether it is the earlier match of an exemption, as a match of `namespace`.
    pub(crate) fn is_exempted_by(&self, exemption: &Exemption, namespace: &str) -> bool {
        exemption
            .namespace
            .as_deref()
            .is_none_or(|it| it == namespace)
            && exemption.gateway == self.gateway
            && exemption.host == host_key(self.host)
            && exemption.earlier == self.condition
    }

    /// Returns it as a part with its number.
    pub(crate) fn part(&self) -> (u64, Part) {
        let mut part = Part::default();
        part.add_host(self.gateway, self.host);
        part.add_rule(self.position, self.rule, vec![self.condition.clone()]);
        (self.number, part)
    }
}
