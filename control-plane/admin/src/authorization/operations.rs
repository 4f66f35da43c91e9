//! Checks each operation of a user's write against the state before the write.

use std::collections::BTreeSet;

use tidegate_control_access::{Principal, Target};
use tidegate_control_auth::AuthError;
use tidegate_model::access::Action;
use tidegate_state::{Applications, Collection as _, Op, StateReader, op::PutApplication, query};

use crate::AdminError;

/// The checks of one write.
pub(super) struct Check<'a> {
    pub(super) state: &'a dyn StateReader,
    pub(super) principal: &'a Principal<'a>,
    pub(super) ops: &'a [Op],
    /// The APIs, applications and assets that earlier operations create. The caller owns them.
    pub(super) created: BTreeSet<Target>,
}

/// Fails unless the caller may perform every one of `ops`.
pub(crate) fn check_operations(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    ops: &[Op],
) -> Result<(), AdminError> {
    let mut check = Check {
        state,
        principal,
        ops,
        created: BTreeSet::new(),
    };
    if !principal.is_admin() {
        ops.iter().try_for_each(|op| check.operation(op))?;
    }
    ops.iter()
        .try_for_each(|op| check.keep_mapped_temporary(op))
}

/// Returns whether the caller may perform `op`.
pub(crate) fn allows(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    op: Op,
) -> Result<bool, AdminError> {
    match check_operations(state, principal, &[op]) {
        Err(AdminError::Auth(AuthError::Denied(_))) => Ok(false),
        checked => checked.map(|()| true),
    }
}

impl Check<'_> {
    fn operation(&mut self, op: &Op) -> Result<(), AdminError> {
        match op {
            Op::PutApi(op) => self.put_api(op),
            Op::DeleteApi(op) => self.change_api(&op.environment, &op.id, Action::Delete, None),
            Op::Deploy(op) => {
                self.change_api(&op.environment, &op.api_id, Action::Update, Some(&op.tags))
            }
            Op::SetApiState(op) => {
                self.change_api(&op.environment, &op.api_id, Action::Update, None)
            }
            Op::EndRollout(op) if op.asset_kind != 0 => {
                self.deploy_asset(&op.environment, op.asset_kind(), &op.api_id)
            }
            Op::EndRollout(op) => {
                self.change_api(&op.environment, &op.api_id, Action::Update, None)
            }
            Op::PutSubscription(op) => self.put_subscription(&op.environment, &op.record),
            Op::PutApplication(op) => self.put_application(op),
            Op::DeleteApplication(op) => self.require(
                &Target::application(&op.environment, &op.id),
                "DEFINITION",
                Action::Delete,
            ),
            Op::PutAsset(op) => self.put_asset(&op.environment, &op.record),
            Op::DeployAsset(op) => self.deploy_asset(&op.environment, op.kind(), &op.id),
            Op::WithdrawAsset(op) => self.deploy_asset(&op.environment, op.kind(), &op.id),
            Op::DeleteAsset(op) => {
                self.change_asset(&op.environment, op.kind(), &op.id, Action::Delete)
            }
            Op::DeleteEnvironment(_) => {
                self.require(&Target::Organization, "ENVIRONMENT", Action::Delete)
            }
            Op::PutToken(op) => self.change_token(&op.record, Action::Create),
            Op::DeleteToken(op) => query::token(self.state, &op.id)?.map_or(Ok(()), |token| {
                self.change_token(&token.value, Action::Delete)
            }),
            Op::PutDocument(op) => self.put_document(op),
            Op::DeleteDocument(op) => self.delete_document(op),
            Op::PutEnvironment(_) => {
                self.require(&Target::Organization, "ENVIRONMENT", Action::Create)
            }
            // Clients cannot submit one: it records an action that has passed its own rule.
            Op::AppendAudit(_) => Ok(()),
            Op::RevokeIdentity(op) => {
                let edge = query::identity(self.state, &op.id)?.map(|edge| edge.value.environment);
                self.require(
                    &Target::Environment(edge.unwrap_or_default()),
                    "INSTANCE",
                    Action::Delete,
                )
            }
            _ => Ok(self
                .principal
                .rights(&Target::Organization)?
                .require_admin()?),
        }
    }

    pub(super) fn require(
        &self,
        target: &Target,
        name: &'static str,
        action: Action,
    ) -> Result<(), AdminError> {
        match self.created.contains(target) {
            true => Ok(()),
            false => Ok(self.principal.require(target, name, action)?),
        }
    }

    /// Returns whether a put creates or updates a resource.
    pub(super) fn put_action(
        &self,
        kind: impl tidegate_state::Collection,
        environment: &str,
        id: &str,
    ) -> Result<Action, AdminError> {
        Ok(kind
            .get(self.state, environment, id)?
            .map_or(Action::Create, |_| Action::Update))
    }

    fn put_application(&mut self, op: &PutApplication) -> Result<(), AdminError> {
        let target = Target::application(&op.environment, &op.record.id);
        match Applications.get(self.state, &op.environment, &op.record.id)? {
            // A new subscription writes its application unchanged.
            Some(before) if before.value == op.record => Ok(()),
            Some(_) => self.require(&target, "DEFINITION", Action::Update),
            None => {
                self.created.insert(target);
                self.require(
                    &Target::in_environment(&op.environment),
                    "APPLICATION",
                    Action::Create,
                )
            }
        }
    }
}
