//! `remove`: deletes fields and elements.
//!
//! Unlike in JOLT, a name that meets a list applies to each of its items, and a key with dots is also a path.

use std::{borrow::Cow, sync::Arc};

use serde_json::Value;

use crate::{
    error::{CompileError, TransformError},
    json_type::kind,
    key::{Key, alternatives, split_special},
    limits::{Budget, SPEC_DEPTH_MAX},
    walk::{Level, WalkContext},
};

/// A compiled `remove`.
#[derive(Debug)]
pub(crate) struct Remove(Vec<Node>);

#[derive(Debug)]
struct Node {
    keys: Vec<Key>,
    /// Whether the keys are [names](is_name). Otherwise none of them is.
    has_names: bool,
    /// Nested removals; `None` removes the whole value.
    children: Option<Arc<[Node]>>,
}

impl Remove {
    pub(crate) fn compile(spec: &Value, path: &str) -> Result<Self, CompileError> {
        compile_nodes(spec, path).map(Self)
    }

    pub(crate) fn apply(
        &self,
        mut document: Value,
        budget: &mut Budget,
    ) -> Result<Value, TransformError> {
        remove(&mut document, &self.0, Applied::All, budget)?;
        Ok(document)
    }
}

fn compile_nodes(spec: &Value, path: &str) -> Result<Vec<Node>, CompileError> {
    let Value::Object(fields) = spec else {
        return Err(CompileError::new(path, kind(spec), "an object"));
    };
    let mut nodes = Vec::with_capacity(fields.len());
    for (text, value) in fields {
        let path = format!("{path}.{text}");
        let invalid = |expected: String| CompileError::new(&path, format!("{text:?}"), expected);
        let mut names = Vec::new();
        let mut others = Vec::new();
        for alternative in alternatives(text) {
            let keys = if is_name(alternative) {
                &mut names
            } else {
                &mut others
            };
            keys.push(parse_key(alternative).map_err(invalid)?);
        }
        let children: Option<Arc<[Node]>> = match value {
            Value::Object(_) => Some(compile_nodes(value, &path)?.into()),
            Value::String(text) if text.is_empty() => None,
            other => {
                let expected = "an object, or \"\" for what is removed";
                return Err(CompileError::new(path, kind(other), expected));
            }
        };
        for alternative in alternatives(text) {
            nodes.extend(compile_path(alternative, children.clone()));
        }
        for (keys, has_names) in [(names, true), (others, false)] {
            if !keys.is_empty() {
                nodes.push(Node {
                    keys,
                    has_names,
                    children: children.clone(),
                });
            }
        }
    }
    Ok(nodes)
}

/// Compiles `a.b` as `b` inside `a`. Returns `None` unless the key is such a path.
fn compile_path(text: &str, children: Option<Arc<[Node]>>) -> Option<Node> {
    let parts = split_special(text, '.');
    if !(2..=SPEC_DEPTH_MAX).contains(&parts.len()) || parts.contains(&"") {
        return None;
    }
    let level = |part: &str, children: Option<Arc<[Node]>>| {
        // The next name reaches the items of a list by itself.
        let part = part.trim_suffix("[*]").trim_suffix("[]");
        Some(Node {
            keys: vec![parse_key(part).ok()?],
            has_names: is_name(part),
            children,
        })
    };
    let (last, outer) = parts.split_last()?;
    let mut node = level(last, children)?;
    for part in outer.iter().rev() {
        node = level(part, Some(vec![node].into()))?;
    }
    Some(node)
}

fn parse_key(text: &str) -> Result<Key, String> {
    match Key::parse(text)? {
        key @ (Key::Literal(_) | Key::Wildcard(_)) => Ok(key),
        _ => Err("a name, with stars or not".to_owned()),
    }
}

/// Returns whether a key can match no index of a list.
fn is_name(text: &str) -> bool {
    text.contains(|character: char| !character.is_ascii_digit() && character != '*')
}

/// An empty context: names and wildcards contain no references.
struct EmptyContext;

impl WalkContext for EmptyContext {
    fn level(&self, _up: usize) -> Option<&Level<'_>> {
        None
    }
}

impl Node {
    fn matches(&self, key: &str) -> bool {
        let key = Cow::Borrowed(key);
        self.keys
            .iter()
            .any(|known| known.match_key(&key, &EmptyContext).is_some())
    }

    /// Applies nested removals to a child and returns whether to keep it.
    fn keeps(
        &self,
        key: &str,
        value: &mut Value,
        budget: &mut Budget,
    ) -> Result<bool, TransformError> {
        budget.step(key.len())?;
        if !self.matches(key) {
            return Ok(true);
        }
        match &self.children {
            None => Ok(false),
            Some(children) => {
                remove(value, children, Applied::All, budget)?;
                Ok(true)
            }
        }
    }
}

/// Which keys of a level apply to a value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Applied {
    All,
    /// The value is an item of the list that the other keys have met.
    Names,
}

fn remove(
    value: &mut Value,
    nodes: &[Node],
    applied: Applied,
    budget: &mut Budget,
) -> Result<(), TransformError> {
    // A name matches no index, and the other keys do not reach into items.
    let is_list = value.is_array();
    let applies = |node: &&Node| {
        if node.has_names {
            !is_list
        } else {
            applied == Applied::All
        }
    };
    let mut result: Result<(), TransformError> = Ok(());
    let mut keeps = |key: &str, child: &mut Value| {
        nodes
            .iter()
            .filter(applies)
            .all(|node| match node.keeps(key, child, budget) {
                Ok(keeps) => keeps,
                Err(error) => {
                    result = Err(error);
                    true
                }
            })
    };
    match value {
        Value::Object(fields) => fields.retain(|key, field| keeps(key, field)),
        Value::Array(items) => {
            let mut index = 0;
            items.retain_mut(|item| {
                index += 1;
                keeps(&(index - 1).to_string(), item)
            });
        }
        _ => {}
    }
    result?;
    if let Value::Array(items) = value
        && nodes.iter().any(|node| node.has_names)
    {
        for item in items {
            budget.step(nodes.len())?;
            remove(item, nodes, Applied::Names, budget)?;
        }
    }
    Ok(())
}
