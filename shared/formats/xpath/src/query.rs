//! XPath expressions on their own: compiled once, evaluated on the text of a document.
//!
//! An expression declares no namespaces: `a` finds elements of that local name in any namespace, and `p:a` those that the
//! document writes with the prefix `p`.

use std::rc::Rc;

use crate::error::{CompileError, TransformError};
use crate::limits::{Limits, Work};
use crate::number::Signs;
use crate::tree::{self, Document, Name, NodeRef, Str};
use crate::{Context, Expr, Machine, Value, to_number};

/// A compiled expression.
#[derive(Clone, Debug)]
pub struct XPath {
    expression: Expr,
}

/// What an expression selects or computes.
#[derive(Clone, Debug, PartialEq)]
pub enum Selected {
    /// The texts of the nodes, in document order.
    Nodes(Vec<String>),
    /// A text.
    Text(String),
    /// A number.
    Number(f64),
    /// A truth value.
    Boolean(bool),
}

impl XPath {
    /// Compiles an expression of XPath 1.0.
    ///
    /// # Errors
    /// Says what does not parse or is not supported.
    pub fn compile(source: &str) -> Result<Self, CompileError> {
        let namespaces: Vec<(Str, Str)> = prefixes(source)
            .map(|prefix| (Str::from(prefix), Str::from(prefix)))
            .collect();
        match crate::compile(source, &namespaces) {
            Ok(expression) => Ok(Self { expression }),
            Err(reason) => Err(CompileError::new("XPath", reason)),
        }
    }

    /// Evaluates the expression at the root of a document.
    ///
    /// # Errors
    /// The text is no XML, or a bound was reached.
    pub fn evaluate(&self, document: &str, limits: &Limits) -> Result<Selected, TransformError> {
        let work = Work::new(limits);
        let document = tree::parse(document, &|_| true, &work)?;
        let query = Query {
            work,
            document: Rc::new(document),
        };
        let root = Context::at(NodeRef {
            document: 0,
            index: 0,
        });
        Ok(match self.expression.evaluate(&root, &query)? {
            Value::Nodes(nodes) => {
                let mut texts = Vec::new();
                let mut bytes = 0;
                for node in nodes.iter() {
                    let text = Value::nodes(vec![*node]).to_text(&query)?;
                    bytes += text.len();
                    if bytes > limits.bytes {
                        return Err(TransformError::Limit("size of the result"));
                    }
                    texts.push(text.to_string());
                }
                Selected::Nodes(texts)
            }
            Value::Number(number) => Selected::Number(number),
            Value::Boolean(flag) => Selected::Boolean(flag),
            text @ (Value::Text(_) | Value::Fragment(_)) => {
                Selected::Text(text.to_text(&query)?.to_string())
            }
        })
    }
}

impl Selected {
    /// As text (XPath 1.0 §4.2): that of the first node, empty if there is none.
    #[must_use]
    pub fn to_text(&self) -> String {
        match self {
            Self::Nodes(texts) => texts.first().cloned().unwrap_or_default(),
            Self::Text(text) => text.clone(),
            Self::Number(number) => crate::number::plain(*number),
            Self::Boolean(flag) => flag.to_string(),
        }
    }

    /// As a number (XPath 1.0 §4.4), which may be none.
    #[must_use]
    pub fn to_number(&self) -> f64 {
        match self {
            Self::Number(number) => *number,
            Self::Boolean(flag) => f64::from(u8::from(*flag)),
            Self::Nodes(_) | Self::Text(_) => to_number(&self.to_text()),
        }
    }

    /// As a truth value (XPath 1.0 §4.3).
    #[must_use]
    pub fn to_boolean(&self) -> bool {
        match self {
            Self::Nodes(texts) => !texts.is_empty(),
            Self::Text(text) => !text.is_empty(),
            Self::Number(number) => *number != 0.0 && !number.is_nan(),
            Self::Boolean(flag) => *flag,
        }
    }
}

/// Names in front of a colon that is no axis; one within a text does no harm.
fn prefixes(source: &str) -> impl Iterator<Item = &str> {
    source.match_indices(':').filter_map(|(colon, _)| {
        let (before, behind) = source.split_at(colon);
        if behind.starts_with("::") || before.ends_with(':') {
            return None;
        }
        let is_part = |c: char| c.is_alphanumeric() || matches!(c, '_' | '-' | '.');
        let prefix = before.rsplit(|c| !is_part(c)).next()?;
        (!prefix.is_empty()).then_some(prefix)
    })
}

/// One evaluation.
struct Query {
    work: Work,
    document: Rc<Document>,
}

impl Machine for Query {
    fn charge(&self, steps: u64) -> Result<(), TransformError> {
        self.work.charge(steps)
    }

    fn document(&self, number: u32) -> Option<Rc<Document>> {
        (number == 0).then(|| Rc::clone(&self.document))
    }

    /// `uri` is the prefix in the expression, since [`XPath::compile`] binds each prefix to itself.
    fn is_in_namespace(&self, name: &Name, uri: &str) -> bool {
        uri.is_empty() || *name.prefix == *uri
    }

    fn variable(&self, name: &Name) -> Result<Value, TransformError> {
        let reason = format!("the variable ${} has no value", name.written());
        Err(TransformError::Dynamic(reason))
    }

    fn key(
        &self,
        name: &str,
        _value: &str,
        _context: &Context,
    ) -> Result<Vec<NodeRef>, TransformError> {
        Err(TransformError::Dynamic(format!("there is no key {name}")))
    }

    fn signs(&self, name: Option<&str>) -> Result<Signs, TransformError> {
        match name {
            None => Ok(Signs::default()),
            Some(name) => Err(TransformError::Dynamic(format!(
                "there is no decimal format {name}"
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORDER: &str = r#"<?xml version="1.0"?><order xmlns="urn:o" id="7"><item price="2.5">tea</item>
        <item price="4">cake</item><s:note xmlns:s="urn:s">now</s:note></order>"#;

    #[track_caller]
    fn check(source: &str, expected: &Selected) {
        let found = XPath::compile(source)
            .unwrap()
            .evaluate(ORDER, &Limits::default());
        assert_eq!(found.as_ref(), Ok(expected), "{source}");
    }

    #[test]
    fn a_name_without_a_prefix_matches_in_every_namespace() {
        let nodes =
            |texts: &[&str]| Selected::Nodes(texts.iter().map(|&text| text.to_owned()).collect());
        check("/order/item", &nodes(&["tea", "cake"]));
        check(".//item[@price > 3]", &nodes(&["cake"]));
        check("//s:note | /order/@id", &nodes(&["7", "now"]));
        check("/order/note", &nodes(&["now"]));
        check("//s:item | //t:note", &nodes(&[]));
        check("//*[namespace-uri() = 'urn:s']", &nodes(&["now"]));
        check("//*[local-name() = 'note']", &nodes(&["now"]));
        check("sum(//item/@price)", &Selected::Number(6.5));
        check("count(//item) = 2", &Selected::Boolean(true));
        check(
            "concat('a:', name(/*))",
            &Selected::Text("a:order".to_owned()),
        );
        check("/order/child::item[1]", &nodes(&["tea"]));
    }

    #[test]
    fn a_node_set_is_ordered_against_a_boolean_as_a_boolean() {
        check("//@price > true()", &Selected::Boolean(false));
        check("//item >= true()", &Selected::Boolean(true));
        check("true() > //none", &Selected::Boolean(true));
    }

    #[test]
    fn results_convert_as_xpath_says() {
        let nodes = Selected::Nodes(vec!["35".to_owned(), "36".to_owned()]);
        assert_eq!(
            (
                nodes.to_text().as_str(),
                nodes.to_number(),
                nodes.to_boolean()
            ),
            ("35", 35.0, true)
        );
        let none = Selected::Nodes(Vec::new());
        assert!(none.to_text().is_empty() && none.to_number().is_nan() && !none.to_boolean());
    }

    #[test]
    fn broken_texts_and_endless_work_are_errors() {
        assert!(XPath::compile("//[").is_err());
        assert!(XPath::compile("document('x')").is_err());
        let path = XPath::compile("//a[count(//a[count(//a) > 1]) > 1]").unwrap();
        assert!(matches!(
            path.evaluate("<a>", &Limits::default()),
            Err(TransformError::Source(_))
        ));
        let wide = format!("<a>{}</a>", "<a/>".repeat(5_000));
        let outcome = path.evaluate(&wide, &Limits::default());
        assert!(
            matches!(outcome, Err(TransformError::Limit(_))),
            "{outcome:?}"
        );
        let few = Limits {
            steps: 1_000,
            ..Limits::default()
        };
        let unclosed = format!("<a>{}", "<a/>".repeat(5_000));
        assert_eq!(
            XPath::compile("1").unwrap().evaluate(&unclosed, &few),
            Err(TransformError::Limit("work")),
            "reading counts"
        );
        assert!(
            XPath::compile("$x")
                .unwrap()
                .evaluate("<a/>", &Limits::default())
                .is_err()
        );
    }
}
