//! The hooks of the kind `Dashboard`. A dashboard holds only queries, which run with the rights of its viewer.

use tidegate_model::{dashboard::DASHBOARD, document::PlainKind};
use tidegate_state::{DocumentRecord, StateReader, level};

use crate::{
    AdminError, PreparedWrite,
    resource::{
        self, Kind as _,
        plain::{Plain, PlainHooks},
    },
};

/// Dashboards per environment.
const DASHBOARDS_MAX: usize = 200;

pub(crate) struct Dashboards;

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
        environment: &str,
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
