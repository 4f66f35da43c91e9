//! A route is claimed: no deployment takes requests from an API that the caller may not edit.
//!
//! The state machine keeps the listeners of drafts from overlapping on one host. This compares with what edges run, which
//! may differ from the drafts, and across hosts.

use std::collections::BTreeSet;

use tidegate_control_admin_core::{AdminError, lookup, write::Notices};
use tidegate_control_rights::Target;
use tidegate_model::{
    ErrorCode, Kind, Notice, NoticeCode,
    access::{Action, Permission},
    validate::ListenerClaim,
};
use tidegate_state::{
    ApiId, EnvironmentId, LiveRecord, Op, TagSet, derived::DerivedIndex as _, op::PutApi, query,
};

use super::{
    route_index::{RouteIndex, Routes},
    write::Write,
};
use crate::claims;

/// Claims that an operation adds.
struct Change<'a> {
    environment: &'a EnvironmentId,
    api: &'a str,
    claims: Vec<ListenerClaim>,
    is_draft: bool,
    /// The revision until which the API has served them. It took nothing new from what was deployed before that.
    served_until: u64,
}

pub(super) fn check(write: Write<'_>, notices: &mut Notices) -> Result<(), AdminError> {
    let mut changes = Vec::new();
    for op in write.ops {
        changes.extend(match op {
            Op::PutApi(op) => of_draft(write, op)?,
            Op::Deploy(op) => of_object(
                write,
                (&op.environment, &op.api_id),
                &op.object,
                Some((&op.tags, &op.plan_tags)),
            )?,
            Op::SetApiState(op) if op.started && !op.object.is_empty() => {
                of_object(write, (&op.environment, &op.api_id), &op.object, None)?
            }
            _ => None,
        });
    }
    changes.retain(|change| !change.claims.is_empty());
    // A write is in one environment.
    let Some(first) = changes.first() else {
        return Ok(());
    };
    let replaced: BTreeSet<&str> = write
        .ops
        .iter()
        .filter_map(|op| match op {
            Op::Deploy(op) if !op.is_candidate => Some(op.api_id.as_str()),
            Op::DeleteApi(op) => Some(op.id.as_str()),
            _ => None,
        })
        .collect();
    let index = RouteIndex::of(write.state, first.environment)?;
    for change in &changes {
        let others: BTreeSet<_> = change
            .claims
            .iter()
            .flat_map(|own| index.candidates(own))
            .collect();
        let others = others
            .into_iter()
            .filter(|api| *api != change.api && !replaced.contains(api))
            .flat_map(|api| index.versions(api))
            .filter(|(_, revision)| *revision > change.served_until);
        for other in others.flat_map(|(routes, _)| &routes.claims) {
            change
                .claims
                .iter()
                .try_for_each(|own| compare(write, &index, change, own, other, notices))?;
        }
    }
    Ok(())
}

/// A draft that took the live path of another API would keep it from being rolled back.
fn of_draft<'a>(write: Write<'_>, op: &'a PutApi) -> Result<Option<Change<'a>>, AdminError> {
    let PutApi {
        environment,
        record,
    } = op;
    if write.administers(environment)?
        || query::api(write.state, environment, &record.id)?
            .is_some_and(|before| before.value.claims == record.claims)
    {
        return Ok(None);
    }
    let claims = claims::claims_of(&lookup::document(record)?);
    Ok(Some(Change {
        environment,
        api: &record.id,
        claims,
        is_draft: true,
        served_until: 0,
    }))
}

/// `placement` has the sharding tags of the API and of its plans, unless they stay as they are.
fn of_object<'a>(
    write: Write<'_>,
    (environment, api): (&'a EnvironmentId, &'a str),
    object: &[u8],
    placement: Option<(&[String], &[TagSet])>,
) -> Result<Option<Change<'a>>, AdminError> {
    let parsed = serde_json::from_slice(object)
        .map_err(|error| AdminError::Internal(format!("a new object: {error}")))?;
    let Routes {
        mut claims,
        servers,
        ..
    } = Routes::of(&parsed);
    // Paths without a host are the usual case, and take nothing from other hosts.
    if claims.iter().all(|claim| claim.host.is_none()) && write.administers(environment)? {
        return Ok(None);
    }
    let mut served_until = 0;
    if let Some(live) = query::live(write.state, environment, "api", api)?
        && placement.is_none_or(|placement| is_within(placement, &live.value))
        && let before = Routes::of(&lookup::object(write.state, &live.value.object_hash)?)
        && before.servers == servers
    {
        if before.is_started {
            claims.retain(|claim| !before.covers(claim));
        } else if claims.iter().all(|claim| before.covers(claim)) {
            served_until = live.revision;
        }
    }
    Ok(Some(Change {
        environment,
        api,
        claims,
        is_draft: false,
        served_until,
    }))
}

/// Returns whether a version with these tags reaches no edge that the live one does not.
fn is_within((tags, plan_tags): (&[String], &[TagSet]), live: &LiveRecord) -> bool {
    let is_unconfined = live.plan_tags.contains(&TagSet::default());
    tags == live.tags
        && (is_unconfined || plan_tags.iter().all(|plan| live.plan_tags.contains(plan)))
}

fn compare(
    write: Write<'_>,
    index: &RouteIndex,
    change: &Change<'_>,
    own: &ListenerClaim,
    other: &ListenerClaim,
    notices: &mut Notices,
) -> Result<(), AdminError> {
    let (takes, loses) = if change.is_draft {
        (own.conflicts_with(other), false)
    } else {
        (
            own.takes_requests_from(other),
            other.takes_requests_from(own),
        )
    };
    if !takes && !loses {
        return Ok(());
    }
    let rights = write.principal.rights(&Target::api(
        change.environment,
        &ApiId::unchecked(&other.api_id),
    ))?;
    let holder = if rights.allows(Permission::Definition, Action::Read) {
        format!("API {:?} at {other}", other.api_name)
    } else {
        "another team's API".to_owned()
    };
    // A wildcard would get the requests of the other API while that is stopped, and keep its team from adding paths.
    let is_wildcard = own.host.as_ref().is_some_and(|host| host.starts_with('*'));
    let message = match (takes, &other.host) {
        (true, _) => format!("{own} takes requests from {holder}"),
        (false, _) if is_wildcard => format!("{own} covers the host of {holder}"),
        (false, host) => format!(
            "requests to {own} on the host {} can reach {holder} instead",
            host.as_deref().unwrap_or_default()
        ),
    };
    if (takes || is_wildcard) && !rights.allows(Permission::Definition, Action::Update) {
        let message = format!(
            "{message}, which you may not edit: choose another path, or ask an administrator to deploy it"
        );
        return Err(AdminError::Exists {
            code: ErrorCode::ClaimTaken,
            message,
        });
    }
    if !change.is_draft
        && index.may_share_clients(own, other)
        && index.may_share_clients(other, own)
    {
        notices.add(
            Kind::Api,
            change.api,
            Notice::new(NoticeCode::RouteTaken, "listeners", message),
        );
    }
    Ok(())
}
