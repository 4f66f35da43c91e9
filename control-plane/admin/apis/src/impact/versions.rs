//! An API with everything that it runs, before or after a write.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use serde_json::Value;
use tidegate_check::{DictionaryRead, SharedFlows, dictionary_reads};
use tidegate_control_admin_core::{AdminError, DraftSummary, asset_kinds::stored_kind};
use tidegate_impact::Running;
use tidegate_model::{
    Api, ApiObject, Asset, AssetKind,
    asset::{ORGANIZATION_ID, Organization, SharedPolicyGroup},
    lenient::Lenient as _,
    outline::DeployedObject,
};
use tidegate_state::{EnvironmentId, RolloutSubject, StateReader, derived::DerivedIndex as _};

use crate::assets::{
    Change, Changes, Dictionaries, changed_dictionaries, live_object, newest_object, parse,
};

/// During a rollout, edges run two versions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Edges {
    InWaves,
    Others,
}

/// The part of an API that edges run.
pub(super) struct Definition {
    pub document: Value,
    /// The IDs of its shared policy groups.
    pub groups: BTreeSet<String>,
    /// The IDs that a deployment has fixed for the references in its steps. A cross ID may have changed since.
    pub references: BTreeMap<String, String>,
}

/// The assets of an environment, after some changes.
pub(super) struct SharedAssets<'a> {
    state: &'a dyn StateReader,
    environment: &'a EnvironmentId,
    pub changes: Changes<'a>,
    pub dictionaries: Dictionaries,
    changed_entries: Rc<[DictionaryRead]>,
}

/// Owns what [`Running`] borrows.
pub(super) struct Version {
    pub api: Api,
    groups: BTreeMap<String, SharedPolicyGroup>,
    organization: Option<Organization>,
    missing_reads: Vec<DictionaryRead>,
    changed_entries: Rc<[DictionaryRead]>,
}

impl<'a> SharedAssets<'a> {
    pub(super) fn new(
        state: &'a dyn StateReader,
        environment: &'a EnvironmentId,
        changes: Changes<'a>,
    ) -> Result<Self, AdminError> {
        let deployed = Dictionaries::of(state, environment)?;
        let dictionaries = changed_dictionaries(&deployed, &changes)?;
        let changed_entries = changes
            .keys()
            .filter(|(kind, _)| *kind == stored_kind(AssetKind::Dictionary))
            .flat_map(|(_, id)| deployed.changed_entries(id, &dictionaries))
            .collect();
        Ok(Self {
            state,
            environment,
            dictionaries,
            changed_entries,
            changes,
        })
    }

    /// Returns `None` for a definition that no edge can run. Only a `draft` says which plans need approval.
    pub(super) fn version(
        &self,
        definition: &Definition,
        draft: &DraftSummary,
        edges: Edges,
    ) -> Result<Option<Version>, AdminError> {
        let Ok(mut api) = Api::from_canonical(&definition.document) else {
            return Ok(None);
        };
        for plan in &mut api.plans {
            plan.needs_approval = draft
                .plan(&plan.id)
                .is_none_or(|drafted| !drafted.is_automatic);
        }
        let mut groups = BTreeMap::<String, SharedPolicyGroup>::new();
        let mut organization = None;
        let mut reads = dictionary_reads(&definition.document);
        for (kind, id) in definition.assets() {
            let Some(document) = self.asset(kind, id, edges)? else {
                continue;
            };
            reads.extend(dictionary_reads(&document));
            match Asset::from_canonical(kind, &document) {
                Ok(Asset::SharedPolicyGroup(group)) => {
                    groups
                        .entry(group.cross_id.clone())
                        .or_insert_with(|| group.clone());
                    groups.insert(id.to_owned(), group);
                }
                Ok(Asset::Organization(found)) => organization = Some(found),
                Ok(Asset::Dictionary(_)) | Err(_) => {}
            }
        }
        for (reference, id) in &definition.references {
            let group = groups.get(id).cloned();
            groups.extend(group.map(|group| (reference.clone(), group)));
        }
        let missing = reads
            .into_keys()
            .filter(|read| self.dictionaries.lack(read));
        Ok(Some(Version {
            api,
            groups,
            organization,
            missing_reads: missing.collect(),
            changed_entries: Rc::clone(&self.changed_entries),
        }))
    }

    fn asset(&self, kind: AssetKind, id: &str, edges: Edges) -> Result<Option<Value>, AdminError> {
        let (state, environment) = (self.state, self.environment);
        let object = match self.changes.get(&(stored_kind(kind), id)) {
            Some(Change::Draft(document)) => return parse(document).map(Some),
            Some(Change::Deployment { object, .. }) => Some(parse(object)?),
            Some(Change::Removal) => None,
            None if edges == Edges::Others => live_object(state, environment, kind, id)?,
            None => newest_object(
                state,
                environment,
                &RolloutSubject::new(stored_kind(kind), id),
            )?,
        };
        Ok(object.map(|object| DeployedObject::of(&object).definition.clone()))
    }
}

impl Definition {
    /// Returns the assets whose steps it runs.
    pub(super) fn assets(&self) -> impl Iterator<Item = (AssetKind, &str)> {
        let groups = self
            .groups
            .iter()
            .map(|id| (AssetKind::SharedPolicyGroup, id.as_str()));
        groups.chain([(AssetKind::Organization, ORGANIZATION_ID)])
    }
}

impl From<ApiObject<Value>> for Definition {
    fn from(object: ApiObject<Value>) -> Self {
        Self {
            document: object.definition,
            groups: object.groups.values().cloned().collect(),
            references: object.groups,
        }
    }
}

impl Version {
    pub(super) fn running(&self) -> Running<'_> {
        Running {
            api: &self.api,
            shared: SharedFlows {
                groups: &self.groups,
                organization: self.organization.as_ref(),
            },
            missing_reads: &self.missing_reads,
            changed_entries: &self.changed_entries,
        }
    }
}
