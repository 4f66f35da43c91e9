//! Compiles the specification of a `modify` operation.

use std::borrow::Cow;

use serde_json::Value;

use super::{apply::Walk, argument::Expression};
use crate::{
    error::{CompileError, TransformError},
    json_type::kind,
    key::{Key, alternatives},
    limits::{Budget, INDEX_MAX},
    source::PathSegment,
    walk::{KeyMatch, Level},
};

/// Which values are computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// All values.
    Overwrite,
    /// Fields that are missing or null.
    Default,
    /// Fields that are missing.
    Define,
}

/// A compiled `modify`.
#[derive(Debug)]
pub(crate) struct Modify(Children);

#[derive(Debug)]
pub(super) struct Children {
    pub(super) container: ContainerKind,
    pub(super) literal: Vec<(PathSegment, Node)>,
    pub(super) patterns: Vec<(Key, Node)>,
}

/// The container created for a missing value that has children.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ContainerKind {
    Object,
    Array,
    /// Only wildcards: a missing value is not created.
    Any,
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) mode: Mode,
    /// Whether a missing value stays missing (`?` before the key).
    pub(super) only_existing: bool,
    pub(super) body: Body,
}

#[derive(Debug)]
pub(super) enum Body {
    /// The first expression that yields a value wins.
    Expressions(Vec<Expression>),
    Children(Children),
}

impl Modify {
    pub(crate) fn compile(spec: &Value, mode: Mode, path: &str) -> Result<Self, CompileError> {
        compile_children(spec, mode, path).map(Self)
    }

    pub(crate) fn apply(
        &self,
        document: Value,
        budget: &mut Budget,
    ) -> Result<Value, TransformError> {
        let root = || Level::new(KeyMatch::new(Cow::Borrowed("root")));
        let mut walk = Walk {
            document,
            steps: Vec::new(),
            levels: vec![(0, root()), (0, root())],
            budget,
        };
        walk.children(&self.0)?;
        Ok(walk.document)
    }

    /// Returns whether it can replace a value that is present.
    pub(crate) fn overwrites(&self) -> bool {
        self.0.overwrites()
    }
}

impl Children {
    fn overwrites(&self) -> bool {
        let literal = self.literal.iter().map(|(_, node)| node);
        let mut nodes = literal.chain(self.patterns.iter().map(|(_, node)| node));
        nodes.any(|node| {
            node.mode == Mode::Overwrite
                || matches!(&node.body, Body::Children(children) if children.overwrites())
        })
    }
}

fn compile_children(spec: &Value, mode: Mode, path: &str) -> Result<Children, CompileError> {
    let Value::Object(fields) = spec else {
        return Err(CompileError::new(path, kind(spec), "an object"));
    };
    let mut children = Children {
        container: ContainerKind::Any,
        literal: Vec::new(),
        patterns: Vec::new(),
    };
    for (text, value) in fields {
        let path = format!("{path}.{text}");
        let (text, mode, only_existing) = directives(text, mode);
        for text in alternatives(text) {
            let body = match value {
                Value::Object(_) => Body::Children(compile_children(value, mode, &path)?),
                value => Body::Expressions(compile_expressions(value, &path)?),
            };
            let node = Node {
                mode,
                only_existing,
                body,
            };
            let invalid = |expected: &str| CompileError::new(&path, format!("{text:?}"), expected);
            if let Some(position) = text.strip_circumfix('[', ']') {
                children.container = ContainerKind::Array;
                if position == "*" {
                    let key = Key::parse("*").map_err(|error| invalid(&error))?;
                    children.patterns.push((key, node));
                    continue;
                }
                let index = position.parse().ok().filter(|index| *index <= INDEX_MAX);
                let index = index.ok_or_else(|| invalid("a position in brackets"))?;
                children.literal.push((PathSegment::Index(index), node));
                continue;
            }
            match Key::parse(text).map_err(|error| invalid(&error))? {
                Key::Literal(name) => {
                    if children.container == ContainerKind::Any {
                        children.container = ContainerKind::Object;
                    }
                    children.literal.push((PathSegment::Key(name), node));
                }
                key @ (Key::Wildcard(_) | Key::Computed(_)) => children.patterns.push((key, node)),
                _ => return Err(invalid("a name, with stars or not, or a position")),
            }
        }
    }
    children.patterns.sort_by_key(|(key, _)| key.rank());
    Ok(children)
}

/// Strips the prefixes of a key: a mode override (`+`, `~`, `_`), and `?` for existing values only.
fn directives(mut text: &str, mut mode: Mode) -> (&str, Mode, bool) {
    let mut only_existing = false;
    while text.len() > 1 {
        match text.as_bytes()[0] {
            b'+' => mode = Mode::Overwrite,
            b'~' => mode = Mode::Default,
            b'_' => mode = Mode::Define,
            b'?' => only_existing = true,
            _ => break,
        }
        text = &text[1..];
    }
    (text, mode, only_existing)
}

fn compile_expressions(value: &Value, path: &str) -> Result<Vec<Expression>, CompileError> {
    let parse = |value: &Value| {
        Expression::parse(value)
            .map_err(|expected| CompileError::new(path, value.to_string(), expected))
    };
    match value {
        Value::Array(values) => values.iter().map(parse).collect(),
        value => Ok(vec![parse(value)?]),
    }
}
