//! Values of expressions and their conversions (XPath 1.0 §4).

use std::rc::Rc;

use crate::number;
use crate::tree::NodeRef;

/// The result of an expression.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "named as in XPath 1.0")]
pub enum Value {
    /// In document order, each node once.
    Nodes(Rc<Vec<NodeRef>>),
    /// A result tree fragment, by document number.
    Fragment(u32),
    Text(Rc<str>),
    Number(f64),
    Boolean(bool),
}

impl Value {
    /// Creates a string value.
    pub fn text(text: impl Into<Rc<str>>) -> Self {
        Self::Text(text.into())
    }

    /// Creates a node-set from distinct nodes in document order.
    pub fn nodes(nodes: Vec<NodeRef>) -> Self {
        Self::Nodes(Rc::new(nodes))
    }
}

/// Parses a number (XPath 1.0 §4.4), or returns NaN.
pub fn to_number(text: &str) -> f64 {
    let text = text.trim_matches([' ', '\t', '\r', '\n']);
    let digits = text.trim_prefix('-');
    let is_number = digits.bytes().any(|byte| byte.is_ascii_digit())
        && digits
            .bytes()
            .all(|byte| byte.is_ascii_digit() || byte == b'.')
        && digits.matches('.').count() <= 1;
    if is_number {
        text.parse().unwrap_or(f64::NAN)
    } else {
        f64::NAN
    }
}

/// The text of a number (XPath 1.0 §4.2).
pub(crate) fn from_number(number: f64) -> String {
    number::plain(number)
}
