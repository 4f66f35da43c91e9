//! Parses the directives that assign, switch and change settings.

use super::blocks::{End, Parser, error};
use crate::{
    SyntaxError,
    builtins::snake_case,
    expression::{Parser as ExpressionParser, parse_expression},
    formats::Setting,
    number::Operator,
    tree::{Branch, Expression, Node},
};

/// The operators of `+=` and the like.
const COMPOUND: [(&str, Operator); 5] = [
    ("+", Operator::Plus),
    ("-", Operator::Minus),
    ("*", Operator::Times),
    ("/", Operator::Divide),
    ("%", Operator::Remainder),
];

impl Parser<'_> {
    pub(crate) fn assign(
        &mut self,
        line: usize,
        inside: &str,
        end: &str,
        nodes: &mut Vec<Node>,
    ) -> Result<(), SyntaxError> {
        let mut parser = ExpressionParser::new(inside, line)?;
        let mut target = parser.name()?;
        if parser.is_at_end() {
            nodes.push(Node::Capture(target, self.block(&[end])?.0));
            return Ok(());
        }
        loop {
            let value = assigned(&mut parser, Expression::Variable(target.clone()))?;
            nodes.push(Node::Assign(target, value));
            parser.take_symbol(",")?;
            if parser.is_at_end() {
                return Ok(());
            }
            target = parser.name()?;
        }
    }

    pub(crate) fn switch(&mut self, line: usize, inside: &str) -> Result<Node, SyntaxError> {
        const ENDS: &[&str] = &["case", "default", "/#switch"];
        let value = parse_expression(inside, line)?;
        let (before, mut end) = self.block(ENDS)?;
        if !before
            .iter()
            .all(|node| matches!(node, Node::Text(text) if text.trim().is_empty()))
        {
            return Err(error(
                line,
                "content before the first case",
                "<#case> or <#default>",
            ));
        }
        let mut cases = Vec::new();
        self.switches += 1;
        while let Some(End {
            line,
            name: name @ ("case" | "default"),
            inside,
        }) = end
        {
            let condition = (name == "case")
                .then(|| parse_expression(inside, line))
                .transpose()?;
            let (body, next) = self.block(ENDS)?;
            cases.push(Branch { condition, body });
            end = next;
        }
        self.switches -= 1;
        Ok(Node::Switch(value, cases))
    }

    /// `<@compress>`, with or without `single_line`.
    pub(crate) fn compress(&mut self, line: usize, inside: &str) -> Result<Node, SyntaxError> {
        let is_single_line = match inside.replace(' ', "").as_str() {
            "" | "single_line=false" => false,
            "single_line=true" => true,
            _ => {
                return Err(error(
                    line,
                    &format!("<@compress {inside}>"),
                    "single_line=true",
                ));
            }
        };
        Ok(Node::Compress(
            self.block(&["/@compress"])?.0,
            is_single_line,
        ))
    }
}

/// Parses `= value`, `+= value` and the like, `++` or `--`, and returns the new value of `target`.
fn assigned(
    parser: &mut ExpressionParser<'_>,
    target: Expression,
) -> Result<Expression, SyntaxError> {
    for (symbol, operator) in COMPOUND {
        if parser.take_symbol(symbol)? {
            let operand = if matches!(symbol, "+" | "-") && parser.take_symbol(symbol)? {
                Expression::Integer(1)
            } else {
                parser.expect("=")?;
                parser.expression()?
            };
            return Ok(Expression::Binary(
                operator,
                Box::new(target),
                Box::new(operand),
            ));
        }
    }
    parser.expect("=")?;
    parser.expression()
}

pub(crate) fn setting(line: usize, inside: &str) -> Result<Node, SyntaxError> {
    let mut parser = ExpressionParser::new(inside, line)?;
    let name = snake_case(&parser.name()?);
    parser.expect("=")?;
    let Expression::Text(value) = parser.expression()? else {
        return Err(error(
            line,
            &format!("a computed value of the setting {name}"),
            "a string literal",
        ));
    };
    parser.end()?;
    Setting::parse(&name, &value)
        .map(Node::Setting)
        .map_err(|expected| error(line, &format!("the setting {name}={:?}", &*value), expected))
}
