//! Warns about changes to objects that a client of the Automation API manages.

use tidegate_control_admin_core::{AdminError, managers, render};
use tidegate_model::{Kind, Notice, NoticeCode};
use tidegate_proto::admin::v1::apply_result::Outcome;
use tidegate_state::StateReader;

use super::batch::Batch;

const KINDS: [Kind; 6] = [
    Kind::Api,
    Kind::Application,
    Kind::Subscription,
    Kind::SharedPolicyGroup,
    Kind::Dictionary,
    Kind::UserGroup,
];

impl Batch<'_> {
    /// Adds a notice to each such object that the request changes. `stored` is the state before it.
    pub(super) fn report_managers(&mut self, stored: &dyn StateReader) -> Result<(), AdminError> {
        for (_, result) in &mut self.results {
            if result.outcome() == Outcome::Updated
                && let Some(kind) = KINDS
                    .into_iter()
                    .find(|kind| kind.manifest_kind() == result.kind)
                && let Some(manager) =
                    managers::of(stored, &self.parsed.environment, kind, &result.id)?
            {
                let message =
                    format!("the {kind} is managed by {manager}, which may undo this change");
                result.notices.push(render::notice(&Notice::new(
                    NoticeCode::Managed,
                    "",
                    message,
                )));
            }
        }
        Ok(())
    }
}
