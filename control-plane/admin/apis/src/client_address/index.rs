//! Finds all APIs that locate the client address, without reading each.

use std::collections::BTreeSet;

use tidegate_control_admin_core::{AdminError, api_index::ApiIndex};
use tidegate_state::{
    EnvironmentId, StateReader,
    derived::{DerivedIndex, InvertedIndex, Source},
};

use super::warning::{ClientAddressUse, Profile};

/// The deployed APIs by their profile; many have the same.
#[derive(Clone, Default)]
struct Profiles(InvertedIndex<Profile>);

impl DerivedIndex for Profiles {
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
        self.0
            .set(id, Profile::read(state, environment, "api", id)?);
        Ok(())
    }
}

/// Returns the names of the APIs whose use of the client address `is_exposed`, in the order of their IDs.
pub fn exposed_apis(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    is_exposed: impl Fn(ClientAddressUse) -> bool,
) -> Result<Vec<String>, AdminError> {
    let (profiles, mut exposed) = (Profiles::of(state, environment)?, BTreeSet::new());
    for (profile, ids) in profiles.0.by_key() {
        if profile.usage(state, environment)?.is_some_and(&is_exposed) {
            exposed.extend(ids);
        }
    }
    let apis = ApiIndex::of(state, environment)?;
    Ok(exposed
        .into_iter()
        .filter_map(|id| Some(apis.get(id)?.name.clone()))
        .collect())
}
