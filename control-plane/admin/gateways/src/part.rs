//! The pieces in which routes are compared, because their hosts and matches differ in age.

use tidegate_model::gateway::{Match, Parent, Route, Rule};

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
