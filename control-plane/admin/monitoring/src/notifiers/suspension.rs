//! A notifier sends to a destination that its author has chosen, so it stops when the author loses access.

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, ChangeRule, PendingWrite, PreparedWrite, call::USER_PREFIX, dry_run, paging,
    write::Notices,
};
use tidegate_control_notify::outbox::{NOTIFIERS, read_notifier};
use tidegate_control_rights::{
    AccessError, GROUPS, MEMBERSHIPS, Principal, ROLES, USERS, User, decode, encode,
};
use tidegate_model::notifier::Notifier;
use tidegate_proto::admin::v1::UserNotifier;
use tidegate_state::{
    Collection as _, DocumentRecord, EnvironmentId, Op, Resource, StateReader, UserId, query,
};

use super::rights;

/// An active notifier, with the user or token that has stored it last.
pub(crate) struct Authored {
    pub environment: EnvironmentId,
    pub author: UserId,
    pub stored: Resource<DocumentRecord>,
    notifier: Notifier,
}

impl Authored {
    /// Adds its suspension to a write.
    fn suspend(&self, write: &mut PreparedWrite) -> Result<(), AdminError> {
        let mut document: Value = decode(&self.stored.value)?;
        document["suspended"] = true.into();
        let record = DocumentRecord {
            document: encode(&document).into(),
            ..self.stored.value.clone()
        };
        write.preconditions.push(NOTIFIERS.precondition(
            &self.environment,
            &record.id,
            self.stored.revision,
        ));
        write.ops.push(NOTIFIERS.put_op(&self.environment, record));
        Ok(())
    }

    /// Returns whether its author is an enabled user who may read all that it sends.
    fn is_backed(&self, state: &dyn StateReader) -> Result<bool, AdminError> {
        if User::get(state, &self.author)?.is_none_or(|user| user.value.disabled) {
            return Ok(false);
        }
        match rights::require_revealed(
            &Principal::user(state, &self.author)?,
            &self.environment,
            &self.notifier,
        ) {
            Err(AccessError::Read(error)) => Err(error.into()),
            checked => Ok(checked.is_ok()),
        }
    }
}

/// The write rule that suspends the notifiers of a user who loses access.
pub struct NotifierSuspension;

impl ChangeRule for NotifierSuspension {
    fn change(
        &self,
        write: &mut PendingWrite<'_>,
        _notices: &mut Notices,
    ) -> Result<(), AdminError> {
        suspend_orphaned(write.state, write.prepared)
    }
}

/// Adds the suspension of the active notifiers of `user` to a write, and returns them.
pub fn suspend_authored(
    state: &dyn StateReader,
    write: &mut PreparedWrite,
    user: &UserId,
) -> Result<Vec<UserNotifier>, AdminError> {
    let suspend = |notifier: Authored| {
        notifier.suspend(write)?;
        let DocumentRecord { id, name, .. } = notifier.stored.value;
        Ok(UserNotifier {
            environment: notifier.environment.into(),
            id,
            name,
        })
    };
    authored(state)?
        .into_iter()
        .filter(|one| one.author == *user)
        .map(suspend)
        .collect()
}

/// Returns the active notifiers of all environments.
pub(crate) fn authored(state: &dyn StateReader) -> Result<Vec<Authored>, AdminError> {
    let mut all = Vec::new();
    for environment in query::environments(state, None, query::PAGE_MAX)?.items {
        all.extend(authored_in(state, &environment.value.id)?);
    }
    Ok(all)
}

fn authored_in(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<Authored>, AdminError> {
    let (mut all, mut active) = (Vec::new(), Vec::new());
    paging::for_each(
        |after| NOTIFIERS.list(state, environment, after, query::PAGE_MAX),
        |stored| all.push(stored),
    )?;
    for stored in all {
        let notifier = read_notifier(&stored.value)?;
        let author = stored.actor.trim_prefix(USER_PREFIX).to_owned();
        let is_of_token = stored.actor == "admin";
        if !notifier.is_suspended && !is_of_token {
            active.push(Authored {
                environment: environment.to_owned(),
                author: UserId::unchecked(author),
                stored,
                notifier,
            });
        }
    }
    Ok(active)
}

/// Adds to a write the suspension of the notifiers whose authors it takes the access from.
pub(crate) fn suspend_orphaned(
    state: &dyn StateReader,
    write: &mut PreparedWrite,
) -> Result<(), AdminError> {
    let mut may_reduce = false;
    for op in &write.ops {
        may_reduce = may_reduce || may_reduce_rights(state, op)?;
    }
    if !may_reduce {
        return Ok(());
    }
    let notifiers = authored(state)?;
    if notifiers.is_empty() {
        return Ok(());
    }
    let after = dry_run::after(state, write)?;
    for one in notifiers {
        let is_untouched = NOTIFIERS
            .get(&after, &one.environment, &one.stored.value.id)?
            .is_some_and(|now| now.revision == one.stored.revision);
        if is_untouched && one.is_backed(state)? && !one.is_backed(&after)? {
            one.suspend(write)?;
        }
    }
    Ok(())
}

fn may_reduce_rights(state: &dyn StateReader, op: &Op) -> Result<bool, AdminError> {
    Ok(match op {
        Op::DeleteDocument(op) => {
            [USERS.kind, GROUPS.kind, MEMBERSHIPS.kind].contains(&op.kind.as_str())
        }
        Op::PutDocument(op) if op.kind == USERS.kind => decode::<User>(&op.record)?.disabled,
        Op::PutDocument(op) if op.kind == MEMBERSHIPS.kind => MEMBERSHIPS
            .get(state, EnvironmentId::NONE, &op.record.id)?
            .is_some(),
        Op::PutDocument(op) => op.kind == ROLES.kind,
        _ => false,
    })
}

/// Returns name and author of the active notifiers whose authors have no access, as those who left before an upgrade.
pub fn orphaned(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<(String, UserId)>, AdminError> {
    let (mut tokens, mut orphaned) = (Vec::new(), Vec::new());
    paging::for_each(
        |after| query::tokens(state, after, query::PAGE_MAX),
        |token| tokens.extend(token.value.user.is_empty().then_some(token.value.name)),
    )?;
    for one in authored_in(state, environment)? {
        if !tokens.contains(&one.stored.actor) && !one.is_backed(state)? {
            orphaned.push((one.stored.value.name, one.author));
        }
    }
    Ok(orphaned)
}
