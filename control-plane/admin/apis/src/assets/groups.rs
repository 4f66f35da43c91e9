//! Resolves the shared policy groups that an API's steps refer to, and checks that the API can run
//! them.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_check::{SharedFlows, Verdict, check_expanded};
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::{
    Asset, AssetKind, Notice, NoticeCode, Violation,
    api::Api,
    asset::{ORGANIZATION_ID, SharedPolicyGroup},
};
use tidegate_state::{AssetKind as StoredKind, Collection as _, EnvironmentId, StateReader};

use super::{
    expansion::DeployedApi,
    stored::{deployed_asset, deployed_group},
};
use crate::deployments::without_known;

/// Maximum length of a group reference in bytes.
const REFERENCE_BYTES_MAX: usize = 512;

/// A group stored in the same transaction, before the APIs that refer to it.
#[derive(Debug, Clone)]
pub struct NewGroup {
    pub id: String,
    pub cross_id: String,
    pub group: SharedPolicyGroup,
    /// Whether it is deployed in the same transaction too.
    pub is_deployed: bool,
}

/// Resolves group references in an environment.
#[derive(Clone, Copy)]
pub struct Groups<'a> {
    pub state: &'a dyn StateReader,
    pub environment: &'a EnvironmentId,
    pub new: &'a [NewGroup],
}

/// A resolved reference.
struct ResolvedGroup {
    id: String,
    /// The deployed definition; `None` if the group is not deployed.
    deployed: Option<SharedPolicyGroup>,
}

/// Group IDs of a deployed API, keyed by the reference used in its steps.
pub(crate) type References = BTreeMap<String, String>;

impl Groups<'_> {
    /// Returns the IDs of the existing groups that a draft refers to, and a notice for each
    /// unresolved reference.
    pub(crate) fn of_draft(&self, api: &Api) -> Result<(Vec<String>, Vec<Notice>), AdminError> {
        let mut ids = BTreeSet::new();
        let mut notices = Vec::new();
        for (path, step) in api.steps() {
            let Some(reference) = step.shared_policy_group() else {
                continue;
            };
            match self.find(api, reference)? {
                Some(found) => {
                    ids.insert(found.id);
                }
                None => {
                    let message = format!(
                        "there is no shared policy group {reference:?}: the API cannot be deployed"
                    );
                    notices.push(
                        Notice::new(NoticeCode::Undeployable, path, message)
                            .with_remedy("Create the group, or correct the reference."),
                    );
                }
            }
        }
        Ok((ids.into_iter().collect(), notices))
    }

    /// Resolves the groups that a deployment runs, or returns the violations.
    pub fn of_deployment(
        &self,
        api: &Api,
    ) -> Result<Result<References, Vec<Violation>>, AdminError> {
        let (mut references, mut groups) = (References::new(), BTreeMap::new());
        let mut violations = Vec::new();
        for (path, step) in api.enabled_steps() {
            let Some(reference) = step.shared_policy_group() else {
                continue;
            };
            if references.contains_key(reference) {
                continue;
            }
            let expected = match self.find(api, reference)? {
                Some(ResolvedGroup {
                    id,
                    deployed: Some(group),
                }) => {
                    references.insert(reference.to_owned(), id);
                    groups.insert(reference.to_owned(), group);
                    continue;
                }
                Some(_) => "a deployed shared policy group: deploy this one first",
                None => "a shared policy group that exists",
            };
            let path = format!("{path}.configuration.sharedPolicyGroupId");
            violations.push(Violation::new(path, format!("{reference:?}"), expected));
        }
        let shared = SharedFlows {
            groups: &groups,
            organization: None,
        };
        let mut blockers = check_expanded(api, shared).shared.undeployable;
        if !blockers.is_empty()
            && let Some(deployed) = DeployedApi::read(self.state, self.environment, &api.id)?
        {
            blockers = without_known(blockers, deployed.check(None).undeployable);
        }
        violations.extend(blockers);
        Ok(if violations.is_empty() {
            Ok(references)
        } else {
            Err(violations)
        })
    }

    /// Returns what the deployed groups and the organisation's flows add to the findings about a draft.
    pub(crate) fn check(&self, api: &Api) -> Result<Verdict, AdminError> {
        let mut groups = BTreeMap::new();
        for reference in api
            .enabled_steps()
            .filter_map(|(_, step)| step.shared_policy_group())
            .collect::<BTreeSet<_>>()
        {
            let group = self.find(api, reference)?.and_then(|found| found.deployed);
            groups.extend(group.map(|group| (reference.to_owned(), group)));
        }
        let asset = deployed_asset(
            self.state,
            self.environment,
            AssetKind::Organization,
            ORGANIZATION_ID,
        )?;
        let organization = match &asset {
            Some(Asset::Organization(organization)) => Some(organization),
            _ => None,
        };
        Ok(check_expanded(
            api,
            SharedFlows {
                groups: &groups,
                organization,
            },
        )
        .shared)
    }

    /// Finds a group by ID, then by cross ID.
    fn find(&self, api: &Api, reference: &str) -> Result<Option<ResolvedGroup>, AdminError> {
        if reference.is_empty()
            || reference.len() > REFERENCE_BYTES_MAX
            || reference.chars().any(char::is_control)
        {
            return Ok(None);
        }
        let new = |test: &dyn Fn(&&NewGroup) -> bool| self.new.iter().find(test);
        if let Some(group) = new(&|group| group.id == reference) {
            return self.resolve(&group.id).map(Some);
        }
        let kind = StoredKind::SharedPolicyGroup;
        let by_alias = kind.by_key(self.state, self.environment, reference)?;
        if let Some(stored) = kind.get(self.state, self.environment, reference)? {
            // Two groups may have the same reference. An API keeps the one that it runs.
            if let Some(other) = by_alias
                .as_ref()
                .filter(|other| other.value.id != stored.value.id)
                && let Some(live) = lookup::live_object(self.state, self.environment, &api.id)?
                && live.groups.get(reference) == Some(&other.value.id)
            {
                return self.resolve(&other.value.id).map(Some);
            }
            return self.resolve(&stored.value.id).map(Some);
        }
        if let Some(group) = new(&|group| group.cross_id == reference) {
            return self.resolve(&group.id).map(Some);
        }
        match by_alias {
            Some(stored) => self.resolve(&stored.value.id).map(Some),
            None => Ok(None),
        }
    }

    /// Returns a group with its deployed definition as of after the transaction.
    fn resolve(&self, id: &str) -> Result<ResolvedGroup, AdminError> {
        let new = self.new.iter().find(|group| group.id == id);
        let deployed = match new.filter(|new| new.is_deployed) {
            Some(new) => Some(new.group.clone()),
            None => deployed_group(self.state, self.environment, id)?,
        };
        Ok(ResolvedGroup {
            id: id.to_owned(),
            deployed,
        })
    }
}
