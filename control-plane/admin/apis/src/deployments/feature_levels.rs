//! Keeps what a release has added from the nodes and edges that lack it.

use std::collections::BTreeSet;

use bytes::Bytes;
use serde_json::Value;
use tidegate_check::Requirement;
use tidegate_control_admin_core::{
    AdminError, ChangeRule, CheckRule, PendingWrite, asset_kinds::asset_kind,
    document_text::to_bytes, write::Notices,
};
use tidegate_model::{
    ErrorCode, Kind, edge_requirement, lenient::Lenient as _, manifests, outline::DeployedObject,
    release,
};
use tidegate_state::{Collection as _, Documents, Op, StateReader, op, query};

/// As a change, it states in each deployed object which level it needs. As a check, it rejects what the cluster's level lacks.
///
/// It must follow every change that rewrites an object, which drops that statement.
pub struct FeatureLevels {
    /// Finds the requirements of a document.
    pub requirements: fn(Kind, &Value) -> Vec<Requirement>,
}

impl Default for FeatureLevels {
    fn default() -> Self {
        Self {
            requirements: tidegate_check::requirements,
        }
    }
}

impl ChangeRule for FeatureLevels {
    fn runs_in_dry_run(&self) -> bool {
        true
    }

    fn change(
        &self,
        write: &mut PendingWrite<'_>,
        _notices: &mut Notices,
    ) -> Result<(), AdminError> {
        let level = query::feature_level(write.state)?;
        for op in &mut write.prepared.ops {
            match op {
                Op::Deploy(op) => self.mark(Kind::Api, &mut op.object, level)?,
                Op::SetApiState(op) => self.mark(Kind::Api, &mut op.object, level)?,
                Op::DeployAsset(op) => self.mark(asset_kind(op.kind()), &mut op.object, level)?,
                _ => {}
            }
        }
        Ok(())
    }
}

impl CheckRule for FeatureLevels {
    fn check(&self, write: &PendingWrite<'_>, _notices: &mut Notices) -> Result<(), AdminError> {
        let level = query::feature_level(write.state)?;
        if level >= release::SUPPORTED {
            return Ok(());
        }
        for op in &write.prepared.ops {
            self.check_document(write.state, op, level)?;
            // An older node would stop at an entry that it cannot decode.
            if op::required(op) > level {
                return Err(too_new("this change", op::required(op), level));
            }
        }
        Ok(())
    }
}

impl FeatureLevels {
    /// Rejects a document that gains a setting above `level`, even as a draft, because an older node would deploy it unmarked.
    ///
    /// What such a node has stored as an unknown field stays editable.
    fn check_document(
        &self,
        state: &dyn StateReader,
        op: &Op,
        level: u32,
    ) -> Result<(), AdminError> {
        let Some(change) = DocumentChange::of(state, op)? else {
            return Ok(());
        };
        let find = |document: &[u8]| {
            // Pruning empties an API before it deletes it.
            let document = serde_json::from_slice(document).unwrap_or_default();
            BTreeSet::from_iter((self.requirements)(change.kind, &document))
        };
        let (before, after) = (find(&change.before), find(change.after));
        let mut added = after.difference(&before);
        added
            .find(|needed| needed.level > level)
            .map_or(Ok(()), |needed| {
                let subject = format!("the {} {:?}", change.kind, change.name);
                let place = match needed.path.as_str() {
                    "" => subject,
                    path => format!("{path} in {subject}"),
                };
                Err(too_new(&place, needed.level, level))
            })
    }

    fn mark(&self, kind: Kind, encoded: &mut Bytes, level: u32) -> Result<(), AdminError> {
        // An API that was never deployed has no object to start or stop.
        if encoded.is_empty() {
            return Ok(());
        }
        let mut object: Value = serde_json::from_slice(encoded)
            .map_err(|error| AdminError::Internal(format!("a new object: {error}")))?;
        let found = (self.requirements)(kind, DeployedObject::of(&object).definition);
        // A node of the previous release can have stored a setting above the cluster's level, as an unknown field.
        let levels = found.iter().map(|needed| needed.level.min(level));
        if let Some(needed) = levels.max() {
            edge_requirement::mark(&mut object, needed);
            *encoded = to_bytes(&object)?;
        }
        Ok(())
    }
}

/// A write of a document that has a schema.
struct DocumentChange<'a> {
    kind: Kind,
    name: &'a str,
    /// Empty if the document is new.
    before: Bytes,
    after: &'a [u8],
}

impl<'a> DocumentChange<'a> {
    fn of(state: &dyn StateReader, op: &'a Op) -> Result<Option<Self>, AdminError> {
        let (kind, name, before, after) = match op {
            Op::PutApi(op) => {
                let stored = query::api(state, &op.environment, &op.record.id)?;
                let before = stored.map(|stored| stored.value.document);
                (Kind::Api, &op.record.name, before, &op.record.document)
            }
            Op::PutAsset(op) => {
                let kind = op.record.kind();
                let stored = kind.get(state, &op.environment, &op.record.id)?;
                let before = stored.map(|stored| stored.value.document);
                (
                    asset_kind(kind),
                    &op.record.name,
                    before,
                    &op.record.document,
                )
            }
            Op::PutDocument(op) => {
                let Some((kind, _)) = manifests::find(&op.kind) else {
                    return Ok(None);
                };
                let stored = Documents::new(&op.kind).get(state, &op.environment, &op.record.id)?;
                let before = stored.map(|stored| stored.value.document);
                (*kind, &op.record.name, before, &op.record.document)
            }
            _ => return Ok(None),
        };
        Ok(Some(Self {
            kind,
            name,
            before: before.unwrap_or_default(),
            after,
        }))
    }
}

fn too_new(what: &str, needed: u32, level: u32) -> AdminError {
    let message = format!(
        "{what} needs feature level {needed}, and the cluster has {level}: upgrade all nodes and edges to {}, then run \
         `tidegate cluster raise-level`",
        release::version_of(needed)
    );
    AdminError::precondition(ErrorCode::FeatureLevel, message)
}
