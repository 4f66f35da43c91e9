//! The permission that covers each kind of resource that has no members of its own.

use tidegate_control_access::{AccessError, Principal, Target};
use tidegate_model::access::Action;
use tidegate_state::{AssetKind, Collection as _, StateReader};

use super::assets;
use crate::{alerts, pages};

/// Requires `action` on the resources of `kind` in an environment. Only administrators have any
/// right to a kind that is not listed.
pub(crate) fn require(
    principal: &Principal<'_>,
    environment: &str,
    kind: &str,
    action: Action,
) -> Result<(), AccessError> {
    let in_environment = || Target::in_environment(environment);
    let (target, name) = match kind {
        "dictionary" => (in_environment(), "DICTIONARY"),
        "shared-policy-group" => (in_environment(), "SHARED_POLICY_GROUP"),
        // A notifier of one API needs only the permission in that API, where that is known.
        "notifier" => (in_environment(), "NOTIFICATION"),
        "ruleset" | "ruleset-function" => (in_environment(), "QUALITY_RULE"),
        // A page needs only the permission in its own API, where that is known.
        "page" => (Target::AllApis(environment.to_owned()), pages::PERMISSION),
        // An alert on one API needs only the permission in that API, where that is known.
        "alert" => (in_environment(), alerts::rights::PERMISSION),
        "dashboard" if action == Action::Read => (Target::Organization, "ENVIRONMENT"),
        "dashboard" => (in_environment(), "DASHBOARD"),
        // The owners of APIs choose from them.
        "category" if action == Action::Read => (Target::Organization, "ENVIRONMENT"),
        "category" => (in_environment(), "CATEGORY"),
        "portal" => (in_environment(), "SETTINGS"),
        // The flows of the organisation.
        "organization" => (Target::Organization, "POLICIES"),
        "environment" => (Target::Organization, "ENVIRONMENT"),
        "role" => (Target::Organization, "ROLE"),
        // Owners need the names to share their APIs.
        "user-group" if action == Action::Read => return Ok(()),
        "user-group" | "user" => (Target::Organization, "USER"),
        _ => return principal.rights(&Target::Organization)?.require_admin(),
    };
    principal.require(&target, name, action)
}

/// Requires that the caller may read a stored resource other than an API, given as ID and name.
pub(crate) fn require_readable(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &str,
    kind: &str,
    (id, name): (&str, &str),
) -> Result<(), AccessError> {
    match kind {
        "application"
            if principal.may(
                &Target::application(environment, id),
                "DEFINITION",
                Action::Read,
            )? =>
        {
            Ok(())
        }
        "application" => Err(AccessError::Denied(format!(
            "application {name:?} exists, and you are not a member of it"
        ))),
        "shared-policy-group" | "dictionary" => {
            let stored = if kind == "dictionary" {
                AssetKind::Dictionary
            } else {
                AssetKind::SharedPolicyGroup
            };
            match stored.get(state, environment, id)? {
                Some(asset) if !assets::may_read(state, principal, environment, &asset.value)? => {
                    require(principal, environment, kind, Action::Read)?;
                    Err(AccessError::Denied(format!(
                        "{kind} {name:?} exists, and you are not a member of it"
                    )))
                }
                _ => Ok(()),
            }
        }
        // Its hooks check the permission in its API.
        "page" | "alert" | "notifier" => Ok(()),
        kind => require(principal, environment, kind, Action::Read),
    }
}
