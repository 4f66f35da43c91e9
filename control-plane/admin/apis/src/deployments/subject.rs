//! Finds the API or asset that a rollout deploys.

use std::fmt;

use tidegate_control_admin_core::{AdminError, asset_kinds::stored_kind, lookup};
use tidegate_state::{Collection as _, EnvironmentId, RolloutSubject, StateReader};

/// An API or asset that exists.
#[derive(Debug)]
pub struct Named {
    pub subject: RolloutSubject,
    pub name: String,
    /// The number of its newest deployment.
    pub deployed_number: u64,
}

impl Named {
    /// Finds an asset of a kind, or else an API, by its ID or name.
    pub fn find(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        kind: Option<tidegate_model::AssetKind>,
        name: &str,
    ) -> Result<Self, AdminError> {
        let subject = match kind {
            None => RolloutSubject::api(&lookup::api(state, environment, name)?.value.id),
            Some(kind) => RolloutSubject::new(
                stored_kind(kind),
                &lookup::asset(state, environment, kind, name)?.value.id,
            ),
        };
        Self::read(state, environment, subject)
    }

    pub fn read(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        subject: RolloutSubject,
    ) -> Result<Self, AdminError> {
        let (name, deployed_number) = match subject.asset {
            None => {
                let api = lookup::api(state, environment, &subject.id)?.value;
                (api.name, api.deployed_number)
            }
            Some(kind) => {
                let asset = kind.get(state, environment, &subject.id)?;
                let asset = asset
                    .ok_or_else(|| AdminError::not_found(kind.name(), &subject.id))?
                    .value;
                (asset.name, asset.deployed_number)
            }
        };
        Ok(Self {
            subject,
            name,
            deployed_number,
        })
    }
}

/// As in `API "Orders"` or `dictionary "hosts"`.
impl fmt::Display for Named {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{} {:?}",
            self.subject.asset.map_or("API", |kind| kind.name()),
            self.name
        )
    }
}
