//! The [`Seniority`] that a route takes from earlier versions and from reservations.

use tidegate_model::gateway::{Rule, host_key};

use crate::{
    binding::{BoundRoute, NEXT},
    seniority::Seniority,
};

impl BoundRoute<'_> {
    /// Returns what its bound rules inherit from those of `predecessors`.
    pub(crate) fn inherit(self, predecessors: &[BoundRoute<'_>]) -> Vec<Seniority> {
        let sources = Vec::from_iter(predecessors.iter().flat_map(|it| it.history()));
        self.seniority().inherit(&sources)
    }

    /// Returns what its suspended rules keep of the place that they had in the version `before`.
    pub(crate) fn inherit_suspended(self, before: BoundRoute<'_>) -> Vec<Seniority> {
        let mut sources = before.history();
        // The route has inherited the others already.
        sources.retain_mut(|it| !std::mem::replace(&mut it.was_suspended, true));
        self.seniority_of(|rule, _| rule.suspended)
            .inherit(&sources)
    }

    /// Returns all that a reservation inherits from the version `before`. A superseded match stays earlier only than plain rules.
    pub(crate) fn inherit_superseded(self, before: BoundRoute<'_>) -> Vec<Seniority> {
        let mut sources = self.history();
        for mut source in before.history() {
            source.was_suspended = true;
            sources.push(source);
        }
        self.seniority_of(|_, _| true).inherit(&sources)
    }

    /// Returns since when the route has protected its requests.
    fn history(self) -> Vec<Seniority> {
        let current = self.seniority();
        let inherited = self
            .binding
            .inherited
            .iter()
            .map(|it| match it.was_suspended {
                true => it.clone(),
                false => it.within(&current),
            });
        let mut history = Vec::from_iter(inherited);
        history.push(current);
        history
    }

    fn seniority(self) -> Seniority {
        self.seniority_of(|rule, number| number < NEXT && self.object.api_of(rule).is_some())
    }

    fn seniority_of(self, select: impl Fn(&Rule, u64) -> bool) -> Seniority {
        let mut seniority = Seniority::default();
        for ((gateway, host), number) in self.hosts() {
            seniority.add_host(gateway, host_key(host), number);
        }
        for one in self
            .numbered_matches()
            .filter(|it| select(it.rule, it.number))
        {
            seniority.add_match(one.condition, one.number);
        }
        seniority
    }
}
