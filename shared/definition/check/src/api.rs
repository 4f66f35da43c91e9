//! Runs all checks on an API definition.

use serde_json::Value;
use tidegate_model::{
    Notice, Violation,
    api::Api,
    validate::{self, ListenerClaim},
};

use crate::{expressions, inheritance, patterns, stores, unresolved};

/// Most violations that are reported of one definition.
const VIOLATIONS_MAX: usize = 200;

/// What came out of checking a definition.
#[derive(Debug)]
pub struct Checked {
    /// The API, as far as it could be read; `None` when the document is no object.
    pub api: Option<Api>,
    /// Every violation, at most 200.
    pub violations: Vec<Violation>,
    /// Remarks on what is kept without being understood.
    pub notices: Vec<Notice>,
}

/// Checks a canonical document, also against the listeners of the `others` in its environment; claims of the API
/// itself among them are ignored.
#[must_use]
pub fn check(document: &Value, others: &[ListenerClaim]) -> Checked {
    let validate::Checked {
        api,
        mut violations,
    } = validate::check_api(document, others);
    let mut notices = Vec::new();
    if let Some(api) = &api {
        let (of_policies, remarks) = tidegate_policies::validate_api(api);
        violations.extend(of_policies);
        notices = remarks;
        expressions::check(api, &mut violations);
        inheritance::check(api, &mut notices);
        patterns::check(api, &mut violations);
        stores::check(api, &mut violations);
    }
    unresolved::excuse(document, &mut violations);
    violations.truncate(VIOLATIONS_MAX);
    Checked {
        api,
        violations,
        notices,
    }
}
