//! Keeps a file that only withdraws access or replaces a credential from changing a running API in other ways.

use serde_json::Value;
use tidegate_check::edition::without_new_defaults;
use tidegate_control_admin_apis::deployments::only_restricts;
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::{Kind, deployed_part::deployed_part, document::ApiDocument};
use tidegate_state::ApiId;

use super::batch::Batch;

impl Batch<'_> {
    /// Returns the `canonical` document of `api`. In such a change it lacks the safe defaults that the running version lacks.
    pub(super) fn preserving_meaning(
        &self,
        api: &ApiDocument,
        canonical: Value,
        id: &ApiId,
        seed: &str,
        before: Option<&Value>,
    ) -> Result<Value, AdminError> {
        if !api.defaulted.is_empty()
            && let Some(running) = lookup::newest_object(self.state, &self.parsed.environment, id)?
            && let Some(kept) =
                without_new_defaults(Kind::Api, &canonical, &api.defaulted, &running.definition)
            && let Ok((document, _notices)) = self.prepare(kept.clone(), id, seed, before)?
            && only_restricts(Kind::Api, &running.definition, &deployed_part(&document))
        {
            return Ok(kept);
        }
        Ok(canonical)
    }
}
