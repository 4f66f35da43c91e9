//! Finds the headers, claims and other values whose absence makes a condition fail.

use super::split::{self, Piece};
use crate::syntax::{self, BinaryOp, Expr, ExprKind, UnaryOp};

/// The properties of variables whose entries depend on the client.
const MAPS: [&str; 5] = ["headers", "params", "jsonContent", "attributes", "metadata"];
const VALUES_MAX: usize = 8;

/// The names that lead to a value, however they are written: `request`, `headers`, `x-role`.
type Path = Vec<String>;

/// The values that a condition uses without testing them for null.
#[derive(Debug)]
pub struct UnguardedValues {
    /// Each as an expression, a container before its entries. Never empty.
    pub values: Vec<String>,
    /// The condition without its braces.
    pub expression: String,
}

impl UnguardedValues {
    /// Returns `None` if there are none, or if `source` is not one valid expression.
    pub fn of_condition(source: &str) -> Option<Self> {
        let source = source.trim();
        let text = match split::pieces(source).ok()?.as_slice() {
            _ if source.starts_with('#') => source,
            [Piece::Expression { text, .. }] => text.trim(),
            _ => return None,
        };
        let mut search = Search::default();
        search.visit(&syntax::parse(text, 0).ok()?);
        (!search.found.is_empty()).then(|| Self {
            values: search.found,
            expression: text.to_owned(),
        })
    }

    /// Returns a spelling of the condition that has the value `if_missing` instead of failing.
    pub fn guarded(&self, if_missing: bool) -> String {
        let guard = if if_missing {
            " == null || "
        } else {
            " != null && "
        };
        format!(
            "{{{}{guard}({})}}",
            self.values.join(guard),
            self.expression
        )
    }
}

#[derive(Default)]
struct Search {
    /// The values that the enclosing tests have shown to exist.
    present: Vec<Path>,
    found: Vec<String>,
}

impl Search {
    fn visit(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::Property {
                target, is_safe, ..
            } => self.operand(target, *is_safe),
            ExprKind::Index {
                target,
                index,
                is_safe,
            } => {
                self.operand(target, *is_safe);
                self.visit(index);
            }
            ExprKind::Call {
                target,
                arguments,
                is_safe,
                ..
            } => {
                self.operand(target, *is_safe);
                arguments.iter().for_each(|argument| self.visit(argument));
            }
            ExprKind::Binary {
                op: op @ (BinaryOp::And | BinaryOp::Or),
                left,
                right,
            } => {
                self.operand(left, false);
                self.assuming(left, *op == BinaryOp::And, |search| {
                    search.operand(right, false)
                });
            }
            ExprKind::Binary { op, left, right } => {
                self.operand(left, *op != BinaryOp::Matches);
                self.visit(right);
            }
            ExprKind::Ternary {
                condition,
                then,
                otherwise,
            } => {
                self.operand(condition, false);
                self.assuming(condition, true, |search| search.visit(then));
                self.assuming(condition, false, |search| search.visit(otherwise));
            }
            ExprKind::Elvis { value, otherwise } => {
                self.visit(value);
                self.visit(otherwise);
            }
            ExprKind::Unary {
                operand: target, ..
            }
            | ExprKind::Select { target, .. }
            | ExprKind::Project { target, .. } => self.operand(target, false),
            ExprKind::InstanceOf { operand, .. } => self.visit(operand),
            ExprKind::Function {
                arguments: items, ..
            }
            | ExprKind::Static {
                arguments: Some(items),
                ..
            }
            | ExprKind::List(items) => items.iter().for_each(|item| self.visit(item)),
            _ => {}
        }
    }

    fn operand(&mut self, expr: &Expr, accepts_null: bool) {
        self.visit(expr);
        let Some(path) = path_of(expr).filter(|_| !accepts_null && self.found.len() < VALUES_MAX)
        else {
            return;
        };
        let is_optional =
            matches!(path.as_slice(), [_, map, _, ..] if MAPS.contains(&map.as_str()));
        // Such an access has failed already, or has a value.
        let is_element = matches!(&expr.kind, ExprKind::Index { index, is_safe: false, .. } if is_position(index));
        if is_optional && !is_element && !self.present.iter().any(|known| known.starts_with(&path))
        {
            let text = expr.to_string();
            if !self.found.contains(&text) {
                self.found.push(text);
            }
        }
    }

    /// Searches a part that is only evaluated if `test` has this result.
    fn assuming(&mut self, test: &Expr, result: bool, search: impl FnOnce(&mut Self)) {
        let before = self.present.len();
        self.learn(test, result);
        search(self);
        self.present.truncate(before);
    }

    fn learn(&mut self, test: &Expr, result: bool) {
        match &test.kind {
            ExprKind::Unary {
                op: UnaryOp::Not,
                operand,
            } => self.learn(operand, !result),
            ExprKind::Binary { op, left, right } => match (op, result) {
                (BinaryOp::And, true) | (BinaryOp::Or, false) => {
                    self.learn(left, result);
                    self.learn(right, result);
                }
                (BinaryOp::NotEqual, true) | (BinaryOp::Equal, false)
                    if left.kind == ExprKind::Null || right.kind == ExprKind::Null =>
                {
                    self.present
                        .extend(path_of(left).or_else(|| path_of(right)));
                }
                _ => {}
            },
            ExprKind::Call {
                target,
                name,
                arguments,
                ..
            } if result && matches!(name.as_str(), "containsKey" | "contains") => {
                self.present
                    .extend(arguments.first().and_then(|key| entry_of(target, key)));
            }
            ExprKind::InstanceOf { operand, .. } if result => self.present.extend(path_of(operand)),
            _ => {}
        }
    }
}

/// Returns the path of the value without which `expr` is null.
fn path_of(expr: &Expr) -> Option<Path> {
    match &expr.kind {
        ExprKind::Variable(name) => Some(vec![name.clone()]),
        ExprKind::Property { target, name, .. } => child_of(target, name),
        ExprKind::Index { target, index, .. } => entry_of(target, index),
        ExprKind::Call {
            target,
            name,
            arguments,
            is_safe,
        } => match (name.as_str(), arguments.as_slice()) {
            ("get" | "getFirst", [key]) => entry_of(target, key),
            _ if *is_safe => path_of(target),
            _ => None,
        },
        _ => None,
    }
}

fn entry_of(target: &Expr, key: &Expr) -> Option<Path> {
    match &key.kind {
        ExprKind::Text(name) => child_of(target, name),
        ExprKind::Integer(_) => path_of(target),
        _ => child_of(target, &key.to_string()),
    }
}

fn child_of(target: &Expr, name: &str) -> Option<Path> {
    let mut path = path_of(target)?;
    let is_header = path.last().is_some_and(|map| map == "headers");
    path.push(if is_header {
        name.to_ascii_lowercase()
    } else {
        name.to_owned()
    });
    Some(path)
}

fn is_position(index: &Expr) -> bool {
    matches!(index.kind, ExprKind::Integer(_))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Condition, Lookup, Scope, Segment, TimeAndRandom, ValueMap};

    /// A request without any header, parameter or attribute.
    struct Bare;

    impl Scope for Bare {
        fn lookup(&self, _: &str, _: &[Segment]) -> Lookup {
            Lookup::found(ValueMap::new(), 1)
        }

        fn time_and_random(&self) -> &dyn TimeAndRandom {
            unreachable!()
        }
    }

    fn evaluate(source: &str) -> Option<bool> {
        Condition::compile(source).unwrap().evaluate(&Bare).ok()
    }

    #[test]
    fn the_suggested_spellings_replace_the_failure() {
        for source in [
            "{#request.headers['X-Role'][0] != 'admin'}",
            "#request.params.debug[0].startsWith('y')",
            "{(!#context.attributes['jwt.claims']['roles'].contains('admin'))}",
            "{#request.headers.get('X') matches 'a.*'}",
            "{(!#context.attributes['user']?.isEmpty())}",
            "{#request.headers['X'] != null || #request.headers['X'][0] == 'a'}",
            "{#request.headers['Y'] == null && #request.headers['X'][0] == 'a'}",
        ] {
            assert_eq!(evaluate(source), None, "{source}");
            let found = UnguardedValues::of_condition(source).expect(source);
            for if_missing in [true, false] {
                let safe = found.guarded(if_missing);
                assert_eq!(evaluate(&safe), Some(if_missing), "{safe}");
                assert!(UnguardedValues::of_condition(&safe).is_none(), "{safe}");
            }
        }
    }

    #[test]
    fn a_condition_that_cannot_fail_is_not_reported() {
        for source in [
            "{#request.headers.get('X') != 'admin'}",
            "{#request.headers['X']?.[0] != 'admin'}",
            "{#request.headers['x'] != null && #request.headers['X'][0].isEmpty()}",
            "{#request.params.containsKey('a') ? #request.params.a[0] == '1' : true}",
            "{(#context.attributes['user'] ?: '').isEmpty()}",
            "true",
        ] {
            assert!(evaluate(source).is_some(), "{source}");
            assert!(UnguardedValues::of_condition(source).is_none(), "{source}");
        }
    }
}
