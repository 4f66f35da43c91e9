//! Warns of a deployment that ends the stored conversations of an LLM API, or the tasks of an MCP API.

use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem;
use serde_json::Value;
use tidegate_check::{SharedFlows, revoked_ids};
use tidegate_control_admin_core::{
    AdminError, CheckRule, PendingWrite, asset_kinds::asset_kind, write::Notices,
};
use tidegate_model::{
    Api, ApiObject, Asset, AssetKind, Kind, Notice, NoticeCode,
    api::{ApiKind, Step},
    asset::ORGANIZATION_ID,
    lenient::Lenient as _,
    outline::DeployedObject,
};
use tidegate_policies::identifying_steps;
use tidegate_state::{
    ApiId, AssetKind as StoredKind, EnvironmentId, StateReader,
    derived::{DerivedIndex, Source},
};

use crate::assets::{
    API, Change, Changes, Objects, changes, newest, parse_definition, visible_name,
};

/// Compares each LLM or MCP API before and after a write, with its shared policy groups and the organisation's flows.
pub struct RevokedIds;

impl CheckRule for RevokedIds {
    fn check(&self, write: &PendingWrite<'_>, notices: &mut Notices) -> Result<(), AdminError> {
        for (environment, mut changes) in changes(&write.prepared.ops) {
            changes.retain(|_, change| !matches!(change, Change::Draft(_)));
            let mut apis = BTreeSet::new();
            for (&(kind, id), &change) in &changes {
                if matches!(
                    kind,
                    StoredKind::SharedPolicyGroup | StoredKind::Organization
                ) {
                    apis.extend(SigningApis::of(write.state, environment)?.0.iter().cloned());
                } else if kind == API
                    && matches!(change, Change::Deployment { object, .. } if may_have_ids(object))
                {
                    apis.insert(ApiId::unchecked(id));
                }
            }
            let (state, none) = (write.state, Changes::new());
            let before = Objects::new(state, environment, &none);
            let after = Objects::new(state, environment, &changes);
            for id in &apis {
                let Some((old, new)) = Version::read(&before, id)?.zip(Version::read(&after, id)?)
                else {
                    continue;
                };
                for notice in revoked_ids(&old.api, &new.api) {
                    notices.add(Kind::Api, id, notice);
                }
                if !old.api.signs_ids()
                    || !new.api.signs_ids()
                    || old.identifying == new.identifying
                {
                    continue;
                }
                if changes.contains_key(&(API, id.as_str())) {
                    notices.add(Kind::Api, id, changed_callers("the API"));
                } else if let Some(&(kind, asset)) =
                    changes.keys().find(|&&(kind, asset)| new.runs(kind, asset))
                {
                    let notice = changed_callers(&visible_name(write, environment, id)?);
                    notices.add(asset_kind(kind), asset, notice);
                }
            }
        }
        Ok(())
    }
}

fn changed_callers(api: &str) -> Notice {
    let message = format!(
        "{api} changes a step that identifies users: a user who gets another name cannot continue stored conversations or tasks"
    );
    Notice::new(NoticeCode::IdsRevoked, "", message)
}

/// Avoids parsing the APIs of other types.
fn may_have_ids(object: &[u8]) -> bool {
    [ApiKind::LlmProxy, ApiKind::McpProxy]
        .into_iter()
        .any(|kind| memmem::find(object, kind.as_str().as_bytes()).is_some())
}

/// A deployed API.
struct Version {
    api: Api,
    group_ids: BTreeSet<String>,
    /// The steps that name its callers.
    identifying: Vec<Step>,
}

impl Version {
    fn read(objects: &Objects<'_>, id: &str) -> Result<Option<Self>, AdminError> {
        let Some(object) = objects.get::<ApiObject<Value>>(API, id)? else {
            return Ok(None);
        };
        let asset = |stored: StoredKind, kind: AssetKind, id: &str| {
            let found = objects.get::<Value>(stored, id);
            found.map(|found| parse_definition(kind, DeployedObject::of(&found?).definition).ok())
        };
        let mut groups = BTreeMap::new();
        for (reference, id) in &object.groups {
            if let Some(Asset::SharedPolicyGroup(group)) = asset(
                StoredKind::SharedPolicyGroup,
                AssetKind::SharedPolicyGroup,
                id,
            )? {
                groups.insert(reference.clone(), group);
            }
        }
        let organization = match asset(
            StoredKind::Organization,
            AssetKind::Organization,
            ORGANIZATION_ID,
        )? {
            Some(Asset::Organization(organization)) => Some(organization),
            _ => None,
        };
        let shared = SharedFlows {
            groups: &groups,
            organization: organization.as_ref(),
        };
        let api = Api::from_canonical(&object.definition).ok();
        Ok(api.map(|api| Self {
            identifying: identifying_steps(&api, shared),
            group_ids: object.groups.into_values().collect(),
            api,
        }))
    }

    fn runs(&self, kind: StoredKind, asset: &str) -> bool {
        kind == StoredKind::Organization
            || (kind == StoredKind::SharedPolicyGroup && self.group_ids.contains(asset))
    }
}

/// The IDs of the deployed APIs with `signIds`.
#[derive(Clone, Default)]
struct SigningApis(BTreeSet<ApiId>);

impl DerivedIndex<ApiId> for SigningApis {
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
        let signs = newest(state, environment, id)?.is_some_and(|(api, _)| api.signs_ids());
        self.0.remove(id);
        self.0.extend(signs.then(|| id.clone()));
        Ok(())
    }
}
