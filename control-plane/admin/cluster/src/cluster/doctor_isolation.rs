//! What is stored and keeps working, but the rules between teams would reject today.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::OnceLock,
};

use tidegate_control_admin_core::{AdminError, asset_kinds::stored_kind, paging};
use tidegate_control_admin_monitoring::notifiers;
use tidegate_control_rights::{Membership, Target, USERS};
use tidegate_model::{
    FindingCode,
    asset::AssetKind,
    validate::{ListenerClaim, is_preferred_host, without_port},
};
use tidegate_proto::admin::v1::{Finding, finding::Severity};
use tidegate_state::{
    ApiId, AssetSharing, Collection as _, EnvironmentId, StateReader,
    derived::{DerivedIndex, Source},
    query,
};

use super::{
    doctor::{CheckContext, CheckResult, finding},
    doctor_indexes::{Names, Overlaps},
};

/// Maximum findings of one check. The last one counts the rest.
const FINDINGS_MAX: usize = 50;
const PAGE: usize = 200;

/// The findings until the next change of any resource: owners, rights and tokens all affect them.
#[derive(Clone, Default)]
struct CachedFindings(OnceLock<[Vec<Finding>; 4]>);

impl DerivedIndex for CachedFindings {
    type Scope = str;
    type Error = AdminError;

    fn sources(_: &str) -> Vec<Source> {
        Source::all().into()
    }

    fn refresh(&mut self, _: &dyn StateReader, _: &str, _: &str) -> Result<(), AdminError> {
        self.0.take();
        Ok(())
    }

    fn build(_: &dyn StateReader, _: &str) -> Result<Self, AdminError> {
        Ok(Self::default())
    }
}

pub(super) fn check(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    found.extend(findings(context.state)?.into_iter().flatten());
    Ok(())
}

/// Returns the findings of each check, in all environments.
pub fn findings(state: &dyn StateReader) -> Result<[Vec<Finding>; 4], AdminError> {
    let cached = CachedFindings::of(state, "")?;
    if let Some(found) = cached.0.get() {
        return Ok(found.clone());
    }
    let found = find_all(state)?;
    Ok(cached.0.get_or_init(|| found).clone())
}

fn find_all(state: &dyn StateReader) -> Result<[Vec<Finding>; 4], AdminError> {
    let mut found = <[Vec<Finding>; 4]>::default();
    for environment in query::environments(state, None, query::PAGE_MAX)?.items {
        let environment = &environment.value.id;
        found[0].extend(overlaps(state, environment)?);
        found[1].extend(collisions(state, environment)?);
        found[2].extend(unowned_assets(state, environment)?);
        found[3].extend(notifiers::orphaned(state, environment)?.into_iter().map(|(name, author)| {
            let message = format!("in {environment}, the notifier {name:?} was stored by {author}, who is gone or may not read what it sends");
            finding(Severity::Warning, FindingCode::NotifierOrphaned, message, "check its destination, then delete it, or change it to become its author")
        }));
    }
    for findings in &mut found {
        findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
        let more = findings.len().saturating_sub(FINDINGS_MAX);
        findings.truncate(FINDINGS_MAX);
        if let Some(last) = findings.last_mut().filter(|_| more > 0) {
            last.message += &format!("; and {more} more like it");
        }
    }
    Ok(found)
}

/// Objects of one owner are likely to overlap on purpose.
fn severity<'a>(
    state: &dyn StateReader,
    targets: impl IntoIterator<Item = &'a Target>,
) -> Result<Severity, AdminError> {
    let mut owners = BTreeSet::new();
    for target in targets {
        owners.insert(Membership::primary_owner(state, target)?.map(|(owner, _)| owner.member));
    }
    Ok(if owners.len() > 1 {
        Severity::Warning
    } else {
        Severity::Notice
    })
}

fn overlaps(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<Finding>, AdminError> {
    let index = Overlaps::of(state, environment)?;
    let mut by_host = BTreeMap::<Option<&str>, Vec<&ListenerClaim>>::new();
    for claim in index.claims() {
        by_host
            .entry(claim.host.as_deref())
            .or_default()
            .push(claim);
    }
    by_host
        .values_mut()
        .for_each(|claims| claims.sort_by_key(|claim| &claim.path));
    let hosts = by_host.keys().copied().flatten();
    let wildcards: Vec<_> = hosts.filter(|host| host.starts_with('*')).collect();
    let mut pairs = BTreeSet::new();
    for (host, claims) in &by_host {
        let mut wider = BTreeSet::from([None, host.map(without_port)]);
        let is_wider = |wildcard: &&str| host.is_some_and(|host| is_preferred_host(host, wildcard));
        wider.extend(wildcards.iter().copied().filter(is_wider).map(Some));
        let wider = wider
            .iter()
            .filter(|other| *other != host)
            .filter_map(|other| by_host.get(other))
            .flatten();
        let across = wider.flat_map(|other| claims.iter().map(move |own| (*own, *other)));
        // In this order a path follows its prefix.
        let within = claims.iter().skip(1).copied().zip(claims.iter().copied());
        pairs.extend(across.chain(within).filter(|(own, other)| {
            own.api_id != other.api_id
                && own.takes_requests_from(other)
                && index.routes.may_share_clients(own, other)
        }));
    }
    let describe = |(own, other): (&ListenerClaim, &ListenerClaim)| {
        let targets =
            [own, other].map(|claim| Target::api(environment, &ApiId::unchecked(&claim.api_id)));
        let message = format!(
            "in {environment}, API {:?} at {own} takes requests from API {:?} at {other}",
            own.api_name, other.api_name
        );
        Ok(finding(
            severity(state, &targets)?,
            FindingCode::RoutesOverlap,
            message,
            "unless that is intended, give one of them another host or path, and deploy it",
        ))
    };
    pairs.into_iter().map(describe).collect()
}

fn collisions(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<Finding>, AdminError> {
    let describe = |(text, targets): (&String, Vec<Target>)| {
        let listed: Vec<_> = targets.iter().map(ToString::to_string).collect();
        let message = format!(
            "in {environment}, {text:?} identifies {}",
            listed.join(" and ")
        );
        let remedy =
            "change the name or the cross ID of one, or delete it: a lookup finds the ID first";
        Ok(finding(
            severity(state, &targets)?,
            FindingCode::NamesCollide,
            message,
            remedy,
        ))
    };
    Names::of(state, environment)?
        .collisions(environment)
        .map(describe)
        .collect()
}

fn unowned_assets(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<Finding>, AdminError> {
    let mut unspecified = Vec::new();
    let mut findings = Vec::new();
    if USERS
        .names(state, EnvironmentId::NONE, None, 1)?
        .items
        .is_empty()
    {
        return Ok(findings);
    }
    for kind in AssetKind::ALL.map(stored_kind) {
        paging::for_each(
            |after| kind.list(state, environment, after, PAGE),
            |found| {
                let is_unspecified = found.value.sharing() == AssetSharing::Unspecified;
                unspecified.extend(
                    Target::asset(kind, environment, &found.value.id).filter(|_| is_unspecified),
                );
            },
        )?;
    }
    for target in unspecified {
        if Membership::primary_owner(state, &target)?.is_none() {
            let message = format!(
                "in {environment}, {target} has no owner: the roles of the environment decide who changes it"
            );
            let remedy = "tidegate member transfer NAME --policy-group ID, or --dictionary ID";
            findings.push(finding(
                Severity::Notice,
                FindingCode::AssetUnowned,
                message,
                remedy,
            ));
        }
    }
    Ok(findings)
}
