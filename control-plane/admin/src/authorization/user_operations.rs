//! Checks the operations on tokens and on documents: users, groups, roles, memberships and the rest.

use tidegate_control_access::{
    AccessError, MEMBERSHIPS, Member, Membership, ROLES, Target, USERS, User, decode,
};
use tidegate_control_distribution::rollouts::Rollout;
use tidegate_control_notify::outbox::{NOTIFIERS, read_notifier};
use tidegate_control_score::PAGES;
use tidegate_model::{
    access::{Action, OWNER, Role},
    alert::Alert,
    notifier::Notifier,
};
use tidegate_state::{
    Collection as _, DocumentRecord, Documents, Op, RolloutSubject, Table, TokenRecord, level,
    op::{DeleteDocument, PutDocument},
    query,
};

use super::{kinds, operations::Check};
use crate::{
    AdminError,
    alerts::{ALERTS, read_alert, rights::Need},
    inbox,
    media::{self, MEDIA, Media},
    notifiers, pages, reviews,
};

impl Check<'_> {
    pub(super) fn change_token(
        &self,
        token: &TokenRecord,
        action: Action,
    ) -> Result<(), AdminError> {
        let rights = self.principal.rights(&Target::Organization)?;
        if token.user.is_empty() {
            return Ok(rights.require_admin()?);
        }
        if self.principal.name() == Some(&token.user) {
            return Ok(());
        }
        // Changing or deleting a user ends their sessions.
        let manages_users = [Action::Update, Action::Delete]
            .iter()
            .any(|action| rights.allows("USER", *action));
        if action != Action::Delete || !manages_users {
            rights.require("USER_TOKEN", action)?;
        }
        let user = Member::User(token.user.clone());
        Ok(match action {
            Action::Delete => self.principal.require_authority_over(&user),
            _ => self.principal.require_rights_of(&user),
        }?)
    }

    pub(super) fn put_document(&self, op: &PutDocument) -> Result<(), AdminError> {
        let (environment, id) = (op.environment.as_str(), &op.record.id);
        let kind = Documents {
            kind: &op.kind,
            level: level::DOCUMENTS,
            is_global: environment.is_empty(),
        };
        let before = kind.get(self.state, environment, id)?;
        let action = before.as_ref().map_or(Action::Create, |_| Action::Update);
        match kind.kind {
            // Written only to conflict with its deletion.
            "user" | "media"
                if before
                    .as_ref()
                    .is_some_and(|before| before.value == op.record) =>
            {
                Ok(())
            }
            "media" => self.change_media(environment, &op.record, action),
            kind if media::is_internal(kind) => Ok(()),
            kind if notifiers::is_queue(kind) => Ok(()),
            "inbox" if inbox::is_own(self.principal.name(), id) => Ok(()),
            "notifier" => {
                let before = before
                    .map(|before| read_notifier(&before.value))
                    .transpose()?;
                self.put_notifier(environment, before.as_ref(), &read_notifier(&op.record)?)
            }
            "password" if self.principal.name() == Some(id) => Ok(()),
            "password" => {
                self.change_member(&Member::User(id.clone()), self.put_action(USERS, "", id)?)
            }
            "user" => self.put_user(
                before.map(|before| decode(&before.value)).transpose()?,
                &decode(&op.record)?,
            ),
            "user-group" => self.change_member(&Member::Group(id.clone()), action),
            "membership" => self.put_membership(&decode(&op.record)?),
            "role" => {
                kinds::require(self.principal, "", kind.kind, action)?;
                Ok(self.principal.require_role_change(
                    &Role::read(id, &decode(&op.record)?).map_err(AdminError::Invalid)?,
                )?)
            }
            // The creation of the environment is an operation of its own.
            "environment" if query::environment(self.state, id)?.is_none() => Ok(()),
            "environment" => self.require(&Target::in_environment(id), "SETTINGS", Action::Update),
            "review" => match decode::<reviews::Review>(&op.record)?.state {
                reviews::State::InReview => {
                    self.require(&Target::api(environment, id), "DEFINITION", Action::Update)
                }
                _ => self.require(&Target::api(environment, id), "REVIEWS", Action::Update),
            },
            "rollout" | "asset-rollout" => match Rollout::subject(&op.kind, id) {
                Some(RolloutSubject {
                    asset: Some(kind),
                    id,
                }) => self.deploy_asset(environment, kind, &id),
                _ => self.change_api(environment, id, Action::Update, None),
            },
            "alert-mute" => self.mute_alert(environment, id),
            "page" => self.change_page(environment, &op.record, action),
            kind if pages::is_derived(kind) => Ok(()),
            "alert" => {
                let alert = read_alert(&op.record)?;
                let before = before.map(|before| read_alert(&before.value)).transpose()?;
                self.put_alert(environment, before.as_ref(), &alert)
            }
            kind => Ok(kinds::require(self.principal, environment, kind, action)?),
        }
    }

    fn mute_alert(&self, environment: &str, id: &str) -> Result<(), AdminError> {
        let stored = ALERTS
            .get(self.state, environment, id)?
            .ok_or_else(|| AdminError::not_found("alert", id))?;
        let alert = read_alert(&stored.value)?;
        self.put_alert(environment, Some(&alert), &alert)
    }

    pub(super) fn delete_document(&self, op: &DeleteDocument) -> Result<(), AdminError> {
        match op.kind.as_str() {
            "user" => self.lock_out(&op.id, Action::Delete),
            "user-group" => self.change_member(&Member::Group(op.id.clone()), Action::Delete),
            "membership" => {
                let before = MEMBERSHIPS.get(self.state, "", &op.id)?;
                let before: Option<Membership> =
                    before.map(|before| decode(&before.value)).transpose()?;
                Ok(self.principal.require_change(before.as_ref(), None)?)
            }
            kind if pages::is_derived(kind) => Ok(()),
            "page" => PAGES
                .get(self.state, &op.environment, &op.id)?
                .map_or(Ok(()), |page| {
                    self.change_page(&op.environment, &page.value, Action::Delete)
                }),
            "media" => MEDIA
                .get(self.state, &op.environment, &op.id)?
                .map_or(Ok(()), |file| {
                    self.change_media(&op.environment, &file.value, Action::Delete)
                }),
            "inbox" if inbox::is_own(self.principal.name(), &op.id) => Ok(()),
            "notifier" => {
                NOTIFIERS
                    .get(self.state, &op.environment, &op.id)?
                    .map_or(Ok(()), |stored| {
                        let notifier = read_notifier(&stored.value)?;
                        Ok(notifiers::rights::require(
                            self.principal,
                            &op.environment,
                            &notifier,
                            Action::Delete,
                        )?)
                    })
            }
            "alert" => match ALERTS.get(self.state, &op.environment, &op.id)? {
                Some(stored) => {
                    let alert = read_alert(&stored.value)?;
                    self.meet(Need::alert(Action::Delete), &op.environment, &alert)
                }
                None => Ok(()),
            },
            kind => Ok(kinds::require(
                self.principal,
                &op.environment,
                kind,
                Action::Delete,
            )?),
        }
    }

    fn put_notifier(
        &self,
        environment: &str,
        before: Option<&Notifier>,
        notifier: &Notifier,
    ) -> Result<(), AdminError> {
        let require = |notifier, action| {
            notifiers::rights::require(self.principal, environment, notifier, action)
        };
        let action = match before {
            Some(before) if before.api == notifier.api => Action::Update,
            // It leaves one API, and is new to another.
            Some(before) => require(before, Action::Delete).map(|()| Action::Create)?,
            None => Action::Create,
        };
        let api = notifier.api.as_ref().map(|id| Target::api(environment, id));
        if api.is_some_and(|api| self.created.contains(&api)) {
            return Ok(());
        }
        require(notifier, action)?;
        Ok(notifiers::rights::require_revealed(
            self.principal,
            environment,
            notifier,
        )?)
    }

    fn put_alert(
        &self,
        environment: &str,
        before: Option<&Alert>,
        alert: &Alert,
    ) -> Result<(), AdminError> {
        let action = match before {
            Some(before) if before.api == alert.api => Action::Update,
            // It leaves one API, and is new to another.
            Some(before) => {
                self.meet(Need::alert(Action::Delete), environment, before)?;
                Action::Create
            }
            None => Action::Create,
        };
        self.meet(Need::alert(action), environment, alert)?;
        self.meet(Need::data(alert), environment, alert)
    }

    fn meet(&self, need: Need, environment: &str, alert: &Alert) -> Result<(), AdminError> {
        let api = alert.api.as_ref().map(|id| Target::api(environment, id));
        match api.is_some_and(|api| self.created.contains(&api)) {
            true => Ok(()),
            false => Ok(need.require(self.principal, environment, alert)?),
        }
    }

    fn change_page(
        &self,
        environment: &str,
        page: &DocumentRecord,
        action: Action,
    ) -> Result<(), AdminError> {
        self.require(
            &pages::target(environment, &pages::api_of(page)?),
            pages::PERMISSION,
            action,
        )
    }

    fn change_media(
        &self,
        environment: &str,
        file: &DocumentRecord,
        action: Action,
    ) -> Result<(), AdminError> {
        let target = decode::<Media>(file)?.target(environment);
        self.require(&target, "DOCUMENTATION", action)
    }

    fn put_user(&self, before: Option<User>, after: &User) -> Result<(), AdminError> {
        let action = before.as_ref().map_or(Action::Create, |_| Action::Update);
        let before = before.unwrap_or_default();
        // The person who logs in to the account brings the rights of their claims to it.
        if (&before.link, &before.external_id) != (&after.link, &after.external_id) {
            return Ok(self
                .principal
                .rights(&Target::Organization)?
                .require_admin()?);
        }
        match (User {
            disabled: after.disabled,
            ..before
        }) == *after
            && after.disabled
        {
            true => self.lock_out(&after.name, action),
            false => self.change_member(&Member::User(after.name.clone()), action),
        }
    }

    fn lock_out(&self, user: &str, action: Action) -> Result<(), AdminError> {
        self.require(&Target::Organization, "USER", action)?;
        Ok(self
            .principal
            .require_authority_over(&Member::User(user.to_owned()))?)
    }

    /// Rejects a membership by which the caller would keep a right that only the claims of the OpenID provider give.
    pub(super) fn keep_mapped_temporary(&self, op: &Op) -> Result<(), AdminError> {
        let after: Membership = match op {
            Op::PutDocument(op) if op.kind == MEMBERSHIPS.kind => decode(&op.record)?,
            _ => return Ok(()),
        };
        self.keep_group_secrets_temporary(&after)?;
        let is_new = || {
            Ok::<_, AdminError>(
                self.state
                    .get(Table::Resource, &after.target.resource_key())?
                    .is_none(),
            )
        };
        if !self.principal.is(&after.member) || (after.target.is_owned() && is_new()?) {
            return Ok(());
        }
        let lasting = self.principal.without_mapped()?;
        let before =
            Membership::get(self.state, &after.target, &after.member)?.map(|(before, _)| before);
        match lasting.require_change(before.as_ref(), Some(&after)) {
        Err(AccessError::Denied(_)) if lasting.is(&after.member) => Err(AccessError::Denied(format!(
            "your rights in {} come from the OpenID provider, so someone else must grant you a role there",
            after.target
        )).into()),
        Err(AccessError::Read(error)) => Err(error.into()),
        _ => Ok(()),
    }
    }

    /// Rejects giving an API to a group that the caller is only mapped into, while the caller gets a role of their own there.
    fn keep_group_secrets_temporary(&self, owner: &Membership) -> Result<(), AdminError> {
        if !owner.is_primary_owner() || !self.principal.is_only_mapped_in(&owner.member)? {
            return Ok(());
        }
        let caller = Member::User(self.principal.name().unwrap_or_default().to_owned());
        let own = Membership::new(owner.target.clone(), caller, [OWNER]).id();
        let is_own = |op: &Op| matches!(op, Op::PutDocument(op) if op.kind == MEMBERSHIPS.kind && op.record.id == own);
        let message = format!(
            "your membership of {} comes from the OpenID provider, so you cannot keep a role of your own in {}",
            owner.member, owner.target
        );
        match self.ops.iter().any(is_own) {
            true => Err(AccessError::Denied(message).into()),
            false => Ok(()),
        }
    }

    fn change_member(&self, member: &Member, action: Action) -> Result<(), AdminError> {
        self.require(&Target::Organization, "USER", action)?;
        Ok(self.principal.require_rights_of(member)?)
    }

    fn put_membership(&self, after: &Membership) -> Result<(), AdminError> {
        // The checks see the role as it was before the write.
        let changes_role = |op: &Op| matches!(op, Op::PutDocument(op) if op.kind == ROLES.kind && after.roles.contains(&op.record.id));
        if self.ops.iter().any(changes_role) {
            return Err(AccessError::Denied(
                "only an administrator may change a role and grant it in one request".to_owned(),
            )
            .into());
        }
        if self.created.contains(&after.target) {
            return Ok(self.principal.require_tags_of(after)?);
        }
        let before = Membership::get(self.state, &after.target, &after.member)?;
        Ok(self
            .principal
            .require_change(before.as_ref().map(|(before, _)| before), Some(after))?)
    }
}
