//! Compares the APIs and assets of a diff with what edges run.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_control_admin_apis::{assets, deployments::historic_document};
use tidegate_control_admin_core::{
    AdminError,
    asset_kinds::{asset_kind, stored_kind},
    diff::masked_diff,
    lookup,
};
use tidegate_model::{Kind, deployed_part::deployed_part, document::SourceDocument};
use tidegate_proto::admin::v1::{ApplyResult, apply_result::Outcome};
use tidegate_state::{
    ApiId, AssetKind, Collection as _, EnvironmentId, Op, RolloutSubject, StateReader, query,
};

use super::{api::with_state, batch::Batch};

/// An API or asset, reduced to the part that is deployed.
struct Versions {
    kind: Kind,
    draft: Value,
    /// By deployment number: none if it is not deployed, and two during a rollout.
    running: BTreeMap<u64, Value>,
    is_started: bool,
}

impl Batch<'_> {
    /// Runs after all documents.
    pub(super) fn compare_with_live(&mut self) -> Result<(), AdminError> {
        let (parsed, state) = (self.parsed, self.state);
        let Some(options) = parsed.diff else {
            return Ok(());
        };
        let drafts: BTreeMap<_, _> = self
            .write
            .ops
            .iter()
            .filter_map(|op| match op {
                Op::PutApi(op) => Some((
                    (AssetKind::Unspecified, op.record.id.to_string()),
                    &op.record.document,
                )),
                Op::PutAsset(op) => Some((
                    (op.record.kind(), op.record.id.clone()),
                    &op.record.document,
                )),
                _ => None,
            })
            .collect();
        for (index, result) in &mut self.results {
            let (kind, should_run) = match parsed.documents.get(*index) {
                // An API's document also has results for its pages.
                Some((_, document)) if document.kind_and_name().0 != result.kind => continue,
                Some((_, SourceDocument::Api(api))) => {
                    (AssetKind::Unspecified, api.desired_started)
                }
                Some((_, SourceDocument::Asset(asset))) => {
                    (stored_kind(asset.kind), asset.desired_deployed)
                }
                _ => continue,
            };
            let versions = match kind {
                AssetKind::Unspecified => Versions::of_api(state, &parsed.environment, &result.id)?,
                kind => Versions::of_asset(state, &parsed.environment, kind, &result.id)?,
            };
            let Some(versions) = versions else { continue };
            let desired = match drafts.get(&(kind, result.id.clone())) {
                Some(document) => part(kind, document)?,
                None => versions.draft.clone(),
            };
            let should_run = should_run != Some(false);
            result.live_difference = versions.difference(&desired, should_run);
            if options.is_live {
                versions.replace_diff(result, &desired, should_run);
            }
        }
        Ok(())
    }
}

impl Versions {
    fn of_api(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
    ) -> Result<Option<Self>, AdminError> {
        let id = &ApiId::unchecked(id);
        let Some(stored) = query::api(state, environment, id)? else {
            return Ok(None);
        };
        let objects = [
            lookup::live_object(state, environment, id)?,
            lookup::newest_object(state, environment, id)?,
        ];
        let running = objects
            .into_iter()
            .flatten()
            .map(|object| (object.deployment_number, object.definition));
        Ok(Some(Self {
            kind: Kind::Api,
            draft: part(AssetKind::Unspecified, &stored.value.document)?,
            running: running.collect(),
            is_started: stored.value.started,
        }))
    }

    fn of_asset(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        kind: AssetKind,
        id: &str,
    ) -> Result<Option<Self>, AdminError> {
        let Some(stored) = kind.get(state, environment, id)?.map(|stored| stored.value) else {
            return Ok(None);
        };
        let (owner, mut running) = (RolloutSubject::new(kind, id).history_id(), BTreeMap::new());
        let newest = if stored.is_deployed {
            stored.deployed_number
        } else {
            0
        };
        for number in (1..=newest).rev() {
            let Some(deployment) = query::deployment(state, environment, &owner, number)? else {
                break;
            };
            let document = historic_document(state, &deployment.document_hash)?;
            running.insert(number, assets::deployed_part(&document));
            if !deployment.is_candidate {
                break;
            }
        }
        Ok(Some(Self {
            kind: asset_kind(kind),
            draft: part(kind, &stored.document)?,
            running,
            is_started: stored.is_deployed,
        }))
    }

    /// Says what a comparison with the draft does not show.
    fn difference(&self, desired: &Value, should_run: bool) -> String {
        let other = self
            .running
            .iter()
            .find(|(_, definition)| *definition != desired && **definition != self.draft);
        match other {
            _ if should_run && self.running.is_empty() => "it is not deployed".to_owned(),
            _ if should_run && !self.is_started => "it is stopped".to_owned(),
            Some((number, _)) if self.running.len() > 1 => {
                format!("during a rollout some edges run deployment {number}, which differs")
            }
            Some((number, _)) if self.is_started => {
                format!("edges run deployment {number}, which differs")
            }
            _ => String::new(),
        }
    }

    fn replace_diff(&self, result: &mut ApplyResult, desired: &Value, should_run: bool) {
        let desired = with_state(desired, should_run);
        let mut diffs: Vec<_> = self
            .running
            .iter()
            .map(|(number, running)| {
                let running = with_state(running, self.is_started);
                masked_diff(
                    self.kind,
                    &running,
                    &desired,
                    &format!("deployment {number}"),
                    &result.source,
                )
            })
            .collect();
        if diffs.is_empty() && should_run {
            diffs.push(masked_diff(
                self.kind,
                &Value::Null,
                &desired,
                "not deployed",
                &result.source,
            ));
        }
        result.diff = diffs.concat();
        let outcome = if result.diff.is_empty() {
            Outcome::Unchanged
        } else {
            Outcome::Updated
        };
        result.set_outcome(outcome);
    }
}

/// Returns the deployed part of a draft. [`AssetKind::Unspecified`] stands for an API.
fn part(kind: AssetKind, draft: &[u8]) -> Result<Value, AdminError> {
    let draft: Value = serde_json::from_slice(draft)
        .map_err(|error| AdminError::Internal(format!("a draft does not parse: {error}")))?;
    Ok(match kind {
        AssetKind::Unspecified => deployed_part(&draft),
        _ => assets::deployed_part(&draft),
    })
}
