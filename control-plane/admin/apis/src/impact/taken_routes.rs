//! Finds the running APIs that lose requests to another API's more specific host.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_control_admin_core::{
    AdminError, DraftSummary, PendingWrite,
    definition::PlanStage,
    impact::{Cause, Impacts},
};
use tidegate_impact::{Clients, Finding, FindingKind, Subject};
use tidegate_model::{Kind, api::SecurityKind, validate::ListenerClaim};
use tidegate_state::{ApiId, ApiRecord, derived::DerivedIndex as _, query};

use super::{
    audience::Audience,
    compare::{ApiChange, Comparison},
};
use crate::{claims::claims_of, isolation::RouteIndex};

/// The claims of each changed API after a write, by its ID.
type Claims<'a> = BTreeMap<&'a str, Vec<ListenerClaim>>;

pub(super) fn assess(
    write: &PendingWrite<'_>,
    comparison: &Comparison<'_>,
    changes: &[(&ApiId, ApiChange<'_>)],
    budget: &mut usize,
    impacts: &mut Impacts,
) -> Result<(), AdminError> {
    let (state, environment) = (comparison.state, comparison.environment);
    let mut next = Claims::new();
    for (id, change) in changes {
        if change.is_deleted || (change.is_stopped && !change.is_started) {
            next.insert(id.as_str(), Vec::new());
        } else if let Some(definition) = comparison.next_definition(*change)? {
            next.insert(id.as_str(), claims_of(&definition.document));
        }
    }
    if next.values().flatten().all(|claim| claim.host.is_none()) {
        return Ok(());
    }
    let index = RouteIndex::of(state, environment)?;
    for (id, claims) in &next {
        let cause = Cause::new(Kind::Api.manifest_kind(), id);
        for claim in claims {
            for holder in holders(&index, &next, id, claim) {
                let Some(api) = query::api(state, environment, &ApiId::unchecked(holder))? else {
                    continue;
                };
                let finding = Audience::read(write, environment, &api.value, budget)?
                    .describe(loss(&api.value, claim)?);
                let assessment = impacts.entry(cause.clone()).or_default();
                assessment.needs_allow_breaking |=
                    finding.fields.breaking && comparison.scope.guarded.contains(&cause);
                assessment.add(finding);
            }
        }
    }
    Ok(())
}

/// Returns the APIs that keep a route from which `claim` of the API `taker` starts to take requests.
fn holders<'a>(
    index: &'a RouteIndex,
    next: &Claims<'_>,
    taker: &str,
    claim: &ListenerClaim,
) -> BTreeSet<&'a str> {
    if index
        .versions(taker)
        .iter()
        .any(|(routes, _)| routes.covers(claim))
    {
        return BTreeSet::new();
    }
    let loses = |claims: &[ListenerClaim]| {
        claims.iter().any(|other| {
            claim.takes_requests_from(other)
                && !claim.conflicts_with(other)
                && index.may_share_clients(claim, other)
        })
    };
    let mut found = index.candidates(claim);
    found.retain(|id| {
        *id != taker
            && next.get(*id).is_none_or(|claims| loses(claims))
            && index
                .versions(id)
                .iter()
                .any(|(routes, _)| routes.is_started && loses(&routes.claims))
    });
    found
}

fn loss(api: &ApiRecord, claim: &ListenerClaim) -> Result<Finding, AdminError> {
    let clause = format!("requests for {claim} go to another API");
    let mut finding = Finding::new(
        FindingKind::RouteVanishes,
        Subject::Route(claim.to_string()),
        &clause,
    );
    let subscribed = [SecurityKind::ApiKey.as_str(), SecurityKind::Mtls.as_str()];
    let draft = DraftSummary::of(api)?;
    if draft
        .plans
        .iter()
        .all(|plan| plan.stage == PlanStage::Closed || subscribed.contains(&plan.security.as_str()))
    {
        finding.clients = Clients::Subscribers;
    }
    Ok(finding.breaking(true))
}
