//! Standalone XPath expressions: compiled once, evaluated on document text.
//!
//! An expression declares no namespaces: `a` matches that local name in any namespace, and `p:a`
//! matches elements written with the prefix `p`.

use std::{cell::OnceCell, sync::Arc};

use crate::error::{CompileError, TransformError};
use crate::limits::{Limits, WorkBudget};
use crate::number::DecimalSymbols;
use crate::tree::{self, Document, Name, NodeRef, Str};
use crate::{Context, Environment, Expr, Value, to_number};

/// A compiled expression.
#[derive(Clone, Debug)]
pub struct XPath {
    expression: Expr,
}

/// Keeps the tree of one document from its first evaluation for later ones.
#[derive(Clone, Debug, Default)]
pub struct TreeCache(OnceCell<Arc<Document>>);

/// The result of an XPath expression.
#[derive(Clone, Debug, PartialEq)]
pub enum XPathValue {
    /// The texts of the nodes, in document order.
    Nodes(Vec<String>),
    /// A text.
    Text(String),
    /// A number.
    Number(f64),
    /// A boolean.
    Boolean(bool),
}

impl XPath {
    /// Compiles an XPath 1.0 expression.
    ///
    /// # Errors
    /// The expression is invalid or unsupported.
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
    /// The text is not well-formed XML, or a limit was reached.
    pub fn evaluate(&self, document: &str, limits: &Limits) -> Result<XPathValue, TransformError> {
        self.evaluate_cached(document, &TreeCache::default(), limits)
    }

    /// Like [`Self::evaluate`], but parses the document only if `cache`, which must belong to it, is empty.
    ///
    /// # Errors
    /// The text is not well-formed XML, or a limit was reached.
    pub fn evaluate_cached(
        &self,
        document: &str,
        cache: &TreeCache,
        limits: &Limits,
    ) -> Result<XPathValue, TransformError> {
        let work = WorkBudget::new(limits);
        let document = match cache.0.get() {
            Some(parsed) => parsed,
            None => {
                let parsed = tree::parse(document, &|_| true, &work)?;
                cache.0.get_or_init(|| Arc::new(parsed))
            }
        };
        let query = Query {
            work,
            document: Arc::clone(document),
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
                XPathValue::Nodes(texts)
            }
            Value::Number(number) => XPathValue::Number(number),
            Value::Boolean(flag) => XPathValue::Boolean(flag),
            text @ (Value::Text(_) | Value::Fragment(_)) => {
                XPathValue::Text(text.to_text(&query)?.to_string())
            }
        })
    }
}

impl XPathValue {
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

    /// Converts to a number (XPath 1.0 §4.4), which may be NaN.
    #[must_use]
    pub fn to_number(&self) -> f64 {
        match self {
            Self::Number(number) => *number,
            Self::Boolean(flag) => f64::from(u8::from(*flag)),
            Self::Nodes(_) | Self::Text(_) => to_number(&self.to_text()),
        }
    }

    /// Converts to a boolean (XPath 1.0 §4.3).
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

/// Returns the names before single colons. False matches inside string literals are harmless.
fn prefixes(source: &str) -> impl Iterator<Item = &str> {
    source.match_indices(':').filter_map(|(colon, _)| {
        let (before, remaining) = source.split_at(colon);
        if remaining.starts_with("::") || before.ends_with(':') {
            return None;
        }
        let is_part = |c: char| c.is_alphanumeric() || matches!(c, '_' | '-' | '.');
        let prefix = before.rsplit(|c| !is_part(c)).next()?;
        (!prefix.is_empty()).then_some(prefix)
    })
}

/// One evaluation.
struct Query {
    work: WorkBudget,
    document: Arc<Document>,
}

impl Environment for Query {
    fn charge(&self, steps: u64) -> Result<(), TransformError> {
        self.work.charge(steps)
    }

    fn document(&self, number: u32) -> Option<Arc<Document>> {
        (number == 0).then(|| Arc::clone(&self.document))
    }

    /// `uri` is the prefix in the expression, since [`XPath::compile`] binds each prefix to itself.
    fn is_in_namespace(&self, name: &Name, uri: &str) -> bool {
        uri.is_empty() || *name.prefix == *uri
    }

    fn variable(&self, name: &Name) -> Result<Value, TransformError> {
        let reason = format!("the variable ${} has no value", name.qualified_name());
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

    fn decimal_symbols(&self, name: Option<&str>) -> Result<DecimalSymbols, TransformError> {
        match name {
            None => Ok(DecimalSymbols::default()),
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
    fn check(source: &str, expected: &XPathValue) {
        let found = XPath::compile(source)
            .unwrap()
            .evaluate(ORDER, &Limits::default());
        assert_eq!(found.as_ref(), Ok(expected), "{source}");
    }

    #[test]
    fn a_long_chain_of_operators_needs_no_stack() {
        check(
            &format!("1{}", "+1".repeat(30_000)),
            &XPathValue::Number(30_001.0),
        );
        check(
            &format!("count(/*{})", "|/*".repeat(20_000)),
            &XPathValue::Number(1.0),
        );
    }

    #[test]
    fn nested_operators_are_rejected_before_they_overflow_the_stack() {
        let nested =
            |levels| "0 or 1 and 1 = 1 * -number(".repeat(levels) + "1" + &" * -1)".repeat(levels);
        check(&nested(49), &XPathValue::Boolean(false));
        let error = XPath::compile(&nested(51)).unwrap_err();
        assert!(
            error.to_string().contains("more than 200 nested operators"),
            "{error}"
        );
    }

    #[test]
    fn a_name_without_a_prefix_matches_in_every_namespace() {
        let nodes =
            |texts: &[&str]| XPathValue::Nodes(texts.iter().map(|&text| text.to_owned()).collect());
        check("/order/item", &nodes(&["tea", "cake"]));
        check(".//item[@price > 3]", &nodes(&["cake"]));
        check("//s:note | /order/@id", &nodes(&["7", "now"]));
        check("/order/note", &nodes(&["now"]));
        check("//s:item | //t:note", &nodes(&[]));
        check("//*[namespace-uri() = 'urn:s']", &nodes(&["now"]));
        check("//*[local-name() = 'note']", &nodes(&["now"]));
        check("sum(//item/@price)", &XPathValue::Number(6.5));
        check("count(//item) = 2", &XPathValue::Boolean(true));
        check(
            "concat('a:', name(/*))",
            &XPathValue::Text("a:order".to_owned()),
        );
        check("/order/child::item[1]", &nodes(&["tea"]));
    }

    #[test]
    fn a_node_set_is_ordered_against_a_boolean_as_a_boolean() {
        check("//@price > true()", &XPathValue::Boolean(false));
        check("//item >= true()", &XPathValue::Boolean(true));
        check("true() > //none", &XPathValue::Boolean(true));
    }

    #[test]
    fn results_convert_as_xpath_says() {
        let nodes = XPathValue::Nodes(vec!["35".to_owned(), "36".to_owned()]);
        assert_eq!(
            (
                nodes.to_text().as_str(),
                nodes.to_number(),
                nodes.to_boolean()
            ),
            ("35", 35.0, true)
        );
        let none = XPathValue::Nodes(Vec::new());
        assert!(none.to_text().is_empty() && none.to_number().is_nan() && !none.to_boolean());
    }

    #[test]
    fn rejects_malformed_input_and_excessive_work() {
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
