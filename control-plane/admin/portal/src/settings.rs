//! The hooks of the kind `Portal`, and the settings that an environment has.

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    authorization::KindRules,
    lookup,
    resource::{
        Request, ResourceType as _,
        plain::{Plain, PlainHooks},
    },
};
use tidegate_model::{
    Violation,
    document::PlainKind,
    portal::{Gateway, PORTAL, PORTAL_NAME, Portal},
};
use tidegate_state::{Collection as _, DocumentRecord, EnvironmentId, StateReader, level};

use crate::media;

pub struct Portals;

impl KindRules for Portals {}

impl PlainHooks for Portals {
    fn definition(&self) -> &'static PlainKind {
        &PORTAL
    }

    fn level(&self) -> u32 {
        level::DOCUMENTS
    }

    fn id_of(&self, name: &str) -> Result<Option<String>, Violation> {
        if name.eq_ignore_ascii_case(PORTAL_NAME) {
            return Ok(Some(PORTAL_NAME.to_owned()));
        }
        let expected = format!("{PORTAL_NAME}: an environment has one portal");
        Err(Violation::new("name", name, expected))
    }

    fn keys(&self, canonical: &Value) -> Vec<String> {
        let logo = Portal::read(canonical).ok().and_then(|portal| portal.logo);
        media::use_keys(None, PORTAL_NAME, logo)
    }

    fn on_put(
        &self,
        state: &dyn StateReader,
        write: &mut PreparedWrite,
        environment: &EnvironmentId,
        before: Option<&DocumentRecord>,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        media::conflict_with_deletion(state, write, environment, before, record)
    }

    fn resolve(
        &self,
        request: Request<'_>,
        _before: Option<&Value>,
        canonical: &mut Value,
    ) -> Result<(), AdminError> {
        if let Some(logo) = Portal::read(canonical).map_err(AdminError::Invalid)?.logo {
            media::require_image(request.state, request.environment, "logo", &logo)?;
        }
        Ok(())
    }
}

/// Returns the settings of an environment's portal, with `gateways` unless it lists its own.
pub(super) fn settings(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    gateways: &[Gateway],
) -> Result<Portal, AdminError> {
    lookup::environment(state, environment)?;
    let collection = Plain(&Portals).collection();
    let mut portal = match collection.get(state, environment, PORTAL_NAME)? {
        None => Portal::default(),
        Some(stored) => serde_json::from_slice(&stored.value.document)
            .ok()
            .and_then(|document| Portal::read(&document).ok())
            .ok_or_else(|| AdminError::Internal("a stored portal is invalid".to_owned()))?,
    };
    if portal.gateways.is_empty() {
        portal.gateways = gateways.to_vec();
    }
    Ok(portal)
}
