//! Writes the safe defaults of an asset, except in a change that only replaces the credentials of its running version.

use serde_json::Value;
use tidegate_check::edition::{without_new_defaults, write_safe_defaults};
use tidegate_control_admin_core::{AdminError, asset_kinds::stored_kind};
use tidegate_model::{AssetKind, lenient::Lenient as _, outline::DeployedObject};
use tidegate_state::{EnvironmentId, RolloutSubject, StateReader, query};

use super::{deploy::deployed_part, stored::newest_object};
use crate::deployments::only_restricts;

/// The definition that an asset runs, if any.
pub(super) struct Running {
    kind: AssetKind,
    definition: Option<Value>,
}

impl Running {
    pub(super) fn of(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        kind: AssetKind,
        id: &str,
    ) -> Result<Self, AdminError> {
        // A dictionary has no defaults, and its object can be large.
        let object = match kind {
            AssetKind::Dictionary => None,
            AssetKind::SharedPolicyGroup | AssetKind::Organization => newest_object(
                state,
                environment,
                &RolloutSubject::new(stored_kind(kind), id),
            )?,
        };
        let definition = object.map(|object| DeployedObject::of(&object).definition.clone());
        Ok(Self { kind, definition })
    }

    /// Returns a stored draft with the safe defaults that it lacks; `None` if it stays as it is.
    pub(super) fn completed(
        &self,
        state: &dyn StateReader,
        draft: &Value,
    ) -> Result<Option<Value>, AdminError> {
        let mut completed = draft.clone();
        let level = query::feature_level(state)?;
        let written = write_safe_defaults(self.kind.kind(), &mut completed, level);
        Ok((!written.is_empty() && !self.is_restricted_by(draft)).then_some(completed))
    }

    /// Returns an applied document without the `defaulted` fields that must wait; `None` if it stays as it is.
    pub(super) fn preserved(&self, document: &Value, defaulted: &[Vec<String>]) -> Option<Value> {
        let running = self.definition.as_ref()?;
        without_new_defaults(self.kind.kind(), document, defaulted, running)
            .filter(|kept| self.is_restricted_by(kept))
    }

    fn is_restricted_by(&self, document: &Value) -> bool {
        self.definition.as_ref().is_some_and(|running| {
            only_restricts(self.kind.kind(), running, &deployed_part(document))
        })
    }
}
