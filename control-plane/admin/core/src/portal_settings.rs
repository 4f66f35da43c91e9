//! Reads the settings of an environment's portal.

use tidegate_model::{
    Kind,
    portal::{Gateway, PORTAL_NAME, Portal},
};
use tidegate_state::{Collection as _, DocumentRecord, EnvironmentId, StateReader, query};

use crate::{AdminError, lookup};

/// Returns the stored settings, or else the defaults. Fails if the environment does not exist.
pub fn read(state: &dyn StateReader, environment: &EnvironmentId) -> Result<Portal, AdminError> {
    lookup::environment(state, environment)?;
    let stored = lookup::documents(Kind::Portal).get(state, environment, PORTAL_NAME)?;
    parse(stored.as_ref().map(|stored| &stored.value))
}

/// As [`read`], with `gateways` unless the portal lists its own. Their tags select what those of edges do at the cluster's level.
pub fn read_with_gateways(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    gateways: &[Gateway],
) -> Result<Portal, AdminError> {
    let mut portal = read(state, environment)?;
    if portal.gateways.is_empty() {
        portal.gateways = gateways.to_vec();
    }
    let level = query::feature_level(state)?;
    for gateway in &mut portal.gateways {
        gateway.tags = std::mem::take(&mut gateway.tags).at_level(level);
    }
    Ok(portal)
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
