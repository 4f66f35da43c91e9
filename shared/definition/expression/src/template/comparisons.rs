//! Finds the comparisons of a condition between a property of a variable and a literal.

use super::split::{self, Piece};
use crate::syntax::{self, BinaryOp, Expr, ExprKind};

/// A test of `#variable.property` or `#variable.property['key']` against a literal. It may be negated.
#[derive(Debug, PartialEq, Eq)]
pub struct Comparison {
    /// The name of the variable, without `#`.
    pub variable: String,
    /// The name of its property.
    pub property: String,
    /// The entry of that property, if one is read.
    pub key: Option<String>,
    /// The text or whole number that the value is compared with.
    pub literal: String,
    /// Whether the literal is in quotes.
    pub is_text: bool,
    /// Whether the value need only begin with the literal.
    pub is_prefix: bool,
}

impl Comparison {
    /// Lists those that `source` combines with logical operators. Returns none unless it is one valid expression.
    #[must_use]
    pub fn of_condition(source: &str) -> Vec<Self> {
        let mut found = Vec::new();
        if let Some(condition) = parse(source.trim()) {
            collect(&condition, &mut found);
        }
        found
    }

    fn of(subject: &Expr, literal: &Expr, is_prefix: bool) -> Option<Self> {
        let is_text = matches!(literal.kind, ExprKind::Text(_));
        let literal = match &literal.kind {
            ExprKind::Text(text) => String::from(&**text),
            ExprKind::Integer(number) => number.to_string(),
            _ => return None,
        };
        let (target, name) = member(subject)?;
        let (root, property, key) = match member(target) {
            Some((root, property)) => (root, property, Some(name.to_owned())),
            None => (target, name, None),
        };
        let ExprKind::Variable(variable) = &root.kind else {
            return None;
        };
        Some(Self {
            variable: variable.clone(),
            property: property.to_owned(),
            key,
            literal,
            is_text,
            is_prefix,
        })
    }
}

pub(super) fn parse(source: &str) -> Option<Expr> {
    if source.starts_with('#') {
        return syntax::parse(source, 0).ok();
    }
    match split::pieces(source).ok()?.as_slice() {
        [Piece::Expression { text, .. }] => syntax::parse(text.trim(), 0).ok(),
        _ => None,
    }
}

fn collect(expr: &Expr, found: &mut Vec<Comparison>) {
    match &expr.kind {
        ExprKind::Binary {
            op: BinaryOp::Equal | BinaryOp::NotEqual,
            left,
            right,
        } => found.extend(equality(left, right)),
        ExprKind::Binary { left, right, .. } => {
            collect(left, found);
            collect(right, found);
        }
        ExprKind::Unary { operand, .. } => collect(operand, found),
        ExprKind::Ternary {
            condition,
            then,
            otherwise,
        } => {
            for part in [condition, then, otherwise] {
                collect(part, found);
            }
        }
        ExprKind::Call {
            target,
            name,
            arguments,
            ..
        } => match (name.as_str(), arguments.as_slice(), &target.kind) {
            ("equals", [argument], _) => found.extend(equality(target, argument)),
            ("startsWith", [argument], _) => found.extend(Comparison::of(target, argument, true)),
            ("contains", [argument], ExprKind::List(items)) => {
                found.extend(items.iter().filter_map(|item| equality(argument, item)));
            }
            _ => {}
        },
        _ => {}
    }
}

fn equality(left: &Expr, right: &Expr) -> Option<Comparison> {
    Comparison::of(left, right, false).or_else(|| Comparison::of(right, left, false))
}

/// Splits `target.name` and `target['name']`.
pub(super) fn member(expr: &Expr) -> Option<(&Expr, &str)> {
    match &expr.kind {
        ExprKind::Property { target, name, .. } => Some((&**target, name.as_str())),
        ExprKind::Index { target, index, .. } => match &index.kind {
            ExprKind::Text(key) => Some((&**target, &**key)),
            _ => None,
        },
        _ => None,
    }
}
