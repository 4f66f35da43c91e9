//! Finds the deployed steps that may admit more than their authors expect.

use tidegate_check::{SharedFlows, check_expanded};
use tidegate_control_admin_core::AdminError;
use tidegate_model::{Asset, AssetKind, Notice, NoticeCode, asset::ORGANIZATION_ID};
use tidegate_policies::check_alone;
use tidegate_state::{
    EnvironmentId, StateReader,
    derived::{DerivedIndex, InvertedIndex, Source},
};

use super::{
    expansion::{Profiles, newest},
    stored::deployed_asset,
};

/// The warnings that an operator must see without applying a definition again.
const CODES: &[NoticeCode] = &[
    NoticeCode::AudienceSearch,
    NoticeCode::InvalidPattern,
    NoticeCode::UncheckedMethod,
    NoticeCode::WhitelistVariable,
];

/// Describes each such step of the deployed APIs, their groups and the organisation, by its owner and path.
pub fn steps_to_review(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<String>, AdminError> {
    let mut steps = Vec::from_iter(ApiSteps::of(state, environment)?.0.by_key().keys().cloned());
    let profiles = Profiles::of(state, environment)?;
    let groups = profiles
        .groups()
        .into_iter()
        .map(|id| (AssetKind::SharedPolicyGroup, id.as_str()));
    for (kind, id) in groups.chain([(AssetKind::Organization, ORGANIZATION_ID)]) {
        if let Some(asset) = deployed_asset(state, environment, kind, id)? {
            let owner = match &asset {
                Asset::SharedPolicyGroup(group) => format!("{kind}/{}", group.name),
                Asset::Organization(_) | Asset::Dictionary(_) => kind.to_string(),
            };
            steps.extend(describe(&owner, &check_alone(&asset)));
        }
    }
    Ok(steps)
}

fn describe(owner: &str, notices: &[Notice]) -> Vec<String> {
    let listed = notices.iter().filter(|notice| CODES.contains(&notice.code));
    listed
        .map(|notice| format!("{owner} {}", notice.path))
        .collect()
}

/// The descriptions of the APIs' own steps.
#[derive(Clone, Default)]
struct ApiSteps(InvertedIndex<String>);

impl DerivedIndex for ApiSteps {
    type Scope = EnvironmentId;
    type Error = AdminError;

    fn sources(environment: &EnvironmentId) -> Vec<Source> {
        Source::deployed_apis(environment).into()
    }

    fn refresh(
        &mut self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
    ) -> Result<(), AdminError> {
        let steps = newest(state, environment, id)?.map(|(api, _)| {
            describe(
                &api.name,
                &check_expanded(&api, SharedFlows::NONE).own.notices,
            )
        });
        self.0.set(id, steps.unwrap_or_default());
        Ok(())
    }
}
