//! The hooks of the kind `Portal`, and the settings that an environment has.

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    authorization::{Check, DocumentChange, KindRules},
    portal_settings,
    resource::{Request, plain::PlainHooks},
};
use tidegate_control_rights::Target;
use tidegate_model::{
    Violation,
    access::{Action, Permission},
    document::PlainKind,
    portal::{Gateway, PORTAL, PORTAL_NAME, Portal, Registration},
};
use tidegate_state::{DocumentRecord, EnvironmentId, StateReader};

use crate::media;

pub struct Portals;

impl KindRules for Portals {
    fn authorize_document(
        &self,
        check: &Check<'_>,
        change: &DocumentChange<'_>,
    ) -> Result<(), AdminError> {
        let (before, after) = (
            portal_settings::parse(change.before.as_ref())?,
            portal_settings::parse(change.after)?,
        );
        // Accounts belong to the organisation, and the server at the URL receives the links that reset their passwords.
        let admits_more =
            after.registration != before.registration && after.registration != Registration::Closed;
        if admits_more || (after.url.is_some() && after.url != before.url) {
            check.require(&Target::Organization, Permission::User, Action::Create)?;
        }
        check.require_declared(change)
    }
}

impl PlainHooks for Portals {
    fn definition(&self) -> &'static PlainKind {
        &PORTAL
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
        let portal = Portal::read(canonical).map_err(AdminError::Invalid)?;
        if let Some(logo) = portal.logo {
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
    portal_settings::read_with_gateways(state, environment, gateways)
}
