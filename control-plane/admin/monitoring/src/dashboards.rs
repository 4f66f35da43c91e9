//! The hooks of the kind `Dashboard`. A dashboard holds only queries, which run with the rights of its viewer.

use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    authorization::KindRules,
    resource,
    resource::{
        ResourceType as _,
        plain::{Plain, PlainHooks},
    },
};
use tidegate_model::{dashboard::DASHBOARD, document::PlainKind};
use tidegate_state::{DocumentRecord, EnvironmentId, StateReader};

/// Dashboards per environment.
const DASHBOARDS_MAX: usize = 200;

pub struct Dashboards;

impl KindRules for Dashboards {}

impl PlainHooks for Dashboards {
    fn definition(&self) -> &'static PlainKind {
        &DASHBOARD
    }

    fn on_put(
        &self,
        state: &dyn StateReader,
        _decision: &mut PreparedWrite,
        environment: &EnvironmentId,
        before: Option<&DocumentRecord>,
        _record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        if before.is_some() {
            return Ok(());
        }
        let collection = Plain(&Self).collection();
        resource::check_count(state, environment, collection, DASHBOARDS_MAX)
    }
}
