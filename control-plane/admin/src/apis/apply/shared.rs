//! The shared policy groups that the APIs of a request may name.

use serde_json::Value;
use tidegate_model::{Api, ApiObject};

use super::batch::Batch;
use crate::{Fault, assets::Groups};

impl Batch<'_> {
    /// The groups that are stored, and those of this request.
    pub(super) fn groups(&self) -> Groups<'_> {
        Groups {
            state: self.state,
            environment: &self.parsed.environment,
            new: &self.groups,
        }
    }

    /// True if what steps call a group still leads to the group that is deployed.
    pub(super) fn runs_same_groups(
        &self,
        definition: &Value,
        live: Option<&ApiObject<Value>>,
    ) -> Result<bool, Fault> {
        let Ok(api) = Api::from_canonical(definition) else {
            return Ok(false);
        };
        let references = self.groups().of_deployment(&api)?;
        Ok(references.ok().as_ref() == live.map(|live| &live.groups))
    }
}
