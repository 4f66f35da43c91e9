//! Finds the definitions that run without a safe default, because an earlier release has deployed them.

use tidegate_control_admin_apis::assets::definitions_with_old_defaults;
use tidegate_model::FindingCode;
use tidegate_proto::admin::v1::{Finding, finding::Severity};
use tidegate_state::query;

use super::doctor::{CheckContext, CheckResult, listing};

pub(super) fn check(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let mut definitions = Vec::new();
    for environment in query::environments(context.state, None, query::PAGE_MAX)?.items {
        let environment = &environment.value.id;
        let names = definitions_with_old_defaults(context.state, environment)?;
        definitions.extend(names.iter().map(|name| format!("{environment}/{name}")));
    }
    found.extend(listing(
        Severity::Error,
        FindingCode::UnsafeDefault,
        "these definitions run with a default that can open access, lose data or repeat a write",
        definitions,
        "complete the upgrade with `tidegate cluster raise-level`, and deploy each of them again",
    ));
    Ok(())
}
