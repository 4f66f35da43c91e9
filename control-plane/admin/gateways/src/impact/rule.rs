//! The write rule that compares the gateways and routes of each changed tag.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_control_access::decode;
use tidegate_control_admin_core::{
    AdminError, PendingWrite, WriteRule,
    impact::{Cause, Effect, Finding, Impacts},
    lookup,
};
use tidegate_impact::FindingKind;
use tidegate_model::{
    Kind,
    document::managed_by,
    gateway::{CONTROLLER_MANAGER_PREFIX, Gateway, Route, Rule},
};
use tidegate_proto::admin::v1::ImpactFinding;
use tidegate_state::{EnvironmentId, Op, derived::DerivedIndex as _};

use super::{listeners, requests::Requests};
use crate::{
    index::{RoutingIndex, TagIndex},
    rights,
    routes_by_host::RoutesByHost,
    routes_by_path::RoutesByPath,
    served_hosts::served_hosts,
    stored::{GATEWAYS, ROUTES, object, tag_of},
};

/// The routes, parents and matches that one write compares in a tag. Beyond that a route is compared only with itself.
const COMPARISONS_MAX: usize = 2_000_000;
/// Intersecting two matches counts as this many comparisons.
const INTERSECTION_COST: usize = 20;
/// The pairs of a host and a match that are followed for one route, within that limit and beyond it.
const REQUESTS_MAX: usize = 1_024;
const REQUESTS_MIN: usize = 32;
const INCOMPLETE: &str =
    "Findings may be missing or needless, because there are too many matches to compare them all.";

/// Adds the findings about gateways and routes. It must precede the rule that rejects breaking changes.
pub struct RoutingImpact;

/// The new documents of a tag, by ID; `None` for a deletion.
#[derive(Default)]
struct Changes<'a> {
    gateways: BTreeMap<&'a str, Option<Value>>,
    routes: BTreeMap<&'a str, Option<Value>>,
}

impl WriteRule for RoutingImpact {
    fn runs_in_dry_run(&self) -> bool {
        true
    }

    fn apply(&self, write: &mut PendingWrite<'_>) -> Result<(), AdminError> {
        let mut impacts = assess(write)?;
        write.notices.impacts.append(&mut impacts);
        Ok(())
    }
}

fn assess(write: &PendingWrite<'_>) -> Result<Impacts, AdminError> {
    let mut by_tag = BTreeMap::<(&EnvironmentId, &str), Changes<'_>>::new();
    for op in write
        .prepared
        .impact
        .assumed
        .iter()
        .chain(&write.prepared.ops)
    {
        let (environment, kind, id, record) = match op {
            Op::PutDocument(op) => (&op.environment, &op.kind, &op.record.id, Some(&op.record)),
            Op::DeleteDocument(op) => (&op.environment, &op.kind, &op.id, None),
            _ => continue,
        };
        let key = (environment, tag_of(id));
        let documents = match kind.as_str() {
            kind if kind == GATEWAYS.kind => &mut by_tag.entry(key).or_default().gateways,
            kind if kind == ROUTES.kind => &mut by_tag.entry(key).or_default().routes,
            _ => continue,
        };
        documents.insert(id.as_str(), record.map(decode::<Value>).transpose()?);
    }
    let mut impacts = Impacts::new();
    for ((environment, tag), changes) in by_tag {
        let index = RoutingIndex::of(write.state, environment)?;
        if let Some(stored) = index.tags.get(tag)
            && rights::may_read(write.principal, environment, tag)?
        {
            let changed = changed_routes(stored, &changes)?;
            let (mut by_host, mut by_path) = (RoutesByHost::default(), RoutesByPath::default());
            for (id, route) in &changed {
                by_host.set(id, Some(route));
                by_path.set(id, Some(route));
            }
            let comparison = Comparison {
                write,
                environment,
                stored,
                changed,
                by_host,
                by_path,
            };
            comparison.add_gateways(&changes, &mut impacts)?;
            let mut budget = COMPARISONS_MAX;
            for (id, new) in &comparison.changed {
                comparison.add_route(id, new, &mut budget, &mut impacts)?;
            }
        }
    }
    Ok(impacts)
}

/// Returns the routes whose choice of requests or of APIs changes. A deleted one is empty.
fn changed_routes<'a>(
    stored: &TagIndex,
    changes: &Changes<'a>,
) -> Result<BTreeMap<&'a str, Route>, AdminError> {
    let mut changed = BTreeMap::new();
    for (&id, document) in &changes.routes {
        let old = serving(stored, id);
        let manager = document.as_ref().and_then(managed_by).unwrap_or_default();
        // The controller creates thousands, and reads no findings.
        if old.is_none() && manager.starts_with(CONTROLLER_MANAGER_PREFIX) {
            continue;
        }
        let new = document.as_ref().map(Route::read).transpose();
        let new = new.map_err(AdminError::Invalid)?.unwrap_or_default();
        if !old.is_some_and(|old| selects_alike(stored, old, &new)) {
            changed.insert(id, new);
        }
    }
    Ok(changed)
}

fn serving<'a>(stored: &'a TagIndex, id: &str) -> Option<&'a Route> {
    let object = &stored.routes.get(id)?.object;
    (!object.reserved).then_some(&object.route)
}

fn selects_alike(stored: &TagIndex, old: &Route, new: &Route) -> bool {
    // The index has the listener's host where the document has none.
    let attaches_alike = old.parents.len() == new.parents.len()
        && old.parents.iter().zip(&new.parents).all(|(old, new)| {
            let gateway = stored.gateways.get(&old.gateway);
            let host = gateway.and_then(|it| it.listeners.get(&old.listener)?.as_deref());
            (&old.gateway, &old.listener) == (&new.gateway, &new.listener)
                && served_hosts(old, host).eq(served_hosts(new, host))
        });
    let rules = old.rules.iter().map(|it| (&it.matches, &it.api));
    attaches_alike
        && (&old.rank, &old.namespace) == (&new.rank, &new.namespace)
        && rules.eq(new.rules.iter().map(|it| (&it.matches, &it.api)))
}

/// One tag before and after a write.
struct Comparison<'a, 'w> {
    write: &'a PendingWrite<'w>,
    environment: &'a EnvironmentId,
    stored: &'a TagIndex,
    changed: BTreeMap<&'a str, Route>,
    /// Both index `changed`.
    by_host: RoutesByHost,
    by_path: RoutesByPath,
}

/// Routes with their IDs.
type Routes<'a> = Vec<(&'a str, &'a Route)>;

impl Comparison<'_, '_> {
    /// Returns the routes that may match some of `requests`, before and after the write.
    fn candidates(&self, requests: &Requests<'_>, budget: &mut usize) -> [Routes<'_>; 2] {
        let mut ids = requests.candidates((&self.stored.by_host, &self.stored.by_path));
        ids.extend(requests.candidates((&self.by_host, &self.by_path)));
        *budget = budget.saturating_sub(ids.len());
        let before = ids
            .iter()
            .filter_map(|&id| Some((id, serving(self.stored, id)?)));
        let after = ids
            .iter()
            .filter_map(|&id| Some((id, self.changed.get(id).or(serving(self.stored, id))?)));
        [before.collect(), after.collect()]
    }

    fn add_gateways(&self, changes: &Changes<'_>, impacts: &mut Impacts) -> Result<(), AdminError> {
        for (&id, document) in &changes.gateways {
            let Some(entry) = self.stored.gateways.get(id) else {
                continue;
            };
            let old: Gateway = object(self.write.state, &entry.version.object_hash)?;
            let new = document.as_ref().map(Gateway::read).transpose();
            let new = new.map_err(AdminError::Invalid)?.unwrap_or_default();
            let unchanged =
                self.stored.routes.iter().filter(|(id, it)| {
                    !it.object.reserved && !self.changed.contains_key(id.as_str())
                });
            let routes = unchanged
                .map(|(_, it)| &it.object.route)
                .chain(self.changed.values());
            for (code, sentence) in listeners::compare(id, &old, &new, routes) {
                self.report(impacts, Kind::Gateway, id, code, &sentence);
            }
        }
        Ok(())
    }

    /// Follows the requests of both versions of a route.
    fn add_route(
        &self,
        id: &str,
        new: &Route,
        budget: &mut usize,
        impacts: &mut Impacts,
    ) -> Result<(), AdminError> {
        let old = serving(self.stored, id);
        let namespace = &old.unwrap_or(new).namespace;
        let mut followed = old.into_iter().chain([new]).flat_map(|route| {
            route.rules.iter().flat_map(move |rule| {
                Requests::of(self.stored, route, rule).map(move |it| (rule, it))
            })
        });
        let limit = match *budget {
            0 => REQUESTS_MIN,
            _ => REQUESTS_MAX,
        };
        for (rule, requests) in followed.by_ref().take(limit) {
            let routes = match *budget {
                0 => [Vec::from_iter(old.map(|it| (id, it))), vec![(id, new)]],
                _ => self.candidates(&requests, budget),
            };
            let whole = self.compare(&requests, namespace, &routes, budget)?;
            let part = match whole {
                Some((FindingKind::AccessOpens, _)) => None,
                _ => self.opened_part(&requests, rule, namespace, &routes[1], budget)?,
            };
            for (code, sentence) in whole.into_iter().chain(part) {
                self.report(impacts, Kind::Route, id, code, &sentence);
            }
        }
        if *budget == 0 || followed.next().is_some() {
            let cause = Cause::new(Kind::Route.manifest_kind(), id);
            impacts.entry(cause).or_default().missing_findings = INCOMPLETE;
        }
        Ok(())
    }

    /// Returns the finding about requests that `namespace` has served, if the rule that covers them changes.
    fn compare(
        &self,
        requests: &Requests<'_>,
        namespace: &str,
        [before, after]: &[Routes<'_>; 2],
        budget: &mut usize,
    ) -> Result<Option<(FindingKind, String)>, AdminError> {
        // Another namespace cannot take protected requests, so it gets only what this one leaves.
        let is_own = |it: &(&str, &Route)| it.1.namespace == namespace;
        let Some((old_id, old_rule)) =
            requests.winner(before.iter().copied().filter(is_own), budget)
        else {
            return Ok(None);
        };
        let own = requests.winner(after.iter().copied().filter(is_own), budget);
        let winner = own.or_else(|| requests.winner(after.iter().copied(), budget));
        let (code, change) = match (&old_rule.api, winner.map(|(id, rule)| (id, &rule.api))) {
            (_, None) => (FindingKind::RouteVanishes, "lose their rule".to_owned()),
            (Some(_), Some((by, None))) => (
                FindingKind::AccessOpens,
                format!(
                    "will need no credentials, because they go to a rule of {by} without `api`"
                ),
            ),
            (Some(from), Some((_, Some(to)))) if self.is_other_api(old_id, from, to)? => (
                FindingKind::ProtectionChanged,
                format!("no longer run the plans of the API {from:?}, but those of another"),
            ),
            _ => return Ok(None),
        };
        Ok(Some((code, format!("{requests} {change}."))))
    }

    /// Returns a finding if access opens where `requests` of `rule` overlap another rule, and only one of the two has an `api`.
    fn opened_part<'r>(
        &'r self,
        requests: &Requests<'r>,
        rule: &Rule,
        namespace: &str,
        after: &[(&'r str, &'r Route)],
        budget: &mut usize,
    ) -> Result<Option<(FindingKind, String)>, AdminError> {
        for &(_, route) in after {
            let opposite = route
                .rules
                .iter()
                .filter(|it| it.api.is_some() != rule.api.is_some());
            for other in opposite.flat_map(|it| Requests::of(self.stored, route, it)) {
                *budget = budget.saturating_sub(INTERSECTION_COST);
                if *budget == 0 {
                    return Ok(None);
                }
                let Some(part) = requests.intersection(&other, budget) else {
                    continue;
                };
                let routes = self.candidates(&part, budget);
                if let Some((FindingKind::AccessOpens, sentence)) =
                    self.compare(&part, namespace, &routes, budget)?
                {
                    return Ok(Some((FindingKind::AccessOpens, format!("some {sentence}"))));
                }
            }
        }
        Ok(None)
    }

    /// Returns whether a stored route's name `from` is bound to an API that `to` does not name after the write.
    fn is_other_api(&self, route: &str, from: &str, to: &str) -> Result<bool, AdminError> {
        let entry = self.stored.routes.get(route).filter(|_| from != to);
        let Some(id) = entry.and_then(|it| it.object.apis.get(from)) else {
            return Ok(false);
        };
        let prepared = &*self.write.prepared;
        let mut ops = prepared.impact.assumed.iter().chain(&prepared.ops);
        if ops.any(|op| matches!(op, Op::PutApi(op) if op.record.id == *id && op.record.name == to))
        {
            return Ok(false);
        }
        let named = lookup::existing(lookup::api(self.write.state, self.environment, to))?;
        Ok(named.is_none_or(|api| api.value.id != *id))
    }

    fn report(
        &self,
        impacts: &mut Impacts,
        kind: Kind,
        id: &str,
        code: FindingKind,
        sentence: &str,
    ) {
        let cause = Cause::new(kind.manifest_kind(), id);
        let is_guarded = self.write.prepared.impact.guarded.contains(&cause);
        let assessment = impacts.entry(cause).or_default();
        assessment.needs_allow_breaking = is_guarded;
        assessment.add(Finding {
            fields: ImpactFinding {
                code: code.as_str().to_owned(),
                message: format!("{kind} {id}: {sentence}"),
                breaking: true,
                ..ImpactFinding::default()
            },
            effect: Effect::Other,
            has_more_applications: false,
            counts_requests: false,
            is_draft: false,
        });
    }
}
