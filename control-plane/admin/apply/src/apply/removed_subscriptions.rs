//! Records the manager of each declared subscription, so that pruning closes those whose manifests were removed.

use tidegate_control_admin_core::{
    AdminError, PreparedWrite, authorization::visibility::sees_subscription, dry_run, lookup,
    paging,
};
use tidegate_control_admin_subscriptions::subscriptions::retire;
use tidegate_control_rights::{Target, decode};
use tidegate_model::{
    Kind,
    access::{Action, Permission},
};
use tidegate_proto::admin::v1::ApplyResult;
use tidegate_state::{Collection as _, StateReader, SubscriptionId, query};

use super::{
    applied::{APPLIED_MANIFESTS, AppliedManifest},
    batch::Batch,
};

impl Batch<'_> {
    /// Notes that a document describes a subscription of the state `after`, and prepares recording its manager.
    pub(super) fn manage_subscription(
        &mut self,
        after: &dyn StateReader,
        result: &ApplyResult,
    ) -> Result<PreparedWrite, AdminError> {
        self.described
            .insert((Kind::Subscription.name(), result.id.clone()));
        let (environment, manager) = (&self.parsed.environment, &self.parsed.managed_by);
        if manager.is_empty() {
            return Ok(PreparedWrite::default());
        }
        let record = lookup::subscription(after, environment, &result.id)?.value;
        let api = Target::api(environment, &record.api_id);
        let applied = AppliedManifest::Subscription {
            id: result.id.clone(),
            name: result.name.clone(),
            manager: manager.clone(),
        };
        // A consumer must not hide a subscription from its manager.
        if applied.exists(after, environment)?
            && !self
                .principal
                .may(&api, Permission::Subscription, Action::Update)?
        {
            return Ok(PreparedWrite::default());
        }
        let application = Target::application(environment, &record.application_id);
        applied.store(after, environment, &[api, application])
    }

    /// When pruning, closes each open subscription of the request's manager that no document describes. `stored` is the
    /// state before the request.
    pub(super) fn prune_subscriptions(
        &mut self,
        stored: &dyn StateReader,
    ) -> Result<(), AdminError> {
        let parsed = self.parsed;
        if parsed.prunable.is_none() || !self.violations.is_empty() {
            return Ok(());
        }
        let mut records = Vec::new();
        paging::for_each(
            |after| APPLIED_MANIFESTS.list(stored, &parsed.environment, after, query::PAGE_MAX),
            |applied| records.push(decode::<AppliedManifest>(&applied.value)),
        )?;
        let mut removed = Vec::new();
        for record in records {
            if let AppliedManifest::Subscription { id, name, manager } = record?
                && manager == parsed.managed_by
                && !self
                    .described
                    .contains(&(Kind::Subscription.name(), id.clone()))
            {
                removed.push((SubscriptionId::unchecked(id), name));
            }
        }
        if removed.is_empty() {
            return Ok(());
        }
        let mut after = dry_run::after(stored, &self.write)?;
        for (id, name) in removed {
            let Some(subscription) = query::subscription(&after, &parsed.environment, &id)? else {
                continue;
            };
            let record = &subscription.value;
            if !record.status().is_open()
                || !sees_subscription(self.principal, &parsed.environment, record)?
            {
                continue;
            }
            self.record_deletion(Kind::Subscription.manifest_kind(), &id, &name, None)?;
            let closing = retire(&after, &parsed.environment, &subscription, &[])?;
            dry_run::merge(&mut after, &mut self.write, closing)?;
        }
        Ok(())
    }
}
