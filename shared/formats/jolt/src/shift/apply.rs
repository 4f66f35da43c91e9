//! Applies a `shift` specification to a document.

use std::borrow::Cow;

use serde_json::Value;

use super::spec::{Body, Children, Node};
use super::write;
use crate::error::TransformError;
use crate::key::Key;
use crate::limits::Budget;
use crate::path::{Element, Transpose, scalar};
use crate::walk::{Level, Matched, Walked};

const NULL: &Value = &Value::Null;

pub(super) struct Walk<'a, 'b> {
    pub(super) levels: Levels<'a>,
    pub(super) output: Value,
    pub(super) budget: &'b mut Budget,
}

/// The levels gone down, with their values in the document.
pub(super) struct Levels<'a>(pub(super) Vec<(&'a Value, Level<'a>)>);

impl<'a> Levels<'a> {
    fn at(&self, up: usize) -> Option<&(&'a Value, Level<'a>)> {
        let at = self.0.len().checked_sub(up.checked_add(1)?)?;
        self.0.get(at)
    }

    /// Finds a value of the document through a reference.
    fn transposed(&self, transpose: &Transpose) -> Option<&'a Value> {
        let (value, _) = self.at(transpose.up())?;
        transpose.descend(value, self)
    }
}

impl Walked for Levels<'_> {
    fn tree(&self, up: usize) -> Option<&Value> {
        self.at(up).map(|(value, _)| *value)
    }

    fn level(&self, up: usize) -> Option<&Level<'_>> {
        self.at(up).map(|(_, level)| level)
    }
}

#[expect(
    clippy::ptr_arg,
    reason = "a key that is borrowed from the document is kept without a copy"
)]
impl<'a> Walk<'a, '_> {
    pub(super) fn push(&mut self, value: &'a Value, matched: Matched<'a>) {
        self.levels.0.push((value, Level::new(matched)));
    }

    /// Counts a child of the deepest level that matched.
    fn count(&self) {
        if let Some((_, level)) = self.levels.0.last() {
            level.count.set(level.count.get() + 1);
        }
    }

    pub(super) fn special(
        &mut self,
        children: &Children,
        key: &Cow<'a, str>,
        value: &'a Value,
    ) -> Result<(), TransformError> {
        for node in &children.special {
            self.apply(node, key, value)?;
        }
        Ok(())
    }

    pub(super) fn children(
        &mut self,
        children: &Children,
        value: &'a Value,
    ) -> Result<(), TransformError> {
        match value {
            Value::Object(members) if children.computed.is_empty() => {
                for (name, node) in &children.literal {
                    if let Some((key, member)) = members.get_key_value(name) {
                        self.apply(node, &Cow::Borrowed(key.as_str()), member)?;
                    }
                }
                Ok(())
            }
            Value::Object(members) => members.iter().try_for_each(|(key, member)| {
                self.child(children, &Cow::Borrowed(key.as_str()), member)
            }),
            Value::Array(items) => items.iter().enumerate().try_for_each(|(index, item)| {
                self.child(children, &Cow::Owned(index.to_string()), item)
            }),
            // The value of a scalar is matched like a key.
            scalar_value => match scalar(scalar_value) {
                Some(text) => self.child(children, &Cow::Owned(text), NULL),
                None => Ok(()),
            },
        }
    }

    /// Lets the most specific child that matches have the value.
    fn child(
        &mut self,
        children: &Children,
        key: &Cow<'a, str>,
        value: &'a Value,
    ) -> Result<(), TransformError> {
        if let Some(node) = children.literal.get(&**key) {
            self.apply(node, key, value)?;
            return Ok(());
        }
        for node in &children.computed {
            if self.apply(node, key, value)? {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Tells whether the node took the value for itself.
    fn apply(
        &mut self,
        node: &Node,
        key: &Cow<'a, str>,
        value: &'a Value,
    ) -> Result<bool, TransformError> {
        self.budget.step(key.len())?;
        let Some(matched) = node.key.matched(key, &self.levels) else {
            return Ok(false);
        };
        let value = match &node.key {
            Key::Transpose(transpose) => match self.levels.transposed(transpose) {
                Some(found) => found,
                None => return Ok(false),
            },
            _ => value,
        };
        match &node.body {
            Body::Children(children) => {
                self.push(value, matched);
                self.special(children, key, value)?;
                self.children(children, value)?;
                self.levels.0.pop();
                self.count();
                Ok(true)
            }
            Body::Paths(paths) => {
                let text = match node.key {
                    Key::Dollar(_) | Key::Constant(_) => {
                        matched.part(0).map(|text| Value::String(text.to_owned()))
                    }
                    _ => None,
                };
                self.push(value, matched);
                for path in paths {
                    self.write(path, text.as_ref().unwrap_or(value))?;
                }
                self.levels.0.pop();
                let is_own = matches!(node.key, Key::Literal(_) | Key::Computed(_) | Key::Stars(_));
                if is_own {
                    self.count();
                }
                Ok(is_own)
            }
        }
    }

    /// Writes a copy of the value, unless a part of the path is missing.
    fn write(&mut self, path: &[Element], value: &Value) -> Result<(), TransformError> {
        let steps = path.iter().map(|element| element.step(&self.levels));
        let Some(steps) = steps.collect::<Option<Vec<_>>>() else {
            return Ok(());
        };
        let value = self.budget.copy(value)?;
        write::write(&mut self.output, &steps, value, self.budget)
    }
}
