//! What goes when documents are all that somebody manages: the resources of that manager that none describes.

use std::collections::BTreeSet;

use bytes::Bytes;
use memchr::memmem;
use serde_json::Value;
use tidegate_model::{
    AssetKind,
    document::{SourceDocument, managed_by},
};
use tidegate_proto::admin::v1::{ApplyRequest, ApplyResult, apply_result::Outcome};
use tidegate_state::{
    ApiRecord, Collection as _, NamedRecord as _, Resource, ResourceKind, StateReader,
    op::{DeleteApi, PutApi},
    query,
};

use super::{super::history::unified, batch::Batch};
use crate::{
    Decision, Fault, bounded, page,
    resource::{self, Kind, Record},
};

/// Entries read at once.
const PAGE: usize = 100;
/// Most characters of the name of a manager.
const MANAGER_CHARS_MAX: usize = 128;
/// APIs that a refusal names.
const NAMES_MAX: usize = 10;
/// Behind the results of all documents.
const LAST: usize = usize::MAX;

/// What a request lets go, as `<kind>/<id>`: nothing for `None`, anything for an empty list.
pub(super) fn requested(request: &ApplyRequest) -> Result<Option<Vec<String>>, Fault> {
    let manager = &request.managed_by;
    bounded("managed_by", manager, 0, MANAGER_CHARS_MAX)?;
    if request.prune && manager.is_empty() {
        let expected = "who manages what is to be deleted";
        return Err(Fault::field("managed_by", expected));
    }
    Ok(request.prune.then(|| request.prunable.clone()))
}

impl Batch<'_> {
    /// Decides that APIs go. This comes before all documents, which may take their names and paths.
    pub(super) fn prune_apis(&mut self) -> Result<(), Fault> {
        let parsed = self.parsed;
        let environment = &parsed.environment;
        if parsed.prunable.is_none() {
            return Ok(());
        }
        // What is wrong with a document that could be about two APIs is said when it is decided.
        let Some(described) = self.described()? else {
            return Ok(());
        };
        let is_managed = managed_by_same(&parsed.managed_by);
        let mut leaving = Vec::new();
        page::each(
            |after| query::apis(self.state, environment, after, PAGE),
            |api| {
                if !described.contains(&api.value.id) && is_managed(&api.value.document) {
                    leaving.push(api);
                }
            },
        )?;
        if leaving.is_empty() {
            return Ok(());
        }
        self.refuse_subscribed(&leaving)?;
        for api in leaving {
            let ApiRecord { id, name, .. } = &api.value;
            self.note_deletion("Api", id, name, &api.value.document)?;
            let decision = &mut self.decision;
            decision.relies_on(ResourceKind::Api, environment, id, api.revision);
            // Plans disappear only without open subscriptions: who subscribes right now is not lost silently.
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
            decision.ops.push(without_plans.into());
            decision.ops.push(delete.into());
        }
        Ok(())
    }

    /// Decides that assets go. This comes after all documents, which may end their use.
    pub(super) fn prune_assets(&mut self) -> Result<(), Fault> {
        for kind in AssetKind::ALL {
            for asset in self.undescribed(self.state, kind)? {
                let decision = self.prune(self.state, kind, &asset)?;
                self.decision.preconditions.extend(decision.preconditions);
                self.decision.ops.extend(decision.ops);
            }
        }
        Ok(())
    }

    /// Returns the resources of a kind to prune: those of the request's manager that no document describes.
    pub(super) fn undescribed<K: Kind>(
        &self,
        state: &dyn StateReader,
        kind: K,
    ) -> Result<Vec<Resource<Record<K>>>, Fault> {
        let parsed = self.parsed;
        let mut leaving = Vec::new();
        if parsed.prunable.is_none() || !self.violations.is_empty() {
            return Ok(leaving);
        }
        let is_managed = managed_by_same(&parsed.managed_by);
        page::each(
            |after| {
                kind.collection()
                    .list(state, &parsed.environment, after, PAGE)
            },
            |stored| {
                let key = (kind.name(), stored.value.id().to_owned());
                let document = kind.document(&stored.value);
                if !self.described.contains(&key) && document.is_some_and(|json| is_managed(json)) {
                    leaving.push(stored);
                }
            },
        )?;
        Ok(leaving)
    }

    /// Reports that a resource is pruned, and returns the decision that deletes it.
    pub(super) fn prune<K: Kind>(
        &mut self,
        state: &dyn StateReader,
        kind: K,
        stored: &Resource<Record<K>>,
    ) -> Result<Decision, Fault> {
        let record = &stored.value;
        let document = kind.document(record).cloned().unwrap_or_default();
        self.note_deletion(kind.manifest_kind(), record.id(), record.name(), &document)?;
        let mut decision = Decision::default();
        resource::delete(state, &mut decision, &self.parsed.environment, kind, stored)?;
        Ok(decision)
    }

    /// Ids of the stored APIs that the documents are about; `None` if one could be about two.
    fn described(&self) -> Result<Option<BTreeSet<String>>, Fault> {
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

    fn refuse_subscribed(&self, leaving: &[Resource<ApiRecord>]) -> Result<(), Fault> {
        let environment = &self.parsed.environment;
        let mut subscribed = Vec::new();
        for ApiRecord { id, name, .. } in leaving.iter().map(|api| &api.value) {
            let mut open = 0_usize;
            page::each(
                |after| query::subscriptions_of_api(self.state, environment, id, after, PAGE),
                |held| open += usize::from(held.value.status().is_open()),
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
        let message =
            format!("no document describes APIs that have open subscriptions: {names}{more}");
        Err(Fault::refused("API_SUBSCRIBED", message))
    }

    /// Says that something goes, if the client has seen that it would.
    fn note_deletion(
        &mut self,
        kind: &str,
        id: &str,
        name: &str,
        document: &[u8],
    ) -> Result<(), Fault> {
        let allowed = self.parsed.prunable.as_deref().unwrap_or_default();
        if !allowed.is_empty() && !allowed.contains(&format!("{kind}/{id}")) {
            let message =
                format!("{kind} {name:?} would be deleted as well, which was not asked for");
            return Err(Fault::refused("PRUNE_CHANGED", message));
        }
        let diff = if self.parsed.dry_run {
            let document: Value = serde_json::from_slice(document)
                .map_err(|error| Fault::Internal(format!("draft of {kind} {id}: {error}")))?;
            unified(&document, &Value::Null, "stored", "nothing")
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

/// Recognises stored documents of a manager. Few are parsed: the name stands in them as it does here.
fn managed_by_same(manager: &str) -> impl Fn(&[u8]) -> bool {
    let written = Value::from(manager).to_string();
    move |document| {
        memmem::find(document, written.as_bytes()).is_some()
            && serde_json::from_slice(document)
                .is_ok_and(|document: Value| managed_by(&document) == Some(manager))
    }
}
