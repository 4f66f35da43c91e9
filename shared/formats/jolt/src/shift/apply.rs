//! Applies a `shift` specification to a document.

use std::borrow::Cow;

use serde_json::Value;

use super::spec::{Body, Children, Node};
use super::write;
use crate::error::TransformError;
use crate::key::Key;
use crate::limits::Budget;
use crate::path::{Element, Transpose, scalar};
use crate::walk::{KeyMatch, Level, WalkContext};

const NULL: &Value = &Value::Null;

pub(super) struct Walk<'a, 'b> {
    pub(super) levels: Levels<'a>,
    pub(super) output: Value,
    pub(super) budget: &'b mut Budget,
}

/// The stack of levels, with their values in the document.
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

impl WalkContext for Levels<'_> {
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
    pub(super) fn push(&mut self, value: &'a Value, matched: KeyMatch<'a>) {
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
            Value::Object(fields) if children.computed.is_empty() => {
                for (name, node) in &children.literal {
                    if let Some((key, field)) = fields.get_key_value(name) {
                        self.apply(node, &Cow::Borrowed(key.as_str()), field)?;
                    }
                }
                Ok(())
            }
            Value::Object(fields) => fields.iter().try_for_each(|(key, field)| {
                self.child(children, &Cow::Borrowed(key.as_str()), field)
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

    /// Applies the most specific matching child to the value.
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

    /// Applies a node and returns whether it consumed the value.
    fn apply(
        &mut self,
        node: &Node,
        key: &Cow<'a, str>,
        value: &'a Value,
    ) -> Result<bool, TransformError> {
        self.budget.step(key.len())?;
        let Some(matched) = node.key.match_key(key, &self.levels) else {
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
                let is_consumed = matches!(
                    node.key,
                    Key::Literal(_) | Key::Computed(_) | Key::Wildcard(_)
                );
                if is_consumed {
                    self.count();
                }
                Ok(is_consumed)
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
