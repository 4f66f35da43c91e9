//! The hooks of the kind `Dashboard`. A dashboard holds only queries, which run with the rights of its viewer.

use tidegate_control_access::decode;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    authorization::KindRules,
    resource,
    resource::{
        ResourceType as _,
        plain::{Plain, PlainHooks},
    },
};
use tidegate_model::{
    dashboard::{DASHBOARD, Dashboard},
    document::PlainKind,
};
use tidegate_state::{DocumentRecord, EnvironmentId, StateReader, level};

/// Dashboards per environment.
const DASHBOARDS_MAX: usize = 200;

pub struct Dashboards;

impl KindRules for Dashboards {}

impl PlainHooks for Dashboards {
    fn definition(&self) -> &'static PlainKind {
        &DASHBOARD
    }

    fn level(&self) -> u32 {
        level::ALERTS
    }

    fn on_put(
        &self,
        state: &dyn StateReader,
        _decision: &mut PreparedWrite,
        environment: &EnvironmentId,
        before: Option<&DocumentRecord>,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        if Dashboard::read(&decode(record)?).is_ok_and(|dashboard| dashboard.uses_regions()) {
            resource::check_level(state, "a dashboard with regions", level::MONITORING)?;
        }

        if before.is_some() {
            return Ok(());
        }
        let collection = Plain(&Self).collection();
        resource::check_count(state, environment, collection, DASHBOARDS_MAX)
    }
}
