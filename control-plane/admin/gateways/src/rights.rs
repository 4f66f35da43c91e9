//! Who may read and change the gateways and routes of a tag.

use tidegate_control_access::{AccessError, Principal, Target};
use tidegate_model::access::{Action, Permission};
use tidegate_state::{EnvironmentId, ReadError};

pub(crate) fn require(
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    tag: &str,
    action: Action,
) -> Result<(), AccessError> {
    let rights = principal.rights(&Target::in_environment(environment))?;
    rights.require(Permission::Gateway, action)?;
    rights
        .require_tags(&[tag.to_owned()])
        .map_err(|_about_an_api| {
            AccessError::Denied(format!(
                "your roles are confined to other sharding tags than {tag:?}"
            ))
        })
}

pub(crate) fn may_read(
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    tag: &str,
) -> Result<bool, ReadError> {
    match require(principal, environment, tag, Action::Read) {
        Err(AccessError::Read(error)) => Err(error),
        result => Ok(result.is_ok()),
    }
}
