//! Deployed APIs, together with the shared steps that they run.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use serde_json::Value;
use tidegate_check::{SharedFlows, Verdict, check_expanded};
use tidegate_control_admin_core::{AdminError, api_index::ApiIndex, lookup};
use tidegate_model::{
    Api, ApiObject, Asset, AssetKind, NoticeCode,
    asset::{ORGANIZATION_ID, SharedPolicyGroup},
};
use tidegate_policies::{listener_paths, selector_with_listener_path};
use tidegate_state::{
    ApiId, EnvironmentId, StateReader,
    derived::{DerivedIndex, InvertedIndex, Source},
};

use super::stored::{deployed_asset, deployed_group};

/// The newest deployment of an API, and the deployed groups that it runs.
pub(super) struct DeployedApi {
    pub(super) api: Api,
    groups: BTreeMap<String, SharedPolicyGroup>,
}

impl DeployedApi {
    pub(super) fn read(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &ApiId,
    ) -> Result<Option<Self>, AdminError> {
        let Some((api, object)) = newest(state, environment, id)? else {
            return Ok(None);
        };
        let mut groups = BTreeMap::new();
        for (reference, id) in object.groups {
            groups.extend(deployed_group(state, environment, &id)?.map(|group| (reference, group)));
        }
        Ok(Some(Self { api, groups }))
    }

    /// Checks the API with its groups. `asset` is the organisation, or replaces the group that has its ID.
    pub(super) fn check(&self, asset: Option<&Asset>) -> Verdict {
        let (mut groups, mut organization) = (self.groups.clone(), None);
        match asset {
            Some(Asset::Organization(new)) => organization = Some(new),
            Some(Asset::SharedPolicyGroup(new)) => groups
                .values_mut()
                .filter(|old| old.id == new.id)
                .for_each(|old| old.clone_from(new)),
            Some(Asset::Dictionary(_)) | None => {}
        }
        check_expanded(
            &self.api,
            SharedFlows {
                groups: &groups,
                organization,
            },
        )
        .shared
    }
}

pub(crate) fn newest(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    id: &ApiId,
) -> Result<Option<(Api, ApiObject<Value>)>, AdminError> {
    let object = lookup::newest_object(state, environment, id)?;
    Ok(object.and_then(|object| Some((Api::from_canonical(&object.definition).ok()?, object))))
}

/// What the findings about an API's shared steps depend on. One API stands for all that have its profile.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Profile {
    /// The IDs of its groups.
    groups: BTreeSet<String>,
    /// A hash of its protocol, its resources' names and types, and the places of its groups.
    placement: [u8; 32],
}

impl Profile {
    fn of(api: &Api, object: ApiObject<Value>) -> Self {
        let listeners: Vec<_> = api
            .listeners
            .iter()
            .map(|listener| listener.kind())
            .collect();
        let resources: Vec<_> = api
            .resources
            .iter()
            .map(|one| (&one.name, &one.kind, one.enabled))
            .collect();
        let mut hasher = blake3::Hasher::new();
        let mut add = |part: &dyn std::fmt::Debug| {
            hasher.update(format!("{part:?}").as_bytes());
        };
        add(&(
            api.kind,
            api.mcp().is_some(),
            listeners,
            resources,
            api.flow_execution.mode,
            &object.groups,
        ));
        // How a group renames or encrypts records is judged with all other steps.
        if !api.kind.is_proxy() && !object.groups.is_empty() {
            add(&api.flows);
            api.plans.iter().for_each(|plan| add(&plan.flows));
        }
        for flow in api
            .flows
            .iter()
            .chain(api.plans.iter().flat_map(|plan| &plan.flows))
        {
            let steps = flow.phases().into_iter().flat_map(|(_, steps)| steps);
            for step in steps.filter(|step| flow.enabled && step.shared_policy_group().is_some()) {
                add(&(&flow.selectors, step));
            }
        }
        Self {
            groups: object.groups.into_values().collect(),
            placement: hasher.finalize().into(),
        }
    }
}

/// The IDs of the deployed APIs, by their profile.
#[derive(Clone, Default)]
pub(super) struct Profiles {
    ids: InvertedIndex<Profile>,
    /// The listeners' paths of each API. As part of its profile, they would make every profile unique.
    paths: BTreeMap<ApiId, Vec<String>>,
}

impl Profiles {
    /// Returns the IDs of all deployed APIs.
    pub(super) fn apis(&self) -> BTreeSet<ApiId> {
        self.paths.keys().cloned().collect()
    }

    /// Returns the IDs of the groups that some API runs.
    pub(super) fn groups(&self) -> BTreeSet<&String> {
        self.ids
            .by_key()
            .keys()
            .flat_map(|profile| &profile.groups)
            .collect()
    }

    /// Returns the APIs that run an asset, in sets that get the same findings.
    pub(super) fn running(&self, asset: &Asset) -> Vec<Vec<&ApiId>> {
        let mut sets = BTreeMap::<_, Vec<_>>::new();
        for (profile, ids) in self.ids.by_key() {
            let flows = match asset {
                Asset::Organization(organization) => organization.flows.as_slice(),
                Asset::SharedPolicyGroup(group) if profile.groups.contains(&group.id) => &[],
                _ => continue,
            };
            for (id, paths) in ids
                .iter()
                .filter_map(|id| self.paths.get_key_value(id.as_str()))
            {
                let selectors: Vec<_> = flows
                    .iter()
                    .filter_map(|flow| selector_with_listener_path(paths, flow))
                    .collect();
                // Notices are limited, and those about selectors report an open path, so they come first.
                sets.entry((Reverse(selectors), profile))
                    .or_default()
                    .push(id);
            }
        }
        sets.into_values().collect()
    }
}

impl DerivedIndex<ApiId> for Profiles {
    type Scope = EnvironmentId;
    type Error = AdminError;

    fn sources(environment: &EnvironmentId) -> Vec<Source> {
        Source::deployed_apis(environment).into()
    }

    fn refresh(
        &mut self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &ApiId,
    ) -> Result<(), AdminError> {
        let newest = newest(state, environment, id)?;
        match &newest {
            Some((api, _)) => self.paths.insert(id.clone(), listener_paths(api)),
            None => self.paths.remove(id),
        };
        self.ids
            .set(id, newest.map(|(api, object)| Profile::of(&api, object)));
        Ok(())
    }
}

/// Returns at most `count` of the deployed `apis`, and takes one of each profile before a second of any.
pub(crate) fn varied_sample(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    apis: BTreeSet<ApiId>,
    count: usize,
) -> Result<BTreeSet<ApiId>, AdminError> {
    if apis.len() <= count {
        return Ok(apis);
    }
    let mut ranked: Vec<(usize, ApiId)> = Vec::new();
    for ids in Profiles::of(state, environment)?.ids.by_key().values() {
        let own = ids
            .iter()
            .map(ApiId::unchecked)
            .filter(|id| apis.contains(id));
        ranked.extend(own.take(count).enumerate());
    }
    ranked.sort();
    Ok(ranked.into_iter().take(count).map(|(_, id)| id).collect())
}

/// Returns the names of the deployed APIs in which a step of a group or of the organisation cannot work.
pub fn apis_with_misplaced_steps(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<String>, AdminError> {
    let organization =
        deployed_asset(state, environment, AssetKind::Organization, ORGANIZATION_ID)?;
    let (apis, mut names) = (ApiIndex::of(state, environment)?, Vec::new());
    for (profile, ids) in Profiles::of(state, environment)?.ids.by_key() {
        if (organization.is_some() || !profile.groups.is_empty())
            && let Some(id) = ids.first()
            && let Some(api) = DeployedApi::read(state, environment, &ApiId::unchecked(id))?
            && api
                .check(organization.as_ref())
                .into_warnings()
                .iter()
                .any(|one| {
                    matches!(
                        one.code,
                        NoticeCode::MisplacedStep | NoticeCode::MissingResource
                    )
                })
        {
            names.extend(ids.iter().filter_map(|id| Some(apis.get(id)?.name.clone())));
        }
    }
    Ok(names)
}
