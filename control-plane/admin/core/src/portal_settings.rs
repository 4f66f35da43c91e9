//! Reads the settings of an environment's portal.

use tidegate_model::{
    Kind,
    portal::{PORTAL_NAME, Portal},
};
use tidegate_state::{Collection as _, DocumentRecord, EnvironmentId, StateReader};

use crate::{AdminError, lookup};

/// Returns the stored settings, or else the defaults. Fails if the environment does not exist.
pub fn read(state: &dyn StateReader, environment: &EnvironmentId) -> Result<Portal, AdminError> {
    lookup::environment(state, environment)?;
    let stored = lookup::documents(Kind::Portal).get(state, environment, PORTAL_NAME)?;
    parse(stored.as_ref().map(|stored| &stored.value))
}

/// Parses a stored portal; without one, returns the defaults.
pub fn parse(record: Option<&DocumentRecord>) -> Result<Portal, AdminError> {
    let Some(record) = record else {
        return Ok(Portal::default());
    };
    let document = serde_json::from_slice(&record.document).ok();
    document
        .and_then(|document| Portal::read(&document).ok())
        .ok_or_else(|| AdminError::Internal("a stored portal is invalid".to_owned()))
}
