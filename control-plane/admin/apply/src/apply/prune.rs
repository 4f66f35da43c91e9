//! Pruning: finds the resources of a manager that no applied document describes.

use std::collections::BTreeSet;

use bytes::Bytes;
use memchr::memmem;
use serde_json::Value;
use tidegate_control_admin_apis::assets::Assets;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite, bounded,
    diff::masked_diff,
    paging,
    render::notice as render_notice,
    resource,
    resource::{Record, ResourceType},
};
use tidegate_control_rights::Target;
use tidegate_model::{
    AssetKind, ErrorCode, Kind, Notice, NoticeCode,
    access::{Action, Permission},
    document::{SourceDocument, managed_by},
};
use tidegate_proto::admin::v1::{ApplyRequest, ApplyResult, apply_result::Outcome};
use tidegate_state::{
    ApiId, ApiRecord, Collection as _, NamedRecord as _, Resource, ResourceKind, StateReader,
    op::{DeleteApi, PutApi},
    query,
};

use super::{batch::Batch, request::Extent};

/// Page size when reading entries.
const PAGE: usize = 100;
/// Maximum length of a manager name.
const MANAGER_CHARS_MAX: usize = 128;
/// Maximum number of APIs named in an error.
const NAMES_MAX: usize = 10;
/// Maximum number of APIs that one step of a large request deletes.
const STEP_APIS_MAX: usize = 500;
/// Sorts after the results of all documents.
pub(super) const LAST: usize = usize::MAX;

/// Returns what a request allows to be pruned, as `<kind>/<id>`. `None` allows nothing, and an
/// empty list anything.
pub(super) fn requested(request: &ApplyRequest) -> Result<Option<Vec<String>>, AdminError> {
    let manager = &request.managed_by;
    bounded("managed_by", manager, 0, MANAGER_CHARS_MAX)?;
    if request.prune && manager.is_empty() {
        let expected = "the manager of the resources to prune";
        return Err(AdminError::field("managed_by", expected));
    }
    Ok(request.prune.then(|| request.prunable.clone()))
}

impl Batch<'_> {
    /// Adds the deletion of APIs. Runs before the documents, which may reuse their names and paths.
    pub(super) fn prune_apis(&mut self) -> Result<(), AdminError> {
        let parsed = self.parsed;
        let environment = &parsed.environment;
        if parsed.prunable.is_none() {
            return Ok(());
        }
        // An ambiguous document is reported later, when it is processed.
        let Some(described_ids) = self.described_ids()? else {
            return Ok(());
        };
        let is_managed = manager_filter(&parsed.managed_by);
        let visible = self
            .principal
            .visible_apis(environment, Permission::Definition)?;
        let mut pruned = Vec::new();
        paging::for_each(
            |after| query::apis(self.state, environment, after, PAGE),
            |api| {
                if visible.contains(&api.value.id)
                    && !described_ids.contains(&api.value.id)
                    && is_managed(&api.value.document)
                {
                    pruned.push(api);
                }
            },
        )?;
        let mut pruned = self.deletable(pruned)?;
        if parsed.extent == Extent::PrunedApis {
            pruned.truncate(STEP_APIS_MAX);
        }
        self.delete_apis(pruned)
    }

    pub(super) fn delete_apis(
        &mut self,
        pruned: Vec<Resource<ApiRecord>>,
    ) -> Result<(), AdminError> {
        let parsed = self.parsed;
        let environment = &parsed.environment;
        self.reject_subscribed(&pruned)?;
        for api in pruned {
            let ApiRecord { id, name, .. } = &api.value;
            self.record_deletion("Api", id, name, Some((Kind::Api, &api.value.document)))?;
            let write = &mut self.write;
            write.require_revision(ResourceKind::Api, environment, id, api.revision);
            // Plans can only be removed without open subscriptions, so a concurrent subscription is
            // not silently lost.
            let without_plans = PutApi {
                environment: environment.clone(),
                record: ApiRecord {
                    plan_ids: Vec::new(),
                    document: Bytes::new(),
                    ..api.value.clone()
                },
            };
            let delete = DeleteApi {
                environment: environment.clone(),
                id: id.clone(),
            };
            write.ops.push(without_plans.into());
            write.ops.push(delete.into());
        }
        Ok(())
    }

    /// Adds the deletion of assets. Runs after the documents, which may stop using them.
    pub(super) fn prune_assets(&mut self) -> Result<(), AdminError> {
        for kind in AssetKind::ALL.map(Assets) {
            for asset in self.undescribed(self.state, kind)? {
                let write = self.prune(self.state, kind, &asset)?;
                self.write.preconditions.extend(write.preconditions);
                self.write.ops.extend(write.ops);
            }
        }
        Ok(())
    }

    /// Returns the resources of a kind to prune: those of the request's manager that no document describes.
    pub(super) fn undescribed<K: ResourceType>(
        &self,
        state: &dyn StateReader,
        kind: K,
    ) -> Result<Vec<Resource<Record<K>>>, AdminError> {
        let parsed = self.parsed;
        let mut pruned = Vec::new();
        if parsed.prunable.is_none() || !self.violations.is_empty() {
            return Ok(pruned);
        }
        let is_managed = manager_filter(&parsed.managed_by);
        paging::for_each(
            |after| {
                kind.collection()
                    .list(state, &parsed.environment, after, PAGE)
            },
            |stored| {
                let key = (kind.name(), stored.value.id().to_owned());
                let document = kind.document(&stored.value);
                if !self.described.contains(&key) && document.is_some_and(|json| is_managed(json)) {
                    pruned.push(stored);
                }
            },
        )?;
        // Any team can give its resources the name of another's manager.
        let mut own = Vec::new();
        for stored in pruned {
            let deletion = kind
                .collection()
                .delete_op(&parsed.environment, stored.value.id());
            if self
                .parsed
                .registry
                .allows(state, self.principal, deletion)?
            {
                own.push(stored);
            }
        }
        Ok(own)
    }

    /// Reports that a resource is pruned, and returns the write that deletes it.
    pub(super) fn prune<K: ResourceType>(
        &mut self,
        state: &dyn StateReader,
        kind: K,
        stored: &Resource<Record<K>>,
    ) -> Result<PreparedWrite, AdminError> {
        let record = &stored.value;
        let document = kind.document(record).cloned().unwrap_or_default();
        self.record_deletion(
            kind.manifest_kind(),
            record.id(),
            record.name(),
            Some((kind.kind(), &document)),
        )?;
        let mut write = PreparedWrite::default();
        resource::delete(state, &mut write, &self.parsed.environment, kind, stored)?;
        Ok(write)
    }

    /// Returns the IDs of the stored APIs that the documents describe; `None` if a document is
    /// ambiguous.
    fn described_ids(&self) -> Result<Option<BTreeSet<ApiId>>, AdminError> {
        let mut ids = BTreeSet::new();
        for (_, document) in &self.parsed.documents {
            let SourceDocument::Api(api) = document else {
                continue;
            };
            match self.target(api)? {
                Ok(stored) => ids.extend(stored.map(|stored| stored.value.id)),
                Err(_violation) => return Ok(None),
            }
        }
        Ok(Some(ids))
    }

    /// Returns the APIs that the caller may delete, and reports the others. Any team can give its API the name of this
    /// manager, and add the caller to it.
    fn deletable(
        &mut self,
        apis: Vec<Resource<ApiRecord>>,
    ) -> Result<Vec<Resource<ApiRecord>>, AdminError> {
        let mut own = Vec::new();
        for api in apis {
            if self.principal.may(
                &Target::api(&self.parsed.environment, &api.value.id),
                Permission::Definition,
                Action::Delete,
            )? {
                own.push(api);
                continue;
            }
            let notice = Notice::new(
                NoticeCode::NotPruned,
                "",
                "no document describes it, but you may not delete it",
            );
            let result = ApplyResult {
                kind: "Api".to_owned(),
                id: api.value.id.into(),
                name: api.value.name,
                outcome: Outcome::Unchanged.into(),
                notices: vec![render_notice(&notice)],
                ..ApplyResult::default()
            };
            self.results.push((LAST, result));
        }
        Ok(own)
    }

    fn reject_subscribed(&self, pruned: &[Resource<ApiRecord>]) -> Result<(), AdminError> {
        let environment = &self.parsed.environment;
        let mut subscribed = Vec::new();
        for ApiRecord { id, name, .. } in pruned.iter().map(|api| &api.value) {
            let mut open = 0_usize;
            paging::for_each(
                |after| query::subscriptions_of_api(self.state, environment, id, after, PAGE),
                |subscription| open += usize::from(subscription.value.status().is_open()),
            )?;
            if open > 0 {
                subscribed.push(format!("{name:?} ({open})"));
            }
        }
        let more = match subscribed.len().saturating_sub(NAMES_MAX) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        subscribed.truncate(NAMES_MAX);
        if subscribed.is_empty() {
            return Ok(());
        }
        let names = subscribed.join(", ");
        let message = format!("cannot prune APIs that have open subscriptions: {names}{more}");
        Err(AdminError::precondition(ErrorCode::ApiSubscribed, message))
    }

    /// Records a deletion in the results. Fails if the client has not confirmed it.
    pub(super) fn record_deletion(
        &mut self,
        kind: &str,
        id: &str,
        name: &str,
        document: Option<(Kind, &Bytes)>,
    ) -> Result<(), AdminError> {
        let allowed = self.parsed.prunable.as_deref().unwrap_or_default();
        if !allowed.is_empty() && !allowed.contains(&format!("{kind}/{id}")) {
            let message =
                format!("{kind} {name:?} would be deleted as well, which was not asked for");
            return Err(AdminError::precondition(ErrorCode::PruneChanged, message));
        }
        let diff = if let Some((marks, document)) = document.filter(|_| self.parsed.dry_run) {
            let document: Value = serde_json::from_slice(document)
                .map_err(|error| AdminError::Internal(format!("draft of {kind} {id}: {error}")))?;
            masked_diff(marks, &document, &Value::Null, "stored", "nothing")
        } else {
            String::new()
        };
        let result = ApplyResult {
            kind: kind.to_owned(),
            id: id.to_owned(),
            name: name.to_owned(),
            outcome: Outcome::Deleted.into(),
            diff,
            ..ApplyResult::default()
        };
        self.results.push((LAST, result));
        Ok(())
    }
}

/// Returns a filter for the stored documents of a manager. Only those that contain the name are
/// parsed.
pub(super) fn manager_filter(manager: &str) -> impl Fn(&[u8]) -> bool {
    let quoted = Value::from(manager).to_string();
    move |document| {
        memmem::find(document, quoted.as_bytes()).is_some()
            && serde_json::from_slice(document)
                .is_ok_and(|document: Value| managed_by(&document) == Some(manager))
    }
}
