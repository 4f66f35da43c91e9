//! Reads the specification and the manager of an object.

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, DraftSummary, definition::text, lookup, managers, masks,
};
use tidegate_control_admin_portal::pages;
use tidegate_control_admin_users::members::require_listable;
use tidegate_control_rights::{GROUPS, Membership, Principal};
use tidegate_model::{
    Kind,
    access::{Action, Permission},
    timestamp::to_manifest_text,
};
use tidegate_proto::admin::v1::{GetManagerResponse, Specification};
use tidegate_sealing::SealingKey;
use tidegate_state::{EnvironmentId, StateReader};

use crate::{
    drift,
    json::{items_mut, set, take},
    members::Members,
    object::{Object, ObjectKind, ObjectRef},
    observe::observe,
    rights,
    submission::Submission,
};

/// Returns the specification of an object, as far as the caller, who has the token with the ID `token`, may read it.
pub(crate) fn specification(
    state: &dyn StateReader,
    (principal, token): (&Principal<'_>, &str),
    key: &SealingKey,
    named: &ObjectRef,
) -> Result<Specification, AdminError> {
    let (environment, object) = (
        &named.environment,
        rights::visible(state, principal, named)?,
    );
    if object.is_closed() {
        return Err(named.not_found());
    }
    let observed = observe(state, environment, &object)?;
    let mut merged = Submission::read(state, key, environment, named.kind.kind(), object.id())?
        .follow_rotations(key, object.id(), &observed)
        .merge(&observed, token);
    let warning = drift::show(state, environment, (&object, &observed), &mut merged)?;
    add_status(state, named, &object, &mut merged)?;
    if let Some(members) = Members::of(state, environment, &object) {
        match require_listable(principal, &members.target) {
            Err(AdminError::Auth(_)) => {
                drop(["members", "groups", "memberCount"].map(|field| take(&mut merged, field)))
            }
            listable => listable.and_then(|()| members.retain_granted(&mut merged))?,
        }
    }
    if let Object::Api(api) = &object {
        principal.require(
            &object.target(environment),
            Permission::GatewayDefinition,
            Action::Read,
        )?;
        if !pages::may_read(principal, environment, &api.value.id)? {
            take(&mut merged, "pages");
        }
    }
    let has_secrets = matches!(object, Object::Api(_) | Object::Asset(..));
    if has_secrets && !masks::sees_secrets(principal, &object.target(environment))? {
        masks::mask(named.kind.kind(), &mut merged);
    }
    Ok(Specification {
        id: object.id().to_owned(),
        specification: merged.to_string(),
        warnings: Vec::from_iter(warning),
    })
}

/// Adds the fields that the control plane decides to a specification.
pub(crate) fn add_status(
    state: &dyn StateReader,
    named: &ObjectRef,
    object: &Object,
    specification: &mut Value,
) -> Result<(), AdminError> {
    set(specification, "hrid", named.hrid.as_str());
    match object {
        Object::Api(api) => {
            set(specification, "crossId", lookup::cross_id(&api.value));
            let stored = DraftSummary::of(&api.value)?.plans;
            for plan in items_mut(specification, "plans") {
                let found = stored
                    .iter()
                    .find(|stored| stored.key.as_deref() == text(plan, "hrid"));
                set(plan, "id", found.map(|found| found.id.as_str()));
            }
        }
        Object::Asset(kind, asset) if kind.kind() == Kind::SharedPolicyGroup => {
            set(specification, "crossId", asset.value.alias.as_str())
        }
        Object::Subscription(subscription) => {
            set(specification, "apiHrid", named.api_hrid.as_str());
            set(
                specification,
                "startingAt",
                to_manifest_text(
                    subscription
                        .value
                        .starting_ms
                        .unwrap_or(subscription.created_ms),
                ),
            );
        }
        Object::Group(_) => set(
            specification,
            "memberCount",
            Membership::all_in(state, &object.target(&named.environment))?.len(),
        ),
        Object::Application(_) | Object::Asset(..) => {}
    }
    Ok(())
}

/// Returns the manager of the object with this ID or name, if the caller may see the object.
pub(crate) fn manager(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    kind: ObjectKind,
    name: &str,
) -> Result<GetManagerResponse, AdminError> {
    let found = match kind {
        ObjectKind::Api => lookup::api(state, environment, name).map(Object::Api),
        ObjectKind::Application => {
            lookup::application(state, environment, name).map(Object::Application)
        }
        ObjectKind::Asset(kind) => {
            lookup::asset(state, environment, kind, name).map(|asset| Object::Asset(kind, asset))
        }
        ObjectKind::Group => lookup::in_collection(
            state,
            EnvironmentId::NONE,
            (Kind::UserGroup, GROUPS),
            name,
            false,
        )
        .map(Object::Group),
        ObjectKind::Subscription => {
            lookup::subscription(state, environment, name).map(Object::Subscription)
        }
    };
    let mut response = GetManagerResponse::default();
    if let Some(object) = lookup::existing(found)?
        && rights::is_visible(state, principal, environment, &object)?
    {
        let (kind, id) = (kind.kind(), object.id());
        match managers::of(state, environment, kind, id)? {
            Some(client) => response.managed_by = client.to_string(),
            None => {
                response.applied_by =
                    rights::manager_name(state, environment, kind, id)?.unwrap_or_default()
            }
        }
    }
    Ok(response)
}
