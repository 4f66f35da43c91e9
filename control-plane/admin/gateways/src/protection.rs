//! Keeps a rule with an API from taking the requests that a rule of another namespace protects. The first that is stored wins.
//!
//! Rules without an API need no check here: edges hold them back for each request.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::{
    ErrorCode,
    api::RouteListener,
    gateway::{Match, Parent, Route, RouteObject, Rule, overlaps},
};
use tidegate_state::ApiId;

use crate::{
    index::api_of,
    protected_routes::{ProtectedRoutes, hosts, is_protected},
    references::Resolver,
};

/// Checks the routes of one write, in their order.
pub(crate) struct Protection<'a> {
    resolver: Resolver<'a>,
    deleted: &'a BTreeSet<&'a str>,
    /// The earlier routes of the write, which replace their stored versions.
    written: BTreeMap<&'a str, RouteObject>,
    written_protected: ProtectedRoutes,
}

impl<'a> Protection<'a> {
    pub(crate) fn new(resolver: Resolver<'a>, deleted: &'a BTreeSet<&'a str>) -> Self {
        Self {
            resolver,
            deleted,
            written: BTreeMap::new(),
            written_protected: ProtectedRoutes::default(),
        }
    }

    /// Adds the next route of the write, or rejects it.
    pub(crate) fn admit(&mut self, id: &'a str, object: RouteObject) -> Result<(), AdminError> {
        if is_protected(&object.route) {
            let stored = self.resolver.index.route(id).map(|it| &it.object.route);
            for part in newly_protected(&object.route, stored) {
                let part = RouteObject {
                    route: part,
                    apis: object.apis.clone(),
                };
                self.check(id, &part)?;
            }
        }
        self.written_protected.set(id, Some(&object.route));
        self.written.insert(id, object);
        Ok(())
    }

    fn check(&self, id: &str, part: &RouteObject) -> Result<(), AdminError> {
        let route = &part.route;
        let tag = self.resolver.index.tags.get(&route.tag);
        let mut others = tag
            .map(|it| it.foreign_protected(route))
            .unwrap_or_default();
        others.retain(|(other, _)| {
            *other != id && !self.deleted.contains(*other) && !self.written.contains_key(*other)
        });
        for other in self.written_protected.sharing_hosts(route) {
            let found = self.written.get(other.as_str());
            let foreign = found.filter(|it| it.route.namespace != route.namespace);
            others.extend(foreign.map(|it| (other.as_str(), it)));
        }
        let mut checked = BTreeSet::new();
        for (other_id, other) in others {
            for overlap in overlaps(route, &other.route) {
                let api = api_of(other, overlap.protected_rule);
                if checked.insert(api) && !self.consents(api, route)? {
                    let rule = route
                        .rules
                        .get(overlap.rule)
                        .and_then(|it| it.name.as_deref());
                    let message = format!(
                        "{} of the route {id:?} may match requests that the route {other_id:?} protects, whose API does not allow \
                         the namespace {:?}: use another host or path, or ask for that API's consent",
                        rule.unwrap_or_default(),
                        route.namespace
                    );
                    return Err(AdminError::precondition(
                        ErrorCode::ProtectedRequests,
                        message,
                    ));
                }
            }
            if self.takes_from(other, part)? {
                let message = format!(
                    "the route {other_id:?} may take requests that the route {id:?} protects, whose API does not allow \
                     the namespace {:?}: use another host or path, or allow that namespace",
                    other.route.namespace
                );
                return Err(AdminError::precondition(
                    ErrorCode::ProtectedRequests,
                    message,
                ));
            }
        }
        Ok(())
    }

    /// Whether a rule of `earlier` would serve requests of `later` under another API, without consent. Its own API could
    /// allow every namespace just to get those requests, with their keys.
    fn takes_from(&self, earlier: &RouteObject, later: &RouteObject) -> Result<bool, AdminError> {
        let mut checked = BTreeSet::new();
        for overlap in overlaps(&earlier.route, &later.route) {
            let api = api_of(later, overlap.protected_rule);
            if overlap.precedes
                && api_of(earlier, overlap.rule).is_some_and(|taker| Some(taker) != api)
                && checked.insert(api)
                && !self.consents(api, &earlier.route)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn consents(&self, api: Option<&ApiId>, route: &Route) -> Result<bool, AdminError> {
        let Some(api) = api else { return Ok(false) };
        let deployed = lookup::live_object(self.resolver.state, self.resolver.environment, api)?;
        let listener = deployed.and_then(|it| RouteListener::of_definition(&it.definition));
        Ok(listener.is_some_and(|it| it.allows(&route.tag, &route.namespace)))
    }
}

/// Returns what `route` protects and its `stored` version does not: all matches on new hosts, and new matches on the other hosts.
fn newly_protected(route: &Route, stored: Option<&Route>) -> [Route; 2] {
    let stored = stored.filter(|it| it.namespace == route.namespace);
    let rules = stored.into_iter().flat_map(|it| &it.rules);
    let old_matches: HashSet<Match> = rules
        .filter(|it| it.api.is_some())
        .flat_map(|it| it.effective_matches().into_owned())
        .collect();
    let (old, new) = (stored.map(hosts).unwrap_or_default(), hosts(route));
    [
        protected_part(route, &(&new - &old), &HashSet::new()),
        protected_part(route, &(&new & &old), &old_matches),
    ]
}

/// Returns the protected rules of `route` on some of its hosts. Each is named by its position in `route`.
fn protected_part(
    route: &Route,
    hosts: &BTreeSet<(&str, Option<&str>)>,
    exempt: &HashSet<Match>,
) -> Route {
    let parents = hosts.iter().map(|&(gateway, host)| Parent {
        gateway: gateway.to_owned(),
        listener: String::new(),
        hosts: Vec::from_iter(host.map(str::to_owned)),
    });
    let rules = route.rules.iter().enumerate().filter_map(|(index, rule)| {
        let mut matches = rule.effective_matches().into_owned();
        matches.retain(|it| rule.api.is_some() && !exempt.contains(it));
        if matches.is_empty() {
            return None;
        }
        Some(Rule {
            name: Some(format!("rules[{index}]")),
            matches,
            api: rule.api.clone(),
            ..Rule::default()
        })
    });
    Route {
        tag: route.tag.clone(),
        namespace: route.namespace.clone(),
        parents: parents.collect(),
        rank: route.rank.clone(),
        rules: rules.collect(),
    }
}
