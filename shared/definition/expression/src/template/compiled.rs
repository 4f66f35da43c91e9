//! A compiled template and its evaluation.

use std::borrow::Cow;

use super::{
    document::{self, Escaping},
    split, url,
};
use crate::{
    error::{CompileError, EvalError, EvalErrorKind},
    limits::{SOURCE_BYTES_MAX, TEXT_BYTES_MAX},
    program::{Evaluator, Operand, Origin, Production, Program, SecretUse, is_missing},
    requirements::Requirements,
    scope::Scope,
    value::{Text, Value},
};

/// A compiled text with embedded expressions.
#[derive(Clone, Debug)]
pub struct Template {
    parts: Parts,
    needs: Requirements,
}

#[derive(Clone, Debug)]
enum Parts {
    Literal(Text),
    Whole(Program),
    Mixed(Box<[Part]>),
}

#[derive(Clone, Debug)]
enum Part {
    Literal(Text),
    Expression(Program),
}

/// A part of an evaluated text.
#[derive(Clone, Debug, PartialEq)]
pub enum Piece<'t> {
    /// Literal text of the template.
    Literal(&'t str),
    /// The result of an expression as text; `None` for null.
    Computed(Option<Text>),
}

/// The value of one literal or expression of a template.
#[derive(Clone, Debug)]
pub struct EvaluatedPart {
    /// The value, with its type.
    pub value: Value,
    /// `false` if the value is null, an empty collection, or made from one of these without a default.
    pub is_complete: bool,
}

impl Template {
    /// Compiles a text: literal parts are kept, each `{#…}`, `{(…)}` or `{T…}` becomes a program.
    ///
    /// # Errors
    /// Fails on the first expression that does not parse, names something that does not exist or
    /// passes a limit.
    pub fn compile(source: &str) -> Result<Self, CompileError> {
        if source.len() > SOURCE_BYTES_MAX {
            return Err(CompileError::new(
                SOURCE_BYTES_MAX,
                format!("a text of {} bytes", source.len()),
                format!("at most {SOURCE_BYTES_MAX} bytes"),
            ));
        }
        let mut parts = Vec::new();
        let mut needs = Requirements::NONE;
        for piece in split::pieces(source)? {
            parts.push(match piece {
                split::Piece::Literal(text) => Part::Literal(Text::from(text)),
                split::Piece::Expression { text, position } => {
                    let program = Program::compile(text, position)?;
                    needs |= program.needs();
                    Part::Expression(program)
                }
            });
        }
        let parts = match parts.len() {
            0 => Parts::Literal(Text::constant("")),
            1 => match parts.remove(0) {
                Part::Literal(text) => Parts::Literal(text),
                Part::Expression(program) => Parts::Whole(program),
            },
            _ => Parts::Mixed(parts.into()),
        };
        Ok(Self { parts, needs })
    }

    /// Finds parts that compile but fail for every request, such as an unsupported date pattern or
    /// character set.
    ///
    /// # Errors
    /// The first such part.
    pub fn lint(&self) -> Result<(), CompileError> {
        self.programs().try_for_each(Program::lint)
    }

    /// Returns `true` if the template has no expression.
    #[must_use]
    pub fn is_literal(&self) -> bool {
        matches!(self.parts, Parts::Literal(_))
    }

    /// Returns `true` if the template has more than one expression, or text beside one.
    #[must_use]
    pub fn is_mixed(&self) -> bool {
        matches!(self.parts, Parts::Mixed(_))
    }

    /// Returns the text if it has no expression.
    #[must_use]
    pub fn as_literal(&self) -> Option<&str> {
        match &self.parts {
            Parts::Literal(text) => Some(text),
            Parts::Whole(_) | Parts::Mixed(_) => None,
        }
    }

    /// Returns the bodies that must be buffered before evaluation.
    #[must_use]
    pub fn needs(&self) -> Requirements {
        self.needs
    }

    /// Returns `true` if any expression uses `#variable`.
    #[must_use]
    pub fn mentions(&self, variable: &str) -> bool {
        self.programs().any(|program| program.mentions(variable))
    }

    /// Returns each use of a variable, with the name of its first property if that is constant.
    pub fn variables(&self) -> impl Iterator<Item = (&str, Option<&str>)> {
        self.programs().flat_map(Program::paths)
    }

    /// Returns each use of `#secrets`; for a malformed one, what was expected.
    #[must_use]
    pub fn secrets(&self) -> Vec<Result<SecretUse, String>> {
        let mut uses = Vec::new();
        self.programs()
            .for_each(|program| program.collect_secrets(&mut uses));
        uses
    }

    /// Returns the text outside the expressions.
    pub fn literals(&self) -> impl Iterator<Item = &str> {
        let literals = self.split_parts().1.iter().filter_map(|part| match part {
            Part::Literal(text) => Some(text.as_str()),
            Part::Expression(_) => None,
        });
        self.as_literal().into_iter().chain(literals)
    }

    /// Returns the only expression, or the parts of a mixed template.
    fn split_parts(&self) -> (Option<&Program>, &[Part]) {
        match &self.parts {
            Parts::Literal(_) => (None, &[][..]),
            Parts::Whole(program) => (Some(program), &[][..]),
            Parts::Mixed(parts) => (None, &**parts),
        }
    }

    fn programs(&self) -> impl Iterator<Item = &Program> {
        let (whole, parts) = self.split_parts();
        let programs = parts.iter().filter_map(|part| match part {
            Part::Literal(_) => None,
            Part::Expression(program) => Some(program),
        });
        whole.into_iter().chain(programs)
    }

    /// Evaluates the text; a whole expression keeps its type.
    ///
    /// # Errors
    /// Fails if an expression meets a value it cannot work with, or a limit.
    pub fn evaluate(&self, scope: &dyn Scope) -> Result<Value, EvalError> {
        match &self.parts {
            Parts::Literal(text) => Ok(Value::Text(text.clone())),
            Parts::Whole(program) => Evaluator::new(scope).run(program),
            Parts::Mixed(parts) => evaluate_mixed(parts, scope).map(Value::from),
        }
    }

    /// Evaluates the template and converts the result to text; returns `None` for null.
    ///
    /// A literal costs nothing.
    ///
    /// # Errors
    /// As [`Template::evaluate`].
    pub fn evaluate_text(&self, scope: &dyn Scope) -> Result<Option<Cow<'_, str>>, EvalError> {
        match &self.parts {
            Parts::Literal(text) => Ok(Some(Cow::Borrowed(text))),
            Parts::Whole(program) => {
                let value = Evaluator::new(scope).run(program)?;
                Ok(value
                    .to_text()
                    .map(|text| Cow::Owned(text.as_str().to_owned())))
            }
            Parts::Mixed(parts) => evaluate_mixed(parts, scope).map(|text| Some(Cow::Owned(text))),
        }
    }

    /// Evaluates a URL, in which a value from the request stays in the part where the template puts it.
    /// Returns `None` for null.
    ///
    /// # Errors
    /// As [`Template::evaluate`], and if such a value would leave the host name, has a dot segment, or leaves a segment empty.
    pub fn evaluate_url(&self, scope: &dyn Scope) -> Result<Option<Cow<'_, str>>, EvalError> {
        if let Some(text) = self.as_literal() {
            return Ok(Some(Cow::Borrowed(text)));
        }
        let url = self.operands(scope)?.map(url::join);
        let url = url
            .transpose()
            .map_err(|kind| EvalError { position: 0, kind })?;
        Ok(url.map(Cow::Owned))
    }

    /// Evaluates a document, in which no computed value can change the structure that the literals give it.
    /// Returns `None` for null.
    ///
    /// # Errors
    /// As [`Template::evaluate`].
    pub fn evaluate_document(
        &self,
        scope: &dyn Scope,
        escaping: Escaping,
    ) -> Result<Option<Cow<'_, str>>, EvalError> {
        if escaping == Escaping::None || self.is_literal() {
            return self.evaluate_text(scope);
        }
        let operands = self.operands(scope)?;
        Ok(operands.map(|mut operands| {
            operands.retain(|operand| !operand.text.is_empty());
            Cow::Owned(document::join(&operands, escaping))
        }))
    }

    /// Returns the texts that make up the result, also the empty ones; `None` for null.
    fn operands(&self, scope: &dyn Scope) -> Result<Option<Vec<Operand>>, EvalError> {
        let mut evaluator = Evaluator::new(scope);
        let mut operands = Vec::new();
        let error = |kind| EvalError { position: 0, kind };
        let literal = |text: &Text| Operand {
            text: text.clone(),
            origin: Origin::Definition,
            production: Production::Literal,
        };
        match &self.parts {
            Parts::Literal(text) => operands.push(literal(text)),
            Parts::Whole(program) => {
                if !evaluator.operands(program, &mut operands)? {
                    return Ok(None);
                }
            }
            Parts::Mixed(parts) => {
                let mut length = 0;
                for part in parts {
                    let start = operands.len();
                    match part {
                        Part::Literal(text) => operands.push(literal(text)),
                        Part::Expression(program) => {
                            evaluator.operands(program, &mut operands)?;
                        }
                    }
                    length += operands[start..]
                        .iter()
                        .map(|operand| operand.text.len())
                        .sum::<usize>();
                    if length > TEXT_BYTES_MAX {
                        return Err(error(EvalErrorKind::Limit("length of text")));
                    }
                }
            }
        }
        Ok(Some(operands))
    }

    /// Evaluates each literal part and each expression when the iterator reaches it. Values keep their types, and the caller
    /// must limit their total size.
    pub fn evaluate_parts(
        &self,
        scope: &dyn Scope,
    ) -> impl Iterator<Item = Result<EvaluatedPart, EvalError>> {
        let (whole, parts) = self.split_parts();
        let mut evaluator = Evaluator::new(scope);
        (0..parts.len().max(1)).map(move |index| {
            evaluator.has_missing_operand = false;
            let value = match (whole, parts.get(index)) {
                (Some(program), _) | (None, Some(Part::Expression(program))) => {
                    evaluator.run(program)?
                }
                (None, Some(Part::Literal(text))) => Value::Text(text.clone()),
                (None, None) => self.evaluate(scope)?,
            };
            let is_complete = !evaluator.has_missing_operand && !is_missing(&value);
            Ok(EvaluatedPart { value, is_complete })
        })
    }

    /// Evaluates the template piece by piece, for callers that treat characters as special only in
    /// literal text, such as wildcards in a pattern.
    ///
    /// # Errors
    /// As [`Template::evaluate`].
    pub fn evaluate_pieces(&self, scope: &dyn Scope) -> Result<Vec<Piece<'_>>, EvalError> {
        let mut evaluator = Evaluator::new(scope);
        let mut computed = |program| Ok(Piece::Computed(evaluator.run(program)?.to_text()));
        match &self.parts {
            Parts::Literal(text) => Ok(vec![Piece::Literal(text)]),
            Parts::Whole(program) => Ok(vec![computed(program)?]),
            Parts::Mixed(parts) => parts
                .iter()
                .map(|part| match part {
                    Part::Literal(text) => Ok(Piece::Literal(text)),
                    Part::Expression(program) => computed(program),
                })
                .collect(),
        }
    }
}

fn evaluate_mixed(parts: &[Part], scope: &dyn Scope) -> Result<String, EvalError> {
    let mut evaluator = Evaluator::new(scope);
    let mut out = String::new();
    for part in parts {
        match part {
            Part::Literal(text) => out.push_str(text),
            Part::Expression(program) => {
                let value = evaluator.run(program)?;
                if let Some(text) = value.to_text() {
                    out.push_str(&text);
                }
            }
        }
        if out.len() > TEXT_BYTES_MAX {
            return Err(EvalError {
                position: 0,
                kind: EvalErrorKind::Limit("length of text"),
            });
        }
    }
    Ok(out)
}
