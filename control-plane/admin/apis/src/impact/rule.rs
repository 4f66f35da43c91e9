//! The write rule that finds the affected APIs, and rejects a breaking change that needs consent.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tidegate_control_admin_core::{
    AdminError, CheckRule, PendingWrite,
    asset_kinds::asset_kind,
    impact::{Cause, ImpactScope, Impacts, describe},
    write::Notices,
};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_impact::{Finding, FindingKind};
use tidegate_model::{ErrorCode, Kind};
use tidegate_proto::admin::v1::ImpactFinding;
use tidegate_state::{ApiId, ApiRecord, AssetKind, EnvironmentId, Op, query};

use super::{
    audience::{self, Audience},
    compare::{ApiChange, Comparison},
    credentials,
    rejected::{self, Served},
    taken_routes, transfer,
    versions::SharedAssets,
};
use crate::assets::{
    Changes, changes_of, dependent_apis, possible_readers, readers, varied_sample,
};

/// The findings that a rejection quotes, and the characters of each. Its message travels in a header.
const QUOTED_MAX: usize = 5;
const QUOTED_CHARS_MAX: usize = 300;

/// The dependent APIs that one write compares, and those that it compares for each asset beyond that or in a withdrawal.
/// They apply only where findings cannot reject the write.
const DEPENDENTS_MAX: usize = 250;
const DEPENDENTS_MIN: usize = 10;

const SAMPLED: &str =
    "Findings may be missing, because only a sample of the many dependent APIs was compared.";
const FAILED: &str =
    "The impact is unknown, because the comparison has failed. The node's log has the cause.";

/// Reports the impact of every write, as its `ImpactScope` asks. It also judges the findings of earlier rules.
pub struct ChangeImpact(pub Option<Arc<EdgeDirectory>>);

/// An API that a write changes, or whose assets it changes.
#[derive(Default)]
struct Affected<'a> {
    change: ApiChange<'a>,
    /// The findings are reported with the first.
    causes: Vec<Cause>,
}

type AffectedApis<'a> = BTreeMap<ApiId, Affected<'a>>;

impl CheckRule for ChangeImpact {
    fn check(&self, write: &PendingWrite<'_>, notices: &mut Notices) -> Result<(), AdminError> {
        let mut impacts = match assess(write, self.0.as_ref()) {
            Err(deferred @ AdminError::Deferred(_)) => return Err(deferred),
            // Findings that only inform must not prevent a write, least of all the one that repairs or stops an API.
            Err(error)
                if write.prepared.impact.guarded.is_empty()
                    && write.prepared.impact.kept_closed.is_empty()
                    && !write.prepared.ops.is_empty() =>
            {
                tracing::warn!(?error, "cannot find the impact of a write");
                unknown(&write.prepared.ops)
            }
            impacts => impacts?,
        };
        reject_unreadable_waves(&write.prepared.ops, &impacts)?;
        impacts.append(&mut notices.impacts);
        if !write.prepared.impact.is_preview {
            let guarded = impacts
                .values()
                .filter(|impact| impact.needs_allow_breaking);
            reject_breaking(guarded.flat_map(|impact| impact.render().findings))?;
        }
        notices.impacts = impacts;
        Ok(())
    }
}

/// Fails if the first wave of a rollout would store records that the other edges cannot decrypt.
fn reject_unreadable_waves(ops: &[Op], impacts: &Impacts) -> Result<(), AdminError> {
    let causes = ops.iter().filter_map(|op| match op {
        Op::Deploy(op) if op.is_candidate && op.rollback_of == 0 => {
            Some(Cause::new(Kind::Api.manifest_kind(), &op.api_id))
        }
        Op::DeployAsset(op) if op.is_candidate => {
            Some(Cause::new(asset_kind(op.kind()).manifest_kind(), &op.id))
        }
        _ => None,
    });
    let mut findings = causes
        .filter_map(|cause| impacts.get(&cause))
        .flat_map(|impact| &impact.findings);
    let code = FindingKind::EncryptionStarts.as_str();
    if findings.any(|finding| finding.fields.breaking && finding.fields.code == code) {
        let message = "edges outside the first wave could not decrypt its records: deploy the change to `subscribe` first, \
                       and then that to `publish`";
        return Err(AdminError::precondition(
            ErrorCode::RolloutNotPossible,
            message,
        ));
    }
    Ok(())
}

/// Fails if one of the findings is breaking.
pub fn reject_breaking(findings: impl Iterator<Item = ImpactFinding>) -> Result<(), AdminError> {
    let mut breaking = findings.filter(|finding| finding.breaking);
    let mut quoted: Vec<_> = breaking
        .by_ref()
        .take(QUOTED_MAX)
        .map(|finding| {
            describe(&finding)
                .chars()
                .take(QUOTED_CHARS_MAX)
                .collect::<String>()
        })
        .collect();
    if quoted.is_empty() {
        return Ok(());
    }
    quoted.extend(breaking.next().map(|_| "A dry run lists more.".to_owned()));
    let message = format!(
        "a breaking change needs `--allow-breaking`: {}",
        quoted.join(" ")
    );
    Err(AdminError::precondition(ErrorCode::BreakingChange, message))
}

fn needs_consent(scope: &ImpactScope, causes: &[Cause], finding: &ImpactFinding) -> bool {
    let opens_access = FindingKind::opens_access(&finding.code);
    let rejects = |cause| {
        scope.guarded.contains(cause) || (opens_access && scope.kept_closed.contains(cause))
    };
    finding.breaking && causes.iter().any(rejects)
}

fn assess(
    write: &PendingWrite<'_>,
    edges: Option<&Arc<EdgeDirectory>>,
) -> Result<Impacts, AdminError> {
    let (state, scope) = (write.state, &write.prepared.impact);
    if let Some(plans) = &scope.transfer {
        return transfer::assess(write, plans);
    }
    let ops = || scope.assumed.iter().chain(&write.prepared.ops);
    let mut apis = changed_apis(ops(), scope.includes_drafts || scope.closed_plan.is_some());
    let (mut deployed, mut all) = (
        changes_of(ops(), false),
        changes_of(ops(), scope.includes_drafts),
    );
    let (mut impacts, mut budget) = (Impacts::new(), audience::budget(write));
    let limit = if write.call.is_withdrawal() {
        DEPENDENTS_MIN
    } else {
        DEPENDENTS_MAX
    };
    let environments: BTreeSet<_> = apis.keys().chain(all.keys()).copied().collect();
    for environment in environments {
        let assets = |changes| SharedAssets::new(state, environment, changes);
        let comparison = Comparison {
            state,
            environment,
            scope,
            before: assets(Changes::new())?,
            deployed: assets(deployed.remove(environment).unwrap_or_default())?,
            after: assets(all.remove(environment).unwrap_or_default())?,
        };
        let mut affected = apis.remove(environment).unwrap_or_default();
        let changes: Vec<_> = affected.iter().map(|(id, api)| (id, api.change)).collect();
        taken_routes::assess(write, &comparison, &changes, &mut budget, &mut impacts)?;
        for cause in add_dependents(&comparison, &mut affected, limit)? {
            impacts.entry(cause).or_default().missing_findings = SAMPLED;
        }
        for (id, Affected { change, causes }) in affected {
            let Some(stored) = query::api(state, environment, &id)? else {
                continue;
            };
            let findings = findings(write, edges, &comparison, &stored.value, change)?;
            let Some(cause) = causes.first().filter(|_| !findings.is_empty()) else {
                continue;
            };
            let audience = Audience::read(write, environment, &stored.value, &mut budget)?;
            let assessment = impacts.entry(cause.clone()).or_default();
            for finding in findings {
                let mut finding = audience.describe(finding);
                // The analytics of an API cannot be queried once it is deleted.
                finding.counts_requests &= scope.is_preview || !change.is_deleted;
                finding.is_draft = scope.includes_drafts
                    && !scope.is_preview
                    && change.deployment.is_none()
                    && !change.is_deleted;
                assessment.needs_allow_breaking |= needs_consent(scope, &causes, &finding.fields);
                assessment.add(finding);
            }
        }
    }
    for op in ops().filter(|_| scope.includes_drafts) {
        if let Op::PutApplication(op) = op {
            credentials::assess(write, op, &mut impacts)?;
        }
    }
    Ok(impacts)
}

/// Compares a new version with the deployment, or with what edges run if they reject that.
fn findings(
    write: &PendingWrite<'_>,
    edges: Option<&Arc<EdgeDirectory>>,
    comparison: &Comparison<'_>,
    api: &ApiRecord,
    change: ApiChange<'_>,
) -> Result<Vec<Finding>, AdminError> {
    let found = comparison.findings(api, change, Served::Deployment)?;
    let has_new_version = change.deployment.is_some() || change.draft.is_some();
    // Listing the edges takes a round trip to each node.
    let is_worth_listing = has_new_version
        && !write.call.is_withdrawal()
        && found.iter().any(|finding| finding.breaking);
    let Some(edges) = edges.filter(|_| is_worth_listing) else {
        return Ok(found);
    };
    match rejected::served(write, edges, comparison.environment, &api.id)? {
        Served::Deployment => Ok(found),
        served => comparison.findings(api, change, served),
    }
}

fn changed_apis<'a>(
    ops: impl Iterator<Item = &'a Op>,
    includes_drafts: bool,
) -> BTreeMap<&'a EnvironmentId, AffectedApis<'a>> {
    let mut all = BTreeMap::<_, AffectedApis<'a>>::new();
    for op in ops {
        let (environment, id) = match op {
            // Pruning empties a draft before it deletes the API.
            Op::PutApi(op) if includes_drafts && !op.record.document.is_empty() => {
                (&op.environment, &op.record.id)
            }
            Op::Deploy(op) => (&op.environment, &op.api_id),
            Op::SetApiState(op) if includes_drafts || !op.started => (&op.environment, &op.api_id),
            Op::DeleteApi(op) => (&op.environment, &op.id),
            _ => continue,
        };
        let Affected { change, causes } = all
            .entry(environment)
            .or_default()
            .entry(id.clone())
            .or_default();
        *causes = vec![Cause::new(Kind::Api.manifest_kind(), id)];
        match op {
            Op::PutApi(op) => {
                change.draft = Some(&op.record);
                change.is_stopped |= !op.record.started;
                change.is_started |= op.record.started;
            }
            Op::Deploy(op) => change.deployment = Some(op),
            Op::DeleteApi(_) => change.is_deleted = true,
            Op::SetApiState(op) if op.started => change.is_started = true,
            _ => change.is_stopped = true,
        }
    }
    all
}

/// Adds the APIs that run or read a changed asset. Returns the unguarded assets that have more than `limit` leaves room for.
fn add_dependents(
    comparison: &Comparison<'_>,
    affected: &mut AffectedApis<'_>,
    mut limit: usize,
) -> Result<Vec<Cause>, AdminError> {
    let (state, environment) = (comparison.state, comparison.environment);
    let (before, after) = (
        &comparison.before.dictionaries,
        &comparison.after.dictionaries,
    );
    let mut sampled = Vec::new();
    for &(kind, id) in comparison.after.changes.keys() {
        let sets = match kind {
            AssetKind::Unspecified => continue,
            AssetKind::Dictionary => vec![
                readers(state, environment, &|read| before.loses(id, read, after))?,
                possible_readers(state, environment, &before.changed_entries(id, after))?,
            ],
            AssetKind::SharedPolicyGroup | AssetKind::Organization => {
                vec![dependent_apis(state, environment, kind, id)?]
            }
        };
        let cause = Cause::new(asset_kind(kind).manifest_kind(), id);
        for apis in sets {
            let (known, new): (BTreeSet<_>, BTreeSet<_>) =
                apis.into_iter().partition(|api| affected.contains_key(api));
            let count = if comparison.scope.can_reject(&cause) {
                new.len()
            } else {
                limit.max(DEPENDENTS_MIN)
            };
            if new.len() > count {
                sampled.push(cause.clone());
            }
            limit = limit.saturating_sub(new.len());
            for api in known
                .into_iter()
                .chain(varied_sample(state, environment, new, count)?)
            {
                affected.entry(api).or_default().causes.push(cause.clone());
            }
        }
    }
    Ok(sampled)
}

/// Says of each changed object that its impact is unknown.
fn unknown(ops: &[Op]) -> Impacts {
    let apis = changed_apis(ops.iter(), true).into_values().flatten();
    let assets = changes_of(ops.iter(), true)
        .into_values()
        .flat_map(BTreeMap::into_keys);
    let assets = assets
        .filter(|(kind, _)| *kind != AssetKind::Unspecified)
        .map(|(kind, id)| Cause::new(asset_kind(kind).manifest_kind(), id));
    let mut impacts = Impacts::new();
    for cause in apis.flat_map(|(_, api)| api.causes).chain(assets) {
        impacts.entry(cause).or_default().missing_findings = FAILED;
    }
    impacts
}
