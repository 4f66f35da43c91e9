//! What the API of a rule allows.

use super::route::{CompiledRule, RuleApi};
use crate::compile::CompiledSnapshot;

/// Whether a rule keeps its requests from other namespaces. It does so while its API is stopped, but not if that API denies it.
/// A reservation lasts until the control plane removes it.
pub(super) fn protects(rule: &CompiledRule, apis: &CompiledSnapshot) -> bool {
    matches!(rule.api, RuleApi::Named(_))
        && (rule.route.is_reserved || consent(rule, &rule.route.namespace, apis) != Some(false))
}

/// Whether `namespace` may take requests of a protected rule.
pub(super) fn shares_with(rule: &CompiledRule, namespace: &str, apis: &CompiledSnapshot) -> bool {
    *rule.route.namespace == *namespace || consent(rule, namespace, apis) == Some(true)
}

/// Whether the API that a rule names consents to `namespace`; `None` if this edge does not have that API.
pub(super) fn consent(
    rule: &CompiledRule,
    namespace: &str,
    apis: &CompiledSnapshot,
) -> Option<bool> {
    let RuleApi::Named(id) = &rule.api else {
        return None;
    };
    Some(
        apis.find(id.as_str())?
            .api
            .consents_to(&rule.route.tag, namespace),
    )
}
