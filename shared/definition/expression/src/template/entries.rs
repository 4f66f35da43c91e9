//! Finds the entries of a variable that expressions read by constant names.

use std::collections::BTreeSet;

use super::split::{self, Piece};
use crate::syntax::{self, BinaryOp, Expr, ExprKind};

/// Entries as the names that lead to them. `#v['a'].b` reads `[]`, `[a]` and `[a, b]`.
#[derive(Debug, Default)]
pub struct EntryReads {
    /// Those whose value is used.
    pub used: BTreeSet<Vec<String>>,
    /// Those that are tested for null, or have a default.
    pub tested: BTreeSet<Vec<String>>,
    /// Those after which no constant name follows, so that anything in them can decide the result.
    pub whole: BTreeSet<Vec<String>>,
}

impl EntryReads {
    /// Searches a template or a condition. An invalid expression reads nothing.
    pub fn of(variable: &str, source: &str) -> Self {
        let mut reads = Self::default();
        if !source.contains(variable) {
            return reads;
        }
        let pieces = split::pieces(source).unwrap_or_default();
        let braced = pieces.iter().filter_map(|piece| match piece {
            Piece::Expression { text, .. } => Some(*text),
            Piece::Literal(_) => None,
        });
        let bare = source.trim_start().starts_with('#').then_some(source);
        for expr in braced
            .chain(bare)
            .filter_map(|text| syntax::parse(text, 0).ok())
        {
            reads.whole.extend(names(variable, &expr));
            reads.visit(variable, &expr, false);
        }
        reads
    }

    /// Returns whether there is an entry.
    fn add(&mut self, entry: Option<Vec<String>>, is_tested: bool) -> bool {
        let is_entry = entry.is_some();
        if is_tested {
            self.tested.extend(entry);
        } else {
            self.used.extend(entry);
        }
        is_entry
    }

    fn visit(&mut self, variable: &str, expr: &Expr, accepts_null: bool) {
        let is_test = matches!(&expr.kind, ExprKind::Call { name, .. } if name == "containsKey");
        let is_entry = self.add(names(variable, expr), accepts_null || is_test);
        let mut visit = |expr: &Expr, accepts_null| {
            self.whole
                .extend(names(variable, expr).filter(|_| !is_entry));
            self.visit(variable, expr, accepts_null);
        };
        match &expr.kind {
            ExprKind::Property {
                target, is_safe, ..
            } => visit(target, *is_safe),
            ExprKind::Index {
                target,
                index,
                is_safe,
            } => {
                visit(target, *is_safe);
                visit(index, false);
            }
            ExprKind::Call {
                target,
                arguments,
                is_safe,
                ..
            } => {
                visit(target, *is_safe);
                arguments.iter().for_each(|argument| visit(argument, false));
            }
            ExprKind::Binary { op, left, right } => {
                let compares = matches!(op, BinaryOp::Equal | BinaryOp::NotEqual);
                visit(left, compares && right.kind == ExprKind::Null);
                visit(right, compares && left.kind == ExprKind::Null);
            }
            ExprKind::Elvis { value, otherwise } => {
                visit(value, true);
                visit(otherwise, accepts_null);
            }
            ExprKind::Ternary {
                condition,
                then,
                otherwise,
            } => {
                visit(condition, false);
                visit(then, accepts_null);
                visit(otherwise, accepts_null);
            }
            ExprKind::InstanceOf { operand, .. } => visit(operand, true),
            ExprKind::Unary { operand, .. } => visit(operand, false),
            ExprKind::Select {
                target,
                predicate: body,
                ..
            }
            | ExprKind::Project { target, body } => {
                visit(target, false);
                visit(body, false);
            }
            ExprKind::Function {
                arguments: items, ..
            }
            | ExprKind::Static {
                arguments: Some(items),
                ..
            }
            | ExprKind::List(items) => items.iter().for_each(|item| visit(item, false)),
            ExprKind::Map(entries) => entries.iter().for_each(|(_, value)| visit(value, false)),
            _ => {}
        }
    }
}

/// Returns the constant names that lead from `#variable` to the value of `expr`.
pub(super) fn names(variable: &str, expr: &Expr) -> Option<Vec<String>> {
    let constant = |key: &Expr| match &key.kind {
        ExprKind::Text(text) => Some(text.as_str().to_owned()),
        _ => None,
    };
    let (target, last) = match &expr.kind {
        ExprKind::Variable(name) => return (name == variable).then(Vec::new),
        ExprKind::Property { target, name, .. } => (target, name.clone()),
        ExprKind::Index { target, index, .. } => (target, constant(index)?),
        ExprKind::Call {
            target,
            name,
            arguments,
            ..
        } if name == "get" || name == "containsKey" => (target, constant(arguments.first()?)?),
        _ => return None,
    };
    let mut names = names(variable, target)?;
    names.push(last);
    Some(names)
}
