//! The claims `exp`, `nbf` and `iat` of a token are numbers, and dates where only a date makes sense.
//!
//! Other numbers are never read as dates, because their unit is unknown.

use super::node::{Kind, Node, Steps};
use crate::{
    methods::{Method, ValueResult, date_of_seconds, is_date_format},
    scope::Segment,
    value::Value,
};

/// Calls a method on the values of `nodes`, with date claims as dates if the method does not take them as numbers.
pub(super) fn call(
    method: &Method,
    (target_node, argument_nodes): (&Node, &[Node]),
    target: &Value,
    arguments: &[Value],
) -> ValueResult {
    let with_dates = || {
        let pairs = argument_nodes.iter().zip(arguments);
        let arguments: Vec<Value> = pairs.map(|(node, value)| as_date(node, value)).collect();
        method.call(&as_date(target_node, target), &arguments)
    };
    // A format would take the seconds for milliseconds.
    if is_date_format(target) {
        return with_dates();
    }
    match method.call(target, arguments) {
        Err(_) if is_date_claim(target_node) || argument_nodes.iter().any(is_date_claim) => {
            with_dates()
        }
        result => result,
    }
}

/// Returns the value of a node, as a date if the node reads a date claim.
pub(super) fn as_date(node: &Node, value: &Value) -> Value {
    converted(is_date_claim(node), value)
}

/// Like [`as_date`], for the value at a path below a variable.
pub(super) fn as_date_at(path: &[Segment], value: &Value) -> Value {
    let keys: Vec<_> = path.iter().map(Segment::as_key).collect();
    converted(names_date_claim(&keys), value)
}

fn converted(is_date: bool, value: &Value) -> Value {
    let date = is_date.then(|| date_of_seconds(value)).flatten();
    date.unwrap_or_else(|| value.clone())
}

fn is_date_claim(node: &Node) -> bool {
    names_date_claim(&keys(node))
}

fn names_date_claim(keys: &[Option<&str>]) -> bool {
    matches!(
        keys.split_last(),
        Some((
            Some("exp" | "nbf" | "iat"),
            [.., Some("jwt.claims")] | [.., Some("jwt"), Some("claims")]
        ))
    )
}

/// Returns the keys that lead to the value of a node, with `None` for one that is no constant name.
fn keys(node: &Node) -> Vec<Option<&str>> {
    let (target, last) = match &node.kind {
        Kind::Path {
            steps: Steps::Known(steps),
            ..
        } => return steps.iter().map(Segment::as_key).collect(),
        Kind::Property { target, key, .. } => (target, Some(key.as_str())),
        Kind::Index { target, index, .. } => (target, constant_text(index)),
        Kind::Call {
            target,
            method,
            arguments,
            ..
        } if method.name() == "get" => (target, arguments.first().and_then(constant_text)),
        _ => return Vec::new(),
    };
    let mut all = keys(target);
    all.push(last);
    all
}

pub(super) fn constant_text(node: &Node) -> Option<&str> {
    match &node.kind {
        Kind::Constant(value) => value.as_text(),
        _ => None,
    }
}
