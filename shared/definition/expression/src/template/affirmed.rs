//! Finds the tests of a condition that are not negated. If one of them is false by mistake, a step is skipped.

use super::{
    comparisons::{member, parse},
    entries::names,
};
use crate::syntax::{BinaryOp, Expr, ExprKind, UnaryOp};

/// A test that can only make its condition hold. `!(a != b)` and `a != null` count, and `a != b` and `a == null` do not.
#[derive(Debug)]
pub struct AffirmedTest(Expr);

impl AffirmedTest {
    /// Lists those that `source` combines with logical operators. Returns none unless it is one valid expression.
    #[must_use]
    pub fn of_condition(source: &str) -> Vec<Self> {
        Self::list(source, false)
    }

    /// Lists the same for the negation of `source`. If one of these is true by mistake, a step is skipped.
    #[must_use]
    pub fn of_negation(source: &str) -> Vec<Self> {
        Self::list(source, true)
    }

    fn list(source: &str, is_negated: bool) -> Vec<Self> {
        let mut found = Vec::new();
        if let Some(condition) = parse(source.trim()) {
            collect(&condition, is_negated, &mut found);
        }
        found
    }

    /// Returns the names that lead to the entry of `#variable` which `contains` searches, and the constant text that it
    /// looks for. The path of a `#jsonPath` in an entry counts as one more name.
    #[must_use]
    pub fn search(&self, variable: &str) -> Option<(Vec<String>, &str)> {
        let (target, wanted) = search_operands(&self.0)?;
        let entry = if let ExprKind::Function { name, arguments } = &target.kind
            && name == "jsonPath"
            && let [document, path] = arguments.as_slice()
            && let ExprKind::Text(path) = &path.kind
        {
            let mut entry = names(variable, document)?;
            entry.push(path.as_str().trim_start_matches("$.").to_owned());
            entry
        } else {
            names(variable, target)?
        };
        Some((entry, wanted))
    }

    /// Returns the constant pattern of a test with `matches`, as an operator or as a method.
    #[must_use]
    pub fn pattern(&self) -> Option<&str> {
        match &matches_operands(&self.0)?.1.kind {
            ExprKind::Text(pattern) => Some(pattern.as_str()),
            _ => None,
        }
    }

    /// Returns the property of `#request` that `matches` is applied to, as in `#request.method` and `#request.headers['A']`.
    #[must_use]
    pub fn matched_request_property(&self) -> Option<&str> {
        let (target, name) = member(matches_operands(&self.0)?.0)?;
        let (root, property) = member(target).unwrap_or((target, name));
        is_variable(root, "request").then_some(property)
    }

    /// Lists the entries of `#context.attributes` that it reads by a constant name, and without a default.
    #[must_use]
    pub fn attributes(&self) -> Vec<&str> {
        let mut names = Vec::new();
        collect_attributes(&self.0, &mut names);
        names
    }
}

fn collect(expr: &Expr, is_negated: bool, found: &mut Vec<AffirmedTest>) {
    let is_affirmed = match &expr.kind {
        ExprKind::Binary {
            op: BinaryOp::And | BinaryOp::Or,
            left,
            right,
        } => {
            collect(left, is_negated, found);
            return collect(right, is_negated, found);
        }
        ExprKind::Unary {
            op: UnaryOp::Not,
            operand,
        } => return collect(operand, !is_negated, found),
        ExprKind::Binary {
            op: op @ (BinaryOp::Equal | BinaryOp::NotEqual),
            left,
            right,
        } => {
            let asks_for_equality = (*op == BinaryOp::Equal) != is_negated;
            match (&left.kind, &right.kind) {
                (_, ExprKind::Bool(wanted))
                    if matches_operands(left).is_some() || search_operands(left).is_some() =>
                {
                    return collect(left, asks_for_equality != *wanted, found);
                }
                (ExprKind::Null, _) | (_, ExprKind::Null) => !asks_for_equality,
                _ => asks_for_equality,
            }
        }
        _ => !is_negated,
    };
    if is_affirmed {
        found.push(AffirmedTest(expr.clone()));
    }
}

/// Returns the value and the pattern of `value matches pattern` and `value.matches(pattern)`.
fn matches_operands(expr: &Expr) -> Option<(&Expr, &Expr)> {
    match &expr.kind {
        ExprKind::Binary {
            op: BinaryOp::Matches,
            left,
            right,
        } => Some((&**left, &**right)),
        ExprKind::Call {
            target,
            name,
            arguments,
            ..
        } if name == "matches" => Some((&**target, arguments.first()?)),
        _ => None,
    }
}

/// Returns the value and the text of `value.contains('text')`.
fn search_operands(expr: &Expr) -> Option<(&Expr, &str)> {
    let ExprKind::Call {
        target,
        name,
        arguments,
        ..
    } = &expr.kind
    else {
        return None;
    };
    match &arguments.first()?.kind {
        ExprKind::Text(wanted) if name == "contains" => Some((&**target, wanted.as_str())),
        _ => None,
    }
}

fn collect_attributes<'a>(expr: &'a Expr, names: &mut Vec<&'a str>) {
    names.extend(attribute(expr));
    match &expr.kind {
        ExprKind::Property { target, .. }
        | ExprKind::Index { target, .. }
        | ExprKind::Select { target, .. }
        | ExprKind::Project { target, .. } => collect_attributes(target, names),
        ExprKind::Binary { left, right, .. } => {
            collect_attributes(left, names);
            collect_attributes(right, names);
        }
        ExprKind::Call {
            target, arguments, ..
        } => {
            collect_attributes(target, names);
            for argument in arguments {
                collect_attributes(argument, names);
            }
        }
        ExprKind::Function { arguments, .. } => {
            for argument in arguments {
                collect_attributes(argument, names);
            }
        }
        _ => {}
    }
}

/// Returns the name in `#context.attributes['name']` and its other spellings.
fn attribute(expr: &Expr) -> Option<&str> {
    let (map, key) = match &expr.kind {
        ExprKind::Call {
            target,
            name,
            arguments,
            ..
        } if name == "get" || name == "containsKey" => match &arguments.first()?.kind {
            ExprKind::Text(key) => (&**target, key.as_str()),
            _ => return None,
        },
        _ => member(expr)?,
    };
    let (root, property) = member(map)?;
    (property == "attributes" && is_variable(root, "context")).then_some(key)
}

fn is_variable(expr: &Expr, name: &str) -> bool {
    matches!(&expr.kind, ExprKind::Variable(own) if own == name)
}
