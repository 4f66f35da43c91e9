//! Keeps drafts that were not accepted from being deployed. It looks at operations, so it covers
//! every method that deploys.

use std::collections::BTreeMap;

use tidegate_control_admin_apis::{
    review_state,
    review_state::{REVIEWS, Review, State},
};
use tidegate_control_admin_core::{
    AdminError, CheckRule, PendingWrite, PreparedWrite, RecordRule,
    authorization::{Check, DocumentChange, KindRules},
    environment_settings::EnvironmentSettings,
    write::Notices,
};
use tidegate_control_rights::{Target, decode};
use tidegate_model::{
    ErrorCode,
    access::{Action, Permission},
};
use tidegate_state::{
    ApiId, AssetKind, Collection as _, DEPLOYMENTS_PER_API_MAX, Op, RolloutSubject, StateReader,
    Txn, op::Deploy, query,
};

/// As a check, it lets only accepted drafts be deployed. As a recorder, it withdraws the review of a draft that changes.
pub struct RequiredReviews;

impl CheckRule for RequiredReviews {
    fn check(&self, write: &PendingWrite<'_>, _notices: &mut Notices) -> Result<(), AdminError> {
        self.record(write).map(|_reviews| ())
    }
}

impl RecordRule for RequiredReviews {
    fn record(&self, write: &PendingWrite<'_>) -> Result<PreparedWrite, AdminError> {
        let mut changes = write.changes();
        if write.prepared.is_reviewed {
            changes.to_mut().retain(|op| !matches!(op, Op::Deploy(_)));
        }
        enforce(write.state, write.txn, &changes)
    }
}

/// Rejects `ops` if they deploy without an accepted review. Otherwise returns what keeps the reviews
/// of their APIs up to date. `txn` has the time and the author.
pub(crate) fn enforce(
    state: &dyn StateReader,
    txn: &Txn,
    ops: &[Op],
) -> Result<PreparedWrite, AdminError> {
    let all = ops;
    let mut by_api: BTreeMap<_, Vec<&Op>> = BTreeMap::new();
    for op in ops {
        let api = match op {
            Op::PutApi(put) => (&put.environment, put.record.id.clone()),
            Op::Deploy(deploy) => (&deploy.environment, deploy.api_id.clone()),
            Op::EndRollout(end) if !end.withdrawn_reason.is_empty() && end.asset_kind == 0 => {
                (&end.environment, ApiId::unchecked(&end.api_id))
            }
            _ => continue,
        };
        by_api.entry(api).or_default().push(op);
    }
    let mut write = PreparedWrite::default();
    for ((environment, id), ops) in &by_api {
        if !EnvironmentSettings::read(state, environment)?.requires_review() {
            continue;
        }
        let stored = query::api(state, environment, id)?;
        let before = stored
            .as_ref()
            .map(|api| Review::of(state, environment, api))
            .transpose()?;
        let (mut review, revision) = before.unwrap_or_default();
        let mut name = stored.as_ref().map_or(id.as_str(), |api| &api.value.name);
        for op in ops {
            match op {
                Op::PutApi(put) => {
                    name = &put.record.name;
                    review.follow(&put.record, &txn.actor, txn.time_ms);
                }
                Op::Deploy(deploy) => {
                    admit(&mut review, deploy, name)?;
                    let running = stored
                        .as_ref()
                        .map_or(&[][..], |api| &api.value.deployed_groups);
                    admit_groups(state, &mut review, deploy, running, all, &mut write)?;
                }
                // The history gets a copy of the deployment before the withdrawn one.
                Op::EndRollout(end) => {
                    let digest = review.accepted.get(&end.number.saturating_sub(1)).cloned();
                    review
                        .accepted
                        .extend(digest.map(|digest| (end.number + 1, digest)));
                }
                _ => {}
            }
        }
        write
            .preconditions
            .push(REVIEWS.precondition(environment, id, revision));
        write.ops.push(review.put_op(environment, id));
    }
    Ok(write)
}

fn admit(review: &mut Review, deploy: &Deploy, name: &str) -> Result<(), AdminError> {
    let message = match deploy.rollback_of {
        0 if review.state == State::ReviewOk => None,
        0 => Some(format!(
            "environment {:?} deploys only accepted drafts, and that of API {name:?} is in the state {}: \
             store it without deploying, and ask for a review with `tidegate review ask`",
            deploy.environment,
            review.state.name()
        )),
        number if review.accepted.contains_key(&number) => None,
        number => Some(format!(
            "deployment {number} of API {name:?} was not accepted in a review: make it the draft, and ask for one"
        )),
    };
    if let Some(message) = message {
        return Err(AdminError::precondition(ErrorCode::ReviewRequired, message));
    }
    let digest = review
        .accepted
        .get(&deploy.rollback_of)
        .unwrap_or(&review.draft)
        .clone();
    // A rollback keeps the draft's staging plans and management fields, which may not have been reviewed.
    if digest == review.draft {
        review.state = State::ReviewOk;
    }
    review.accepted.insert(deploy.number, digest);
    review
        .accepted
        .retain(|number, _| number + DEPLOYMENTS_PER_API_MAX > deploy.number);
    Ok(())
}

/// Requires that each group which a deployment adds to those that are `running` is in a version that was accepted.
fn admit_groups(
    state: &dyn StateReader,
    review: &mut Review,
    deploy: &Deploy,
    running: &[String],
    ops: &[Op],
    write: &mut PreparedWrite,
) -> Result<(), AdminError> {
    let environment = &deploy.environment;
    for id in &deploy.groups {
        let hash = review_state::version(state, environment, id)?
            .map(|(hash, _)| hash)
            .unwrap_or_default();
        let is_redeployed = ops.iter().any(|op| matches!(op, Op::DeployAsset(op) if op.kind() == AssetKind::SharedPolicyGroup && op.id == *id));
        // A review covers the live version, and not one that is being rolled out.
        let candidate = RolloutSubject::new(AssetKind::SharedPolicyGroup, id).candidate_kind();
        let is_redeployed =
            is_redeployed || query::live(state, environment, &candidate, id)?.is_some();
        let accepted = if deploy.rollback_of == 0 {
            &review.groups
        } else {
            &review.accepted_groups
        };
        let is_accepted = accepted.get(id) == Some(&hash);
        if !running.contains(id) && (is_redeployed || !is_accepted) {
            let message = format!(
                "the API would run a version of the shared policy group {id:?} that no review has covered: ask for another"
            );
            return Err(AdminError::precondition(ErrorCode::ReviewRequired, message));
        }
        // A deployment of the group must conflict with this write, whichever is committed first.
        let kind = AssetKind::SharedPolicyGroup;
        let group = kind.get(state, environment, id)?;
        write.preconditions.push(kind.precondition(
            environment,
            id,
            group.as_ref().map_or(0, |group| group.revision),
        ));
        let is_stored = ops.iter().any(
            |op| matches!(op, Op::PutAsset(op) if op.record.kind() == kind && op.record.id == *id),
        );
        let rewritten = group.filter(|_| !running.contains(id) && !is_stored);
        write
            .ops
            .extend(rewritten.map(|group| kind.put_op(environment, group.value)));
        review.accepted_groups.insert(id.clone(), hash);
    }
    Ok(())
}

/// The rules of the kind `Review`: an editor asks for one, and a reviewer decides it.
pub struct ReviewRules;

impl KindRules for ReviewRules {
    fn authorize_document(
        &self,
        check: &Check<'_>,
        change: &DocumentChange<'_>,
    ) -> Result<(), AdminError> {
        let Some(after) = change.after else {
            return check.require_admin();
        };
        let permission = match decode::<Review>(after)?.state {
            State::InReview => Permission::Definition,
            _ => Permission::Reviews,
        };
        check.require(
            &Target::api(change.environment, &ApiId::unchecked(change.id)),
            permission,
            Action::Update,
        )
    }
}
