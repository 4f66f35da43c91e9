//! The compiled instructions of a template body.

use tidegate_xpath::Expr;
use tidegate_xpath::tree::{Declaration, Name, Str};

use super::pattern::Pattern;

/// A variable or parameter with its value.
#[derive(Debug)]
pub(crate) struct Binding {
    pub(crate) name: Name,
    pub(crate) value: Content,
}

/// A value given by an expression or by a body of instructions.
#[derive(Debug)]
pub(crate) enum Content {
    Select(Expr),
    Body(Body),
}

pub(crate) type Body = Box<[Instruction]>;

/// A text with expressions in braces.
#[derive(Debug)]
pub(crate) struct ValueTemplate(pub(crate) Box<[Part]>);

#[derive(Debug)]
pub(crate) enum Part {
    Text(Str),
    Expression(Expr),
}

#[derive(Debug)]
pub(crate) struct Sort {
    pub(crate) select: Expr,
    pub(crate) data_type: Option<ValueTemplate>,
    pub(crate) order: Option<ValueTemplate>,
}

#[derive(Debug)]
pub(crate) enum Instruction {
    Text {
        text: Str,
        is_raw: bool,
    },
    ValueOf {
        select: Expr,
        is_raw: bool,
    },
    Literal {
        name: Name,
        declared: Vec<Declaration>,
        /// Attributes from attribute sets, which the element's own override.
        sets: Body,
        attributes: Box<[(Name, ValueTemplate)]>,
        body: Body,
    },
    Element {
        name: ValueTemplate,
        namespace: Option<ValueTemplate>,
        scope: Vec<Declaration>,
        body: Body,
    },
    Attribute {
        name: ValueTemplate,
        namespace: Option<ValueTemplate>,
        scope: Vec<Declaration>,
        body: Body,
    },
    Comment(Body),
    /// A processing instruction.
    Processing {
        name: ValueTemplate,
        body: Body,
    },
    Copy(Body),
    CopyOf(Expr),
    ApplyTemplates {
        select: Option<Expr>,
        mode: String,
        sorts: Box<[Sort]>,
        parameters: Box<[Binding]>,
    },
    CallTemplate {
        /// Position of the template, known when all templates are.
        template: usize,
        parameters: Box<[Binding]>,
    },
    ForEach {
        select: Expr,
        sorts: Box<[Sort]>,
        body: Body,
    },
    If {
        test: Expr,
        body: Body,
    },
    Choose {
        cases: Box<[(Expr, Body)]>,
        otherwise: Body,
    },
    Variable(Binding),
    Number(Numbering),
    Message {
        body: Body,
        terminates: bool,
    },
}

/// `xsl:number`.
#[derive(Debug)]
pub(crate) struct Numbering {
    pub(crate) value: Option<Expr>,
    pub(crate) level: Level,
    /// Patterns of the nodes that are counted; `None` for those like the current one.
    pub(crate) count: Option<Vec<Pattern>>,
    pub(crate) format: ValueTemplate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Level {
    Single,
    Multiple,
    Any,
}
