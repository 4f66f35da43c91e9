//! Finds the deployed steps that may admit more than their authors expect, the definitions that cannot be deployed again, and
//! those that `doctor` has advice for.

use serde_json::Value;
use tidegate_check::{
    SharedFlows, check_expanded, edition::missing_safe_defaults, undeployable, undeployable_asset,
};
use tidegate_control_admin_core::AdminError;
use tidegate_model::{
    Asset, AssetKind, FindingCode, Kind, Notice, NoticeCode, Violation, asset::ORGANIZATION_ID,
    lenient::Lenient as _, outline::DeployedObject,
};
use tidegate_policies::check_alone;
use tidegate_state::{
    ApiId, EnvironmentId, StateReader,
    derived::{DerivedIndex, InvertedIndex, Source},
};

use super::{
    advice::advice,
    expansion::{Profiles, newest},
    stored::{live_object, parse_definition},
};

/// The warnings that an operator must see without applying a definition again.
const CODES: &[NoticeCode] = &[
    NoticeCode::AudienceSearch,
    NoticeCode::InvalidPattern,
    NoticeCode::UncheckedMethod,
];

/// Describes each such step of the deployed APIs, their groups and the organisation, by its owner and path.
pub fn steps_to_review(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<String>, AdminError> {
    let mut steps: Vec<_> = ApiSteps::of(state, environment)?
        .steps
        .by_key()
        .keys()
        .cloned()
        .collect();
    for asset in assets_in_use(state, environment)? {
        steps.extend(describe(&asset.owner, &asset.notices));
    }
    Ok(steps)
}

/// Describes each deployed API, group in use and organisation that cannot be deployed again, by its name and its first blocker's path.
pub fn undeployable_definitions(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<String>, AdminError> {
    let apis = ApiSteps::of(state, environment)?;
    let mut found: Vec<_> = apis.blockers.by_key().keys().cloned().collect();
    for asset in assets_in_use(state, environment)? {
        found.extend(describe_first(&asset.owner, &asset.blockers));
    }
    Ok(found)
}

/// Describes each deployed API, group in use and organisation that lacks a safe default, by its name and the first such field.
pub fn definitions_with_old_defaults(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<String>, AdminError> {
    let apis = ApiSteps::of(state, environment)?;
    let mut found: Vec<_> = apis.old_defaults.by_key().keys().cloned().collect();
    for asset in assets_in_use(state, environment)? {
        let definition = DeployedObject::of(&asset.object).definition;
        found.extend(describe_old_default(&asset.owner, asset.kind, definition));
    }
    Ok(found)
}

/// Returns the advice for the deployed APIs, their groups and the organisation, each with the name of its subject.
pub fn unsafe_definitions(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<(FindingCode, String)>, AdminError> {
    let mut found: Vec<_> = ApiSteps::of(state, environment)?
        .advice
        .by_key()
        .keys()
        .cloned()
        .collect();
    for asset in assets_in_use(state, environment)? {
        let codes = advice(asset.kind, DeployedObject::of(&asset.object).definition);
        found.extend(codes.into_iter().map(|code| (code, asset.owner.clone())));
    }
    Ok(found)
}

/// A deployed group or organisation, with its warnings and blockers.
struct CheckedAsset {
    kind: Kind,
    owner: String,
    object: Value,
    notices: Vec<Notice>,
    blockers: Vec<Violation>,
}

fn assets_in_use(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<CheckedAsset>, AdminError> {
    let mut assets = Vec::new();
    let profiles = Profiles::of(state, environment)?;
    let groups = profiles
        .groups()
        .into_iter()
        .map(|id| (AssetKind::SharedPolicyGroup, id.as_str()));
    for (kind, id) in groups.chain([(AssetKind::Organization, ORGANIZATION_ID)]) {
        if let Some(object) = live_object(state, environment, kind, id)? {
            let asset = parse_definition(kind, DeployedObject::of(&object).definition)?;
            let owner = match &asset {
                Asset::SharedPolicyGroup(group) => format!("{kind}/{}", group.name),
                Asset::Organization(_) | Asset::Dictionary(_) => kind.to_string(),
            };
            assets.push(CheckedAsset {
                kind: kind.kind(),
                owner,
                blockers: undeployable_asset(DeployedObject::of(&object).definition, &asset),
                object,
                notices: check_alone(&asset),
            });
        }
    }
    Ok(assets)
}

fn describe(owner: &str, notices: &[Notice]) -> Vec<String> {
    let listed = notices.iter().filter(|notice| CODES.contains(&notice.code));
    listed
        .map(|notice| format!("{owner} {}", notice.path))
        .collect()
}

fn describe_first(owner: &str, blockers: &[Violation]) -> Option<String> {
    blockers
        .first()
        .map(|blocker| format!("{owner} {}", blocker.path))
}

fn describe_old_default(owner: &str, kind: Kind, definition: &Value) -> Option<String> {
    missing_safe_defaults(kind, definition)
        .first()
        .map(|field| format!("{owner} {}", field.written_path()))
}

/// The descriptions of the APIs' own steps, blockers and old defaults, and the advice for each API with its name.
#[derive(Clone, Default)]
struct ApiSteps {
    steps: InvertedIndex<String>,
    blockers: InvertedIndex<String>,
    old_defaults: InvertedIndex<String>,
    advice: InvertedIndex<(FindingCode, String)>,
}

impl DerivedIndex<ApiId> for ApiSteps {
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
        let mut steps = Vec::new();
        let mut advised = Vec::new();
        let mut blocker = None;
        let mut old_default = None;
        if let Some((api, object)) = newest(state, environment, id)? {
            let checked = check_expanded(&api, SharedFlows::NONE);
            steps = describe(&api.name, &checked.own.notices);
            blocker = describe_first(&api.name, &undeployable(&object.definition, &api));
            old_default = describe_old_default(&api.name, Kind::Api, &object.definition);
            let codes = advice(Kind::Api, &object.definition);
            advised.extend(codes.into_iter().map(|code| (code, api.name.clone())));
        }
        self.steps.set(id, steps);
        self.blockers.set(id, blocker);
        self.old_defaults.set(id, old_default);
        self.advice.set(id, advised);
        Ok(())
    }
}
