//! The syntax tree of an expression.

use crate::functions::Function;
use crate::tree::{Name, Str};

/// An expression.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "named as in XPath 1.0")]
pub enum Expr {
    /// A first operand and the operations applied to it from left to right. It is flat, so that a long one needs no stack.
    Chain(Box<Expr>, Vec<(Operator, Expr)>),
    Negate(Box<Expr>),
    Path(Path),
    /// A primary expression followed by predicates and steps.
    Filter {
        base: Box<Expr>,
        predicates: Vec<Expr>,
        steps: Vec<Step>,
    },
    Literal(Str),
    Number(f64),
    Variable(Name),
    Call(Function, Vec<Expr>),
}

/// A binary operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "named as in XPath 1.0")]
pub enum Operator {
    Or,
    And,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Plus,
    Minus,
    Multiply,
    Divide,
    Modulo,
    Union,
}

/// A location path (§2).
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "named as in XPath 1.0")]
pub struct Path {
    pub is_absolute: bool,
    pub steps: Vec<Step>,
}

/// A location step (§2.1).
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "named as in XPath 1.0")]
pub struct Step {
    pub axis: Axis,
    pub test: NodeTest,
    pub predicates: Vec<Expr>,
}

/// An axis (§2.2). The namespace axis is not supported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "named as in XPath 1.0")]
pub enum Axis {
    Ancestor,
    AncestorOrSelf,
    Attribute,
    Child,
    Descendant,
    DescendantOrSelf,
    Following,
    FollowingSibling,
    Parent,
    Preceding,
    PrecedingSibling,
    SelfNode,
}

impl Axis {
    /// Whether nodes come before the context node, so that positions count backwards.
    pub(crate) fn is_reverse(self) -> bool {
        matches!(
            self,
            Self::Ancestor | Self::AncestorOrSelf | Self::Preceding | Self::PrecedingSibling
        )
    }
}

/// A node test.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "named as in XPath 1.0")]
pub enum NodeTest {
    /// Any node of the axis' principal node type.
    AnyName,
    /// Every name of a namespace.
    AnyOf(Str),
    Name(Name),
    Node,
    Text,
    Comment,
    /// A processing instruction, with a target if one is given.
    Instruction(Option<Str>),
}
