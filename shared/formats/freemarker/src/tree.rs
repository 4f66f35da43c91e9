//! Syntax tree of a template.

use tidegate_expression::{Text, Value};

use crate::{
    SyntaxError, builtins::Builtin, formats::Setting, number::Operator, sequences::RangeEnd,
};

/// One part of a template.
#[derive(Debug)]
pub(crate) enum Node {
    Text(String),
    Print(Expression),
    If(Vec<Branch>),
    List(Box<List>),
    Assign(Text, Expression),
    /// `<#assign x>…</#assign>`
    Capture(Text, Vec<Node>),
    Break,
    Continue,
    /// `<#items as x>`: the part of a list that is repeated. Its `values` are those of the enclosing list.
    Items(Box<List>),
    /// `<#switch value>`: the conditions of the branches are the values of the cases.
    Switch(Expression, Vec<Branch>),
    /// `<#compress>`, or `<@compress single_line=true>` if the flag is set.
    Compress(Vec<Node>, bool),
    /// `<#attempt>…<#recover>…`
    Attempt(Vec<Node>, Vec<Node>),
    Setting(Setting),
    Stop,
    /// `<#sep>`: the separator between two elements.
    Separator(Vec<Node>),
}

/// A condition with what it guards; `<#else>` has none.
#[derive(Debug)]
pub(crate) struct Branch {
    pub(crate) condition: Option<Expression>,
    pub(crate) body: Vec<Node>,
}

/// `<#list values as item>`, or `<#list map as key, value>`.
#[derive(Debug)]
pub(crate) struct List {
    pub(crate) values: Expression,
    /// Empty if the body has `<#items>`.
    pub(crate) item: Text,
    pub(crate) value: Option<Text>,
    pub(crate) body: Vec<Node>,
    pub(crate) otherwise: Vec<Node>,
}

/// An expression.
#[derive(Debug)]
pub(crate) enum Expression {
    Text(Text),
    Integer(i64),
    /// A value computed at compile time: a decimal number or a search pattern.
    Constant(Value),
    /// `?string` with a literal format that is not supported; evaluates the inner expression, which lacks the format.
    Unsupported(Box<Expression>, Box<SyntaxError>),
    /// `.now`
    Now,
    /// `x -> body`
    Lambda(Text, Box<Expression>),
    Bool(bool),
    /// A text with interpolations.
    Pieces(Vec<Expression>),
    Sequence(Vec<Expression>),
    Hash(Vec<(Expression, Expression)>),
    Variable(Text),
    Member(Box<Expression>, Text),
    Index(Box<Expression>, Box<Expression>),
    Range(Box<Expression>, Box<Expression>, RangeEnd),
    Builtin(Box<Expression>, Builtin, Vec<Expression>),
    /// `a!b`; without `b` the default is empty.
    Default(Box<Expression>, Option<Box<Expression>>),
    /// `a??`
    Exists(Box<Expression>),
    Group(Box<Expression>),
    Not(Box<Expression>),
    Negative(Box<Expression>),
    Binary(Operator, Box<Expression>, Box<Expression>),
}

impl Expression {
    /// Calls `visit` with this expression and all below it.
    pub(crate) fn each(&self, visit: &mut dyn FnMut(&Self)) {
        visit(self);
        match self {
            Self::Text(_)
            | Self::Integer(_)
            | Self::Constant(_)
            | Self::Now
            | Self::Bool(_)
            | Self::Variable(_) => {}
            Self::Pieces(parts) | Self::Sequence(parts) => {
                parts.iter().for_each(|part| part.each(visit));
            }
            Self::Hash(members) => members.iter().for_each(|(key, value)| {
                key.each(visit);
                value.each(visit);
            }),
            Self::Member(base, _)
            | Self::Default(base, None)
            | Self::Exists(base)
            | Self::Lambda(_, base)
            | Self::Unsupported(base, _)
            | Self::Group(base)
            | Self::Not(base)
            | Self::Negative(base) => base.each(visit),
            Self::Index(left, right)
            | Self::Range(left, right, _)
            | Self::Binary(_, left, right)
            | Self::Default(left, Some(right)) => {
                left.each(visit);
                right.each(visit);
            }
            Self::Builtin(base, _, arguments) => {
                base.each(visit);
                arguments.iter().for_each(|argument| argument.each(visit));
            }
        }
    }
}

/// Calls `visit` with every expression of the nodes.
pub(crate) fn each_expression(nodes: &[Node], visit: &mut dyn FnMut(&Expression)) {
    for node in nodes {
        match node {
            Node::Text(_) | Node::Break | Node::Continue | Node::Setting(_) | Node::Stop => {}
            Node::Print(expression) | Node::Assign(_, expression) => visit(expression),
            Node::If(branches) | Node::Switch(_, branches) => {
                if let Node::Switch(value, _) = node {
                    visit(value);
                }
                for branch in branches {
                    if let Some(condition) = &branch.condition {
                        visit(condition);
                    }
                    each_expression(&branch.body, visit);
                }
            }
            Node::List(list) | Node::Items(list) => {
                visit(&list.values);
                each_expression(&list.body, visit);
                each_expression(&list.otherwise, visit);
            }
            Node::Capture(_, body) | Node::Separator(body) | Node::Compress(body, _) => {
                each_expression(body, visit)
            }
            Node::Attempt(body, recovery) => {
                each_expression(body, visit);
                each_expression(recovery, visit);
            }
        }
    }
}
