//! Runs all checks on an API definition.

use serde_json::Value;
use tidegate_model::{
    Kind, Notice, Violation,
    api::Api,
    manifests::ineffective_settings,
    short_forms::suggest_edition,
    validate::{self, ListenerClaim},
};

use crate::{
    ai, expressions, kafka_clusters,
    limits::VIOLATIONS_MAX,
    lint::Lint,
    messages, never_matching, open_access, passwords, patterns, plan_selection, property_reads,
    stores, unmatched,
    unresolved::suppress_unresolved,
    unused::{self, UnusedParts},
};

/// The checks that follow those of the model, in the order of their output.
const CHECKS: &[(When, Check)] = &[
    (When::Always, plugins),
    (When::Always, expressions::check),
    (When::Always, ai::check),
    (When::Always, messages::check),
    (When::Always, kafka_clusters::check_order),
    (When::Always, plan_selection::check),
    (When::Always, unmatched::check),
    (When::Always, patterns::check),
    (When::Always, stores::check),
    // Must follow every check that adds violations.
    (When::Always, accept_unresolved),
    (When::Valid, ineffective),
    (When::Valid, unused::check_groups),
    (When::Valid, never_matching::check),
    (When::Valid, open_access::check),
    (When::Valid, passwords::check),
    (When::Valid, property_reads::check),
];

type Check = fn(&mut Lint<'_>);

#[derive(PartialEq)]
enum When {
    Always,
    /// Only if no earlier check has found a violation.
    Valid,
}

/// Result of checking a definition.
#[derive(Debug)]
pub struct Checked {
    /// The API, as far as it could be parsed; `None` if the document is not an object.
    pub api: Option<Api>,
    /// Every violation, at most 200.
    pub violations: Vec<Violation>,
    /// Notices about settings that are stored but not understood.
    pub notices: Vec<Notice>,
}

/// Checks a canonical document, including listener conflicts with `others` in its environment. The
/// API's own claims in `others` are ignored.
#[must_use]
pub fn check(document: &Value, others: &[ListenerClaim]) -> Checked {
    let validate::Checked {
        api,
        mut violations,
    } = validate::check_api(document, others);
    let mut notices = Vec::new();
    if let Some(api) = &api {
        let mut lint = Lint {
            api,
            document,
            violations,
            notices,
        };
        for (when, check) in CHECKS {
            if *when == When::Always || lint.violations.is_empty() {
                check(&mut lint);
            }
        }
        (violations, notices) = (lint.violations, lint.notices);
    }
    violations.truncate(VIOLATIONS_MAX);
    suggest_edition(document, &mut violations);
    tidegate_policies::secrets::redact_violations(Kind::Api, document, &mut violations);
    Checked {
        api,
        violations,
        notices,
    }
}

/// Checks the configurations and expressions of steps, plans and resources.
fn plugins(lint: &mut Lint<'_>) {
    let (mut violations, notices) = tidegate_policies::validate_api(lint.api);
    let of_unused =
        UnusedParts::of_api(lint.api).take_warnings(Kind::Api, lint.document, &mut violations);
    let of_expressions = tidegate_policies::expression_notices(lint.document);
    lint.violations.extend(violations);
    lint.notices.extend(notices);
    lint.notices.extend(of_unused);
    lint.notices.extend(of_expressions);
}

fn accept_unresolved(lint: &mut Lint<'_>) {
    suppress_unresolved(lint.document, &mut lint.violations);
}

fn ineffective(lint: &mut Lint<'_>) {
    let notices = ineffective_settings(Kind::Api.manifest_kind(), lint.document);
    lint.notices.extend(notices);
}
