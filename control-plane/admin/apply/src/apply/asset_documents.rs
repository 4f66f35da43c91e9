//! The shared policy groups that the APIs of a request may name.

use serde_json::Value;
use tidegate_control_admin_apis::assets::Groups;
use tidegate_control_admin_core::AdminError;
use tidegate_model::{Api, ApiObject};

use super::batch::Batch;

impl Batch<'_> {
    /// Returns a resolver over the stored groups and those of this request.
    pub(super) fn groups(&self) -> Groups<'_> {
        Groups {
            state: self.state,
            environment: &self.parsed.environment,
            new: &self.groups,
        }
    }

    /// Returns whether the steps' group references still resolve to the deployed groups.
    pub(super) fn runs_same_groups(
        &self,
        definition: &Value,
        live: Option<&ApiObject<Value>>,
    ) -> Result<bool, AdminError> {
        let Ok(api) = Api::from_canonical(definition) else {
            return Ok(false);
        };
        let references = self.groups().of_deployment(&api)?;
        Ok(references.ok().as_ref() == live.map(|live| &live.groups))
    }
}
