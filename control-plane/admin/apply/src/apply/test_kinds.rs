//! Hooks for tests of the generic code: categories, and dashboards that are each in one category.

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    authorization::KindRules,
    resource::{
        ResourceType as _, find,
        plain::{Plain, PlainHooks},
        put,
    },
};
use tidegate_model::{ErrorCode, Kind, Violation, document::PlainKind};
use tidegate_state::{Collection as _, DocumentRecord, EnvironmentId, StateReader};

pub(crate) const CATEGORIES: Plain = Plain(&TestCategories);
pub(crate) const DASHBOARDS: Plain = Plain(&TestDashboards);

pub(super) struct TestCategories;

impl KindRules for TestCategories {}

impl PlainHooks for TestCategories {
    fn definition(&self) -> &'static PlainKind {
        &PlainKind {
            kind: Kind::Category,
            validate: |_spec| Vec::new(),
        }
    }

    fn on_delete(
        &self,
        state: &dyn StateReader,
        _decision: &mut PreparedWrite,
        environment: &EnvironmentId,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        let (dashboards, prefix) = (DASHBOARDS.collection(), format!("{}/", record.id));
        match dashboards
            .keys_from(state, environment, &prefix, None, 1)?
            .items
            .pop()
        {
            Some((_, id)) => Err(AdminError::precondition(
                ErrorCode::AssetInUse,
                format!("dashboard {id} is in it"),
            )),
            None => Ok(()),
        }
    }
}

pub(super) struct TestDashboards;

impl KindRules for TestDashboards {}

impl PlainHooks for TestDashboards {
    fn definition(&self) -> &'static PlainKind {
        &PlainKind {
            kind: Kind::Dashboard,
            validate: |spec| match spec["category"] {
                Value::String(_) => Vec::new(),
                _ => vec![Violation::new("category", "", "the id of a category")],
            },
        }
    }

    fn keys(&self, canonical: &Value) -> Vec<String> {
        let text = |field| canonical[field].as_str().unwrap();
        vec![format!("{}/{}", text("category"), text("id"))]
    }

    fn on_put(
        &self,
        state: &dyn StateReader,
        decision: &mut PreparedWrite,
        environment: &EnvironmentId,
        _before: Option<&DocumentRecord>,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        let (id, _) = record.keys[0].split_once('/').unwrap();
        let category = find(state, environment, CATEGORIES, id)?;
        // Writing the category unchanged makes this write and a concurrent deletion conflict, in either order.
        put(
            state,
            decision,
            environment,
            CATEGORIES,
            Some(&category),
            &category.value,
        )
    }
}
