//! Tells the rule that finds the impact of a write which documents it must judge, and which must break nothing.

use tidegate_control_admin_apis::assets::awaits_deployment;
use tidegate_control_admin_core::{AdminError, asset_kinds::stored_kind, impact::Cause};
use tidegate_model::{Edition, document::SourceDocument};
use tidegate_proto::admin::v1::apply_result::Outcome;
use tidegate_state::{ApiId, Collection as _, op::PutApi, query};

use super::{batch::Batch, request::BreakingChanges};

impl Batch<'_> {
    /// Runs after all documents. Drafts are guarded too, because a later deployment does not know their edition.
    pub(super) fn scope_impact(&mut self) -> Result<(), AdminError> {
        let (parsed, scope) = (self.parsed, &mut self.write.impact);
        let environment = &parsed.environment;
        (scope.includes_drafts, scope.is_preview) = (true, parsed.dry_run);
        scope.has_consent = parsed.breaking == BreakingChanges::Allowed;
        let is_v2 = |document: &SourceDocument| document.edition() == Edition::V2;
        let has_v2 = parsed.documents.iter().any(|(_, document)| is_v2(document));
        for (index, result) in &self.results {
            // What is pruned has no document.
            let document = parsed.documents.get(*index).map(|(_, document)| document);
            if result.outcome() != Outcome::Unchanged || result.deployment.is_some() {
                if parsed.breaking.are_rejected_in_v2() && document.map_or(has_v2, is_v2) {
                    scope.guarded.insert(Cause::new(&result.kind, &result.id));
                } else if parsed.breaking == BreakingChanges::RejectedInV2OrIfOpening {
                    scope
                        .kept_closed
                        .insert(Cause::new(&result.kind, &result.id));
                }
                continue;
            }
            // A draft that is stored already has no operation, but may still differ from what runs.
            match document.filter(|_| parsed.dry_run) {
                Some(SourceDocument::Api(_)) if result.awaits_deployment => {
                    if let Some(stored) =
                        query::api(self.state, environment, &ApiId::unchecked(&result.id))?
                    {
                        let (environment, record) = (environment.clone(), stored.value);
                        scope.assumed.push(
                            PutApi {
                                environment,
                                record,
                            }
                            .into(),
                        );
                    }
                }
                Some(SourceDocument::Asset(asset)) if asset.desired_deployed != Some(false) => {
                    let kind = stored_kind(asset.kind);
                    if let Some(stored) = kind.get(self.state, environment, &result.id)?
                        && awaits_deployment(self.state, environment, asset.kind, &stored.value)?
                    {
                        scope.assumed.push(kind.put_op(environment, stored.value));
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }
}
