//! Evaluates `#jsonPath` and `#xpath`.

use tidegate_xpath::{TransformError, XPath, XPathValue};

use super::{
    evaluate::{EvalResult, Evaluator, PATTERN_STEPS, at_position, cost, null_error},
    node::{Node, PathSource, XPathResultType, XPathSource},
};
use crate::{
    error::{EvalErrorKind, truncate},
    json_path::JsonPath,
    value::Value,
};

/// Step cost of parsing an XML document.
const XPATH_STEPS: u32 = 5000;

impl Evaluator<'_> {
    pub(super) fn json_path(
        &mut self,
        at: usize,
        document: &Node,
        path: &PathSource,
    ) -> EvalResult {
        let document = self.eval(document)?;
        if self.is_accepted_null(&document) {
            return Ok(Value::Null);
        }
        self.charge(at, cost(&document))?;
        let computed;
        let path = match path {
            PathSource::Known(path) => path,
            PathSource::Computed(node) => {
                let source = self.eval(node)?.to_text().unwrap_or_default();
                self.charge(at, PATTERN_STEPS)?;
                computed = JsonPath::compile(&source).map_err(at_position(at))?;
                &computed
            }
        };
        let parsed = match &document {
            Value::Text(text) => self.scope.parsed_body(text),
            _ => None,
        };
        parsed
            .and_then(|body| body.json_document())
            .map_or_else(
                || path.read(&document),
                |parsed| path.read_parsed(parsed.root()),
            )
            .map_err(at_position(at))
    }

    pub(super) fn xpath(
        &mut self,
        at: usize,
        document: &Node,
        path: &XPathSource,
        result_type: XPathResultType,
    ) -> EvalResult {
        let document = self.eval(document)?;
        if self.is_accepted_null(&document) {
            return Ok(Value::Null);
        }
        let Some(document) = document.to_text().filter(|text| !text.trim().is_empty()) else {
            return Err(at_position(at)(null_error("#xpath".to_owned())));
        };
        self.charge(at, XPATH_STEPS)?;
        let computed;
        let path = match path {
            XPathSource::Known(path) => path,
            XPathSource::Computed(node) => {
                let source = self.eval(node)?.to_text().unwrap_or_default();
                computed = compile_xpath(&source).map_err(at_position(at))?;
                &computed
            }
        };
        let limits = &crate::limits::XPATH;
        let selected = match self.scope.parsed_body(&document) {
            Some(body) => path.evaluate_cached(&document, body.xml_tree(), limits),
            None => path.evaluate(&document, limits),
        };
        let selected = selected.map_err(|error| {
            at_position(at)(match error {
                TransformError::Limit(limit) => EvalErrorKind::Limit(limit),
                other => EvalErrorKind::Method(format!("#xpath: {other}")),
            })
        })?;
        self.has_missing_operand |=
            matches!(result_type, XPathResultType::Text | XPathResultType::Number)
                && matches!(&selected, XPathValue::Nodes(texts) if texts.is_empty());
        Ok(match (result_type, selected) {
            (XPathResultType::Text, selected) => selected.to_text().into(),
            (XPathResultType::Boolean, selected) => selected.to_boolean().into(),
            (XPathResultType::Number, selected) => selected.to_number().into(),
            (XPathResultType::Node, XPathValue::Nodes(texts)) => texts.into_iter().next().into(),
            (XPathResultType::Nodes, XPathValue::Nodes(texts)) => {
                Value::list(texts.into_iter().map(Value::from))
            }
            (XPathResultType::Node | XPathResultType::Nodes, _) => {
                let reason = "#xpath: the expression selects no nodes";
                return Err(at_position(at)(EvalErrorKind::Method(reason.to_owned())));
            }
        })
    }
}

pub(super) fn compile_xpath(source: &str) -> Result<XPath, EvalErrorKind> {
    XPath::compile(source).map_err(|error| EvalErrorKind::Unparsable {
        text: truncate(source.to_owned()),
        expected: format!("an XPath expression ({})", error.reason),
    })
}
