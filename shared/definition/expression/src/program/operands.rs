//! Evaluates a program into the texts that it joins, each with its origin.

use super::{
    compiled::Program,
    evaluate::Evaluator,
    node::{ChainStep, Kind, Node, Steps},
    operators::apply,
};
use crate::{
    error::EvalError,
    scope::Segment,
    syntax::BinaryOp,
    value::{Text, Value},
};

/// Where a text comes from. A text with several origins has the last of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    /// The definition or its environment.
    Definition,
    /// A group of a path pattern.
    Group,
    /// The request's path or URI.
    Target,
    /// Any other value, which may be percent-encoded already.
    Other,
    /// A claim, which is not percent-encoded.
    Claim,
}

/// How a text was made, which decides whether a document escapes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Production {
    /// It is written in the template.
    Literal,
    /// `#xmlEscape` has returned it.
    XmlEscaped,
    /// Any other expression has.
    Computed,
}

/// One of the joined texts.
pub(crate) struct Operand {
    pub(crate) text: Text,
    pub(crate) origin: Origin,
    pub(crate) production: Production,
}

impl Evaluator<'_> {
    /// Appends the operands that make up the program's result, and returns whether it has a value. Null is one empty operand.
    pub(crate) fn operands(
        &mut self,
        program: &Program,
        out: &mut Vec<Operand>,
    ) -> Result<bool, EvalError> {
        let result = self.split(&program.root, out);
        let is_null = self.redacted(result)?.is_null();
        if is_null && let Some(operand) = out.last_mut() {
            operand.text = Text::constant("");
        }
        Ok(!is_null)
    }

    /// Evaluates a node as `eval` does. A value that is not text is one operand.
    fn split(&mut self, node: &Node, out: &mut Vec<Operand>) -> Result<Value, EvalError> {
        let start = out.len();
        let value = match &node.kind {
            Kind::Ternary {
                condition,
                then,
                otherwise,
            } => {
                let chosen = if self.boolean(condition)? {
                    then
                } else {
                    otherwise
                };
                return self.split(chosen, out);
            }
            Kind::Elvis { value, otherwise } => {
                let value = self.split(value, out)?;
                if !value.is_null() && value.as_text() != Some("") {
                    return Ok(value);
                }
                out.truncate(start);
                return self.split(otherwise, out);
            }
            Kind::Binary {
                op: BinaryOp::Add,
                left,
                right,
            } => {
                let sum = apply(
                    BinaryOp::Add,
                    &self.split(left, out)?,
                    &self.split(right, out)?,
                );
                match sum.map_err(|kind| EvalError {
                    position: node.at,
                    kind,
                })? {
                    text @ Value::Text(_) => return Ok(text),
                    number => number,
                }
            }
            _ => self.eval(node)?,
        };
        out.truncate(start);
        out.push(Operand {
            text: value.to_text().unwrap_or(Text::constant("null")),
            origin: origin(node),
            production: match node.kind {
                Kind::Constant(_) => Production::Literal,
                Kind::XmlEscape(_) => Production::XmlEscaped,
                _ => Production::Computed,
            },
        });
        Ok(value)
    }
}

fn origin(node: &Node) -> Origin {
    let of_children = || {
        node.children()
            .into_iter()
            .map(origin)
            .max()
            .unwrap_or(Origin::Definition)
    };
    match &node.kind {
        Kind::Path { variable, steps } => match (&**variable, steps.first_key()) {
            ("api" | "properties" | "dictionaries" | "endpoints" | "node", _) => Origin::Definition,
            ("group" | "groupName", _) => Origin::Group,
            ("request", Some("uri" | "path" | "pathInfo" | "contextPath")) => Origin::Target,
            ("context", _) if reads_claims(steps) => Origin::Claim,
            _ => Origin::Other,
        },
        // A key only chooses among the values.
        Kind::Secret(_) => Origin::Definition,
        Kind::Index { target, .. } => origin(target),
        Kind::Call { target, method, .. } if method.name() == "get" => origin(target),
        // These may have encoded the claim.
        Kind::Static { .. } => of_children().min(Origin::Other),
        Kind::Call { method, .. } if method.name().starts_with("replace") => {
            of_children().min(Origin::Other)
        }
        _ => of_children(),
    }
}

fn reads_claims(steps: &Steps) -> bool {
    let holds_claims = |step: &Segment| {
        matches!(
            step.as_key(),
            Some(
                "jwt.claims"
                    | "oidc.claims"
                    | "oauth.payload"
                    | "openid.userinfo.payload"
                    | "user"
                    | "gravitee.attribute.user"
            )
        )
    };
    match steps {
        Steps::Known(steps) => steps.get(1).is_some_and(holds_claims),
        Steps::Computed(steps) => {
            matches!(steps.get(1), Some(ChainStep::Known(step)) if holds_claims(step))
        }
    }
}
