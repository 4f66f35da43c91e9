//! Values that are unknown when a document is stored: Kubernetes operator templates and secrets.
//!
//! They violate no rule. Templates block deployment, and so do secrets in fields that accept none.

use serde_json::Value;
use tidegate_expression::{SECRETS, Template};
use tidegate_model::{
    Violation,
    validate::{find_strings, is_template, is_within, operator_templates},
};
use tidegate_policies::secrets::misplaced_secrets;

/// Maximum number of secrets listed as blockers.
const BLOCKERS_MAX: usize = 200;

/// Lists the values of a document that no edge can resolve, as deployment blockers.
#[must_use]
pub fn unresolved(document: &Value) -> Vec<Violation> {
    let mut reasons = operator_templates(document);
    reasons.extend(misplaced_secrets(document).into_iter().take(BLOCKERS_MAX));
    reasons
}

/// Removes violations of unresolved values and of configuration objects that contain one, such as a
/// key store.
pub(crate) fn suppress_unresolved(document: &Value, violations: &mut Vec<Violation>) {
    if violations.is_empty() {
        return;
    }
    let values = find_strings(document, |text| is_template(text) || reads_secrets(text));
    violations.retain(|violation| {
        // Only configurations are deployed whole. A template in a description must not suppress a
        // violation of its plan or API.
        let is_configuration = violation
            .path
            .to_ascii_lowercase()
            .contains("configuration");
        let mut paths = values.iter().map(|(path, _)| path);
        !paths.any(|path| {
            *path == violation.path || (is_configuration && is_within(path, &violation.path))
        })
    });
}

fn reads_secrets(text: &str) -> bool {
    let template = text.contains("#secrets").then(|| Template::compile(text));
    matches!(template, Some(Ok(template)) if template.mentions(SECRETS))
}
