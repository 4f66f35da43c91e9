//! The nodes of a program: methods, functions, regular expressions and paths are resolved.

use tidegate_xpath::XPath;

use super::secrets::SecretCall;
use crate::{
    json_path::JsonPath,
    methods::{Function, Method},
    scope::{Key, Segment},
    syntax::{BinaryOp, SelectMode},
    value::{Text, Value},
};

pub(super) struct Node {
    /// Byte offset in the template.
    pub(super) at: usize,
    pub(super) kind: Kind,
}

pub(super) enum Kind {
    Constant(Value),
    /// A variable and its path, resolved by the scope in one lookup.
    Path {
        variable: Box<str>,
        steps: Steps,
    },
    /// `#secrets.get(…)`, or what was expected in place of its arguments.
    Secret(Result<Box<SecretCall>, String>),
    /// The element of the innermost selection or projection; null outside of one.
    This,
    Property {
        target: Box<Node>,
        key: Key,
        is_safe: bool,
    },
    Index {
        target: Box<Node>,
        index: Box<Node>,
        is_safe: bool,
    },
    Call {
        target: Box<Node>,
        method: Method,
        arguments: Box<[Node]>,
        is_safe: bool,
    },
    Static {
        function: Function,
        arguments: Box<[Node]>,
    },
    JsonPath {
        document: Box<Node>,
        path: PathSource,
    },
    /// `#xpath(document, path)`, with an optional result type.
    XPath {
        document: Box<Node>,
        path: XPathSource,
        result_type: XPathResultType,
    },
    XmlEscape(Box<Node>),
    Not(Box<Node>),
    Negate(Box<Node>),
    /// Checks that the operand is a number.
    Plus(Box<Node>),
    Binary {
        op: BinaryOp,
        left: Box<Node>,
        right: Box<Node>,
    },
    Matches {
        left: Box<Node>,
        pattern: Pattern,
    },
    InstanceOf {
        operand: Box<Node>,
        class: &'static str,
    },
    Ternary {
        condition: Box<Node>,
        then: Box<Node>,
        otherwise: Box<Node>,
    },
    Elvis {
        value: Box<Node>,
        otherwise: Box<Node>,
    },
    Select {
        target: Box<Node>,
        which: SelectMode,
        predicate: Box<Node>,
    },
    Project {
        target: Box<Node>,
        body: Box<Node>,
    },
    List(Box<[Node]>),
    Map(Box<[(Text, Node)]>),
}

impl Node {
    /// Returns `true` if the value is, or is part of, a `#jsonPath` result. Parts of `jsonContent`
    /// do not count: they are only passed through.
    pub(super) fn is_json_path_result(&self) -> bool {
        match &self.kind {
            Kind::JsonPath {
                document,
                path: PathSource::Known(path),
            } => !(path.is_definite() && document.is_json_content()),
            Kind::JsonPath { .. } => true,
            Kind::Property { target, .. } | Kind::Index { target, .. } => {
                target.is_json_path_result()
            }
            Kind::Call { target, method, .. } => {
                method.name() == "get" && target.is_json_path_result()
            }
            _ => false,
        }
    }

    fn is_json_content(&self) -> bool {
        matches!(&self.kind, Kind::Path { steps: Steps::Known(steps), .. } if matches!(steps.first().and_then(Segment::as_key), Some("jsonContent" | "jsonKey")))
    }

    /// Returns the direct children.
    pub(super) fn children(&self) -> Vec<&Self> {
        match &self.kind {
            Kind::Constant(_) | Kind::This | Kind::Secret(Err(_)) => Vec::new(),
            Kind::Secret(Ok(call)) => call.steps.computed(),
            Kind::Path { steps, .. } => steps.computed(),
            Kind::Index {
                target: one,
                index: other,
                ..
            }
            | Kind::JsonPath {
                document: one,
                path: PathSource::Computed(other),
            }
            | Kind::XPath {
                document: one,
                path: XPathSource::Computed(other),
                ..
            }
            | Kind::Binary {
                left: one,
                right: other,
                ..
            }
            | Kind::Matches {
                left: one,
                pattern: Pattern::Computed(other),
            }
            | Kind::Elvis {
                value: one,
                otherwise: other,
            }
            | Kind::Select {
                target: one,
                predicate: other,
                ..
            }
            | Kind::Project {
                target: one,
                body: other,
            } => vec![one, other],
            Kind::Property { target: one, .. }
            | Kind::JsonPath { document: one, .. }
            | Kind::XPath { document: one, .. }
            | Kind::Matches { left: one, .. }
            | Kind::InstanceOf { operand: one, .. }
            | Kind::XmlEscape(one)
            | Kind::Not(one)
            | Kind::Negate(one)
            | Kind::Plus(one) => vec![one],
            Kind::Call {
                target, arguments, ..
            } => [&**target].into_iter().chain(arguments).collect(),
            Kind::Static {
                arguments: nodes, ..
            }
            | Kind::List(nodes) => nodes.iter().collect(),
            Kind::Ternary {
                condition,
                then,
                otherwise,
            } => vec![condition, then, otherwise],
            Kind::Map(entries) => entries.iter().map(|(_, value)| value).collect(),
        }
    }
}

pub(super) enum Steps {
    /// Constant segments, passed to the scope as they are.
    Known(Box<[Segment]>),
    /// Some are computed per evaluation.
    Computed(Box<[ChainStep]>),
}

impl Steps {
    /// Returns the first step if it is a constant name.
    pub(super) fn first_key(&self) -> Option<&str> {
        match self {
            Self::Known(steps) => steps.first()?.as_key(),
            Self::Computed(steps) => match steps.first()? {
                ChainStep::Known(step) => step.as_key(),
                ChainStep::Computed(_) => None,
            },
        }
    }

    /// Returns the nodes of the steps that are computed.
    fn computed(&self) -> Vec<&Node> {
        let Self::Computed(steps) = self else {
            return Vec::new();
        };
        let nodes = steps.iter().filter_map(|step| match step {
            ChainStep::Computed(node) => Some(node),
            ChainStep::Known(_) => None,
        });
        nodes.collect()
    }
}

pub(super) enum ChainStep {
    Known(Segment),
    Computed(Node),
}

pub(super) enum Pattern {
    Known(tidegate_pattern::Pattern),
    Computed(Box<Node>),
}

pub(super) enum XPathSource {
    Known(XPath),
    Computed(Box<Node>),
}

/// Result type of an XPath expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum XPathResultType {
    Text,
    Boolean,
    Number,
    /// The text of the first node; null if there is none.
    Node,
    /// The texts of all nodes.
    Nodes,
}

pub(super) enum PathSource {
    Known(JsonPath),
    Computed(Box<Node>),
}
