//! The kind `Group`.

use tidegate_control_access::{GROUPS, Member, decode};
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    resource::{check_level, plain::PlainHooks},
};
use tidegate_model::{
    Violation,
    access::{
        GROUP, MEMBER_NAME_BYTES_MAX, Scope, check_access_name, default_api_role, requires_mapping,
    },
    document::PlainKind,
};
use tidegate_state::{DocumentRecord, EnvironmentId, StateReader, level};

use crate::members;

pub struct Groups;

impl PlainHooks for Groups {
    fn definition(&self) -> &'static PlainKind {
        &GROUP
    }

    fn level(&self) -> u32 {
        GROUPS.level
    }

    fn id_of(&self, name: &str) -> Result<Option<String>, Violation> {
        let id = name.to_lowercase();
        check_access_name("name", &id, MEMBER_NAME_BYTES_MAX).map(|()| Some(id))
    }

    fn on_put(
        &self,
        state: &dyn StateReader,
        _write: &mut PreparedWrite,
        _environment: &EnvironmentId,
        _before: Option<&DocumentRecord>,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        let group: serde_json::Value = decode(record)?;
        if requires_mapping(&group) {
            check_level(state, "requiresMapping", level::REQUIRED_MAPPINGS)?;
        }
        members::grantable_role(state, Scope::Api, "apiRole", &default_api_role(&group)).map(drop)
    }

    fn on_delete(
        &self,
        state: &dyn StateReader,
        _write: &mut PreparedWrite,
        _environment: &EnvironmentId,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        members::require_no_ownership(state, &Member::Group(record.id.clone()))
    }
}
