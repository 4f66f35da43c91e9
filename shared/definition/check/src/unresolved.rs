//! Values that only Gravitee can resolve: templates of its Kubernetes operator, and expressions that read `#secrets`.
//!
//! What they stand for is unknown, so they break no rule and the document is stored. They block its deployment.

use serde_json::Value;
use tidegate_expression::Template;
use tidegate_model::{
    Violation,
    validate::{find_strings, is_template, is_within, operator_templates},
};

/// Lists the unresolved values of a document, as reasons against its deployment.
#[must_use]
pub fn unresolved(document: &Value) -> Vec<Violation> {
    let expected = "an expression without #secrets: edges have no secret provider";
    let secrets = find_strings(document, reads_secrets).into_iter();
    let mut reasons = operator_templates(document);
    reasons.extend(secrets.map(|(path, _)| Violation::new(path, "#secrets", expected)));
    reasons
}

/// Removes the violations of unresolved values, and of the parts of a configuration that hold one, such as a key store.
pub(crate) fn excuse(document: &Value, violations: &mut Vec<Violation>) {
    if violations.is_empty() {
        return;
    }
    let values = find_strings(document, |text| is_template(text) || reads_secrets(text));
    violations.retain(|violation| {
        // A configuration is deployed whole. A plan or an API is not, so its violation must not hide behind a description.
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
