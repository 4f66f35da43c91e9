//! Finds the plans whose terms and conditions name no page. Consumers cannot subscribe to them, so only `tidegate/v2` rejects them.

use tidegate_control_admin_core::{
    AdminError,
    definition::{plans_of, text},
    dry_run, render,
};
use tidegate_control_admin_portal::pages;
use tidegate_model::{Edition, Violation, document::SourceDocument};
use tidegate_state::{ApiId, StateReader};

use super::batch::Batch;

impl Batch<'_> {
    /// Runs last, because a page may come with its plan. `stored` is the state before the request.
    pub(super) fn report_terms(&mut self, stored: &dyn StateReader) -> Result<(), AdminError> {
        let parsed = self.parsed;
        let has_terms = |index: usize| match parsed.documents.get(index) {
            Some((_, SourceDocument::Api(api))) => {
                let mut plans = plans_of(&api.canonical).iter();
                plans.any(|plan| text(plan, "generalConditions").is_some_and(|id| !id.is_empty()))
            }
            _ => false,
        };
        let results = self.results.iter_mut();
        let apis: Vec<_> = results
            .filter(|(index, result)| result.kind == "Api" && has_terms(*index))
            .collect();
        if apis.is_empty() || !self.violations.is_empty() {
            return Ok(());
        }
        let after = dry_run::after(stored, &self.write)?;
        for (index, result) in apis {
            let notices =
                pages::missing_terms(&after, &parsed.environment, &ApiId::unchecked(&result.id))?;
            let document = parsed.documents.get(*index);
            if document.is_some_and(|(_, document)| document.edition() == Edition::V2) {
                self.violations.extend(notices.into_iter().map(|notice| {
                    let expected =
                        "a published Markdown page of the API, stored or among these files";
                    Violation::with_reason(notice.path, &notice.message, expected)
                }));
            } else {
                result.notices.extend(notices.iter().map(render::notice));
            }
        }
        Ok(())
    }
}
