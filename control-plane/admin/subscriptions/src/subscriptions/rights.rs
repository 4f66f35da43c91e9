//! Who may change a subscription.

use tidegate_control_admin_core::{
    AdminError, DraftSummary,
    authorization::{Check, KindRules, require_application, require_subscribable},
    lookup,
};
use tidegate_control_rights::{Principal, Target};
use tidegate_model::{
    ErrorCode,
    access::{Action, Permission},
};
use tidegate_proto::admin::v1::CreateSubscriptionRequest;
use tidegate_state::{
    ApiId, EnvironmentId, Op, PlanId, StateReader, SubscriptionRecord, SubscriptionStatus, query,
};

use super::{
    create::NewSubscription,
    offer::{Terms, is_offered, terms_not_accepted},
};

/// The rules of the kind `Subscription`.
pub struct SubscriptionRules(pub &'static dyn Terms);

impl KindRules for SubscriptionRules {
    fn authorize(&self, check: &mut Check<'_>, op: &Op) -> Result<(), AdminError> {
        match op {
            Op::PutSubscription(op) => put_subscription(check, self.0, &op.environment, &op.record),
            _ => check.require_admin(),
        }
    }
}

/// Returns the API of a request that names only a plan, and checks what the method's rule checks of a named API.
pub(super) fn api_of_request(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    request: &CreateSubscriptionRequest,
) -> Result<ApiId, AdminError> {
    // The plan of a hidden API and a missing one fail alike.
    let no_plan = || AdminError::not_found("plan", &request.plan);
    lookup::check("plan", &request.plan)?;
    let api = query::api_of_plan(state, environment, &PlanId::unchecked(&request.plan))?
        .ok_or_else(no_plan)?
        .value;
    let provider = lookup::existing(require_subscribable(principal, environment, &api, &api.id))?
        .ok_or_else(no_plan)?;
    if !request.api_key.is_empty() {
        provider.require(Permission::Subscription, Action::Create)?;
    } else if !provider.allows(Permission::Subscription, Action::Create) {
        let id = lookup::application(state, environment, &request.application)?
            .value
            .id;
        require_application(principal, environment, &id, &request.application)?
            .require(Permission::Subscription, Action::Create)?;
    }
    Ok(api.id)
}

/// Returns a new subscription as this caller can create it.
pub(super) fn as_created_by(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    new: &NewSubscription,
) -> Result<NewSubscription, AdminError> {
    let api = lookup::api(state, environment, &new.api)?.value;
    let target = Target::api(environment, &api.id);
    let mut created = new.clone();
    created.is_request = !principal.may(&target, Permission::Subscription, Action::Create)?;
    Ok(created)
}

/// The API's side decides everything. The application's side requests a subscription, manages
/// its keys and webhook, and closes it.
fn put_subscription(
    check: &Check<'_>,
    terms: &dyn Terms,
    environment: &EnvironmentId,
    record: &SubscriptionRecord,
) -> Result<(), AdminError> {
    let before =
        query::subscription(check.state, environment, &record.id)?.map(|before| before.value);
    let action = match &before {
        None => Action::Create,
        Some(before)
            if before.status != record.status && record.status() == SubscriptionStatus::Closed =>
        {
            Action::Delete
        }
        Some(_) => Action::Update,
    };
    let provider = check.require(
        &Target::api(environment, &record.api_id),
        Permission::Subscription,
        action,
    );
    let consumer = Target::application(environment, &record.application_id);
    match before {
        _ if provider.is_ok() => provider,
        // Edges get the changed credentials of its application.
        Some(before)
            if (SubscriptionRecord {
                object_hash: record.object_hash.clone(),
                ..before.clone()
            }) == *record =>
        {
            check.require(&consumer, Permission::Definition, Action::Update)
        }
        Some(before)
            if keeps_terms(&before, record)
                && (before.status == record.status || action == Action::Delete) =>
        {
            check.require(&consumer, Permission::Subscription, action)
        }
        None if is_request(check, terms, environment, record)? => {
            check.require(&consumer, Permission::Subscription, action)
        }
        _ => provider,
    }
}

/// Returns whether a new subscription is one that a consumer can make: to a plan that is offered to them, without
/// metadata, which policies trust, and accepted only if the plan needs no approval. Fails if it lacks the plan's terms and conditions.
fn is_request(
    check: &Check<'_>,
    terms: &dyn Terms,
    environment: &EnvironmentId,
    record: &SubscriptionRecord,
) -> Result<bool, AdminError> {
    let rewrites_api = |op: &Op| matches!(op, Op::PutApi(op) if op.record.id == record.api_id);
    if check.ops.iter().any(rewrites_api) {
        return Ok(false);
    }
    let api = lookup::api(check.state, environment, &record.api_id)?.value;
    require_subscribable(check.principal, environment, &api, &record.api_id)?;
    let plans = DraftSummary::of(&api)?;
    let Some(plan) = plans.plan(&record.plan_id) else {
        return Ok(false);
    };
    let target = Target::api(environment, &record.api_id);

    if record.accepted_terms.is_none() && !plan.terms.is_empty() {
        return Err(
            match terms.current(check.state, environment, &api.id, plan)? {
                Some(terms) => terms_not_accepted(&terms),
                None => AdminError::precondition(
                    ErrorCode::TermsNotAccepted,
                    "the terms and conditions of the plan are not published".to_owned(),
                ),
            },
        );
    }
    Ok(is_offered(Some(check.principal), &target, plan)?
        && record.metadata.is_empty()
        && (plan.is_automatic || record.status() == SubscriptionStatus::Pending))
}

fn keeps_terms(before: &SubscriptionRecord, after: &SubscriptionRecord) -> bool {
    let is_closed = after.status() == SubscriptionStatus::Closed;
    (&before.plan_id, before.starting_ms, &before.metadata)
        == (&after.plan_id, after.starting_ms, &after.metadata)
        && (is_closed || before.ending_ms == after.ending_ms)
}
