//! Values that only Gravitee can resolve: Kubernetes operator templates and expressions that read
//! `#secrets`.
//!
//! Their real values are unknown, so they violate no rule and the document is stored, but they
//! block deployment.

use serde_json::Value;
use tidegate_expression::Template;
use tidegate_model::{
    Violation,
    validate::{find_strings, is_template, is_within, operator_templates},
};

/// Lists the unresolved values of a document as deployment blockers.
#[must_use]
pub fn unresolved(document: &Value) -> Vec<Violation> {
    let expected = "an expression without #secrets: edges have no secret provider";
    let secrets = find_strings(document, reads_secrets).into_iter();
    let mut reasons = operator_templates(document);
    reasons.extend(secrets.map(|(path, _)| Violation::new(path, "#secrets", expected)));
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
    matches!(template, Some(Ok(template)) if template.mentions("secrets"))
}
