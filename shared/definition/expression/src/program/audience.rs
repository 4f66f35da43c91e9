//! Decides whether a search sees a token's single audience as a list or as text.

use super::{date_claims::constant_text, node::Node};
use crate::{methods::Method, scope::Scope, value::Value};

/// Returns the target of a call, as plain text if the scope asks for that or the call locates a separator such as `'/'`.
pub(super) fn searched(
    target: Value,
    method: &Method,
    arguments: &[Node],
    scope: &dyn Scope,
) -> Value {
    if let Value::Text(text) = &target
        && text.is_sole_element()
        && method.is_search()
    {
        let wanted = arguments.first().and_then(constant_text);
        let locates_separator = method.name() != "contains"
            && wanted.is_some_and(|wanted| !wanted.contains(char::is_alphanumeric));
        if locates_separator || scope.searches_inside_sole_element() {
            return Value::Text(text.plain());
        }
    }
    target
}
