//! Function calls.

use std::rc::Rc;

use super::expression::{ancestors, dynamic_error, new_string, string_value};
use crate::{
    Expr, Function, Value,
    error::{TransformError, TransformResult},
    evaluate::{Context, Environment},
    number,
    tree::{Kind, NodeRef},
    value::to_number,
};

/// The namespace of `xml:lang`.
const XML: &str = "http://www.w3.org/XML/1998/namespace";

/// A function call with its evaluation context.
pub(crate) struct Call<'a> {
    pub(crate) function: Function,
    pub(crate) arguments: &'a [Expr],
    pub(crate) context: &'a Context,
    pub(crate) env: &'a dyn Environment,
}

fn flag(value: bool) -> TransformResult<Value> {
    Ok(Value::Boolean(value))
}

#[expect(clippy::cast_precision_loss, reason = "counts are small")]
fn count(value: usize) -> TransformResult<Value> {
    Ok(Value::Number(value as f64))
}

impl Call<'_> {
    fn argument(&self, index: usize) -> TransformResult<&Expr> {
        let argument = self.arguments.get(index);
        argument.ok_or_else(|| dynamic_error("an argument is missing"))
    }

    /// Returns an argument as text; defaults to the context node.
    fn text(&self, index: usize) -> TransformResult<Rc<str>> {
        match self.arguments.get(index) {
            Some(argument) => argument.text(self.context, self.env),
            None => string_value(self.context.node, self.env),
        }
    }

    /// Returns an argument as a number; defaults to the context node.
    fn number(&self, index: usize) -> TransformResult<f64> {
        match self.arguments.get(index) {
            Some(argument) => argument.number(self.context, self.env),
            None => Ok(to_number(&string_value(self.context.node, self.env)?)),
        }
    }

    fn boolean(&self, index: usize) -> TransformResult<bool> {
        self.argument(index)?.boolean(self.context, self.env)
    }

    fn nodes(&self, index: usize) -> TransformResult<Rc<Vec<NodeRef>>> {
        self.argument(index)?.nodes(self.context, self.env)
    }

    /// The first node of the first argument; the context node if that is left out.
    fn first_node(&self) -> TransformResult<Option<NodeRef>> {
        match self.arguments.first() {
            Some(argument) => Ok(argument.nodes(self.context, self.env)?.first().copied()),
            None => Ok(Some(self.context.node)),
        }
    }

    pub(crate) fn value(&self) -> TransformResult<Value> {
        match self.function {
            Function::Last => count(self.context.size),
            Function::Position => count(self.context.position),
            Function::True => flag(true),
            Function::False => flag(false),
            Function::Count => count(self.nodes(0)?.len()),
            Function::Boolean => flag(self.boolean(0)?),
            Function::Not => flag(!self.boolean(0)?),
            Function::Number => Ok(Value::Number(self.number(0)?)),
            Function::Floor => Ok(Value::Number(self.number(0)?.floor())),
            Function::Ceiling => Ok(Value::Number(self.number(0)?.ceil())),
            Function::Round => Ok(Value::Number((self.number(0)? + 0.5).floor())),
            Function::Sum => {
                let mut sum = 0.0;
                for node in self.nodes(0)?.iter() {
                    sum += to_number(&string_value(*node, self.env)?);
                }
                Ok(Value::Number(sum))
            }
            Function::String => Ok(Value::Text(self.text(0)?)),
            Function::StringLength => count(self.text(0)?.chars().count()),
            Function::StartsWith => flag(self.text(0)?.starts_with(&*self.text(1)?)),
            Function::Contains => flag(self.text(0)?.contains(&*self.text(1)?)),
            Function::Lang => flag(lang(&self.text(0)?, self.context.node, self.env)),
            Function::LocalName | Function::Name | Function::NamespaceUri => {
                let name = match self.first_node()? {
                    Some(node) => name_of(self.function, node, self.env),
                    None => String::new(),
                };
                Ok(Value::Text(new_string(name, self.env)?))
            }
            Function::Concat
            | Function::NormalizeSpace
            | Function::Substring
            | Function::SubstringAfter
            | Function::SubstringBefore
            | Function::Translate => self.string_function(),
            _ => self.xslt_function(),
        }
    }

    /// Functions that XSLT adds.
    fn xslt_function(&self) -> TransformResult<Value> {
        match self.function {
            Function::Current => Ok(Value::nodes(vec![self.context.current])),
            Function::GenerateId => Ok(Value::text(match self.first_node()? {
                Some(node) => format!("id{}n{}", node.document, node.index),
                None => String::new(),
            })),
            Function::NodeSet => match self.argument(0)?.evaluate(self.context, self.env)? {
                Value::Fragment(document) => Ok(Value::nodes(vec![NodeRef { document, index: 0 }])),
                nodes @ Value::Nodes(_) => Ok(nodes),
                Value::Text(_) | Value::Number(_) | Value::Boolean(_) => {
                    Err(dynamic_error("node-set() takes the content of a variable"))
                }
            },
            Function::Key => self.key(),
            Function::FormatNumber => {
                let name = self.arguments.get(2).map(|_| self.text(2)).transpose()?;
                let symbols = self.env.decimal_symbols(name.as_deref())?;
                let text = number::format(self.number(0)?, &self.text(1)?, &symbols);
                let text = text.map_err(TransformError::Dynamic)?;
                Ok(Value::Text(new_string(text, self.env)?))
            }
            Function::SystemProperty => Ok(match self.text(0)?.rsplit(':').next() {
                Some("version") => Value::Number(1.0),
                Some("vendor") => Value::text("Tidegate"),
                _ => Value::text(""),
            }),
            Function::IsCallable => flag(Function::is_known(&self.text(0)?)),
            Function::HasElement => {
                let name = self.text(0)?;
                let local = name.rsplit(':').next().unwrap_or_default();
                flag(name.contains(':') && crate::is_instruction(local))
            }
            other => Err(dynamic_error(&format!("{other:?} is not supported"))),
        }
    }

    /// Evaluates the functions that build strings.
    fn string_function(&self) -> TransformResult<Value> {
        let text = match self.function {
            Function::Concat => {
                let mut all = String::new();
                for index in 0..self.arguments.len() {
                    all.push_str(&self.text(index)?);
                }
                all
            }
            Function::SubstringBefore => {
                let (text, separator) = (self.text(0)?, self.text(1)?);
                text.split_once(&*separator)
                    .map_or("", |(before, _)| before)
                    .to_owned()
            }
            Function::SubstringAfter => {
                let (text, separator) = (self.text(0)?, self.text(1)?);
                text.split_once(&*separator)
                    .map_or("", |(_, after)| after)
                    .to_owned()
            }
            Function::Substring => {
                let text = self.text(0)?;
                let first = (self.number(1)? + 0.5).floor();
                let end = match self.arguments.len() {
                    3 => first + (self.number(2)? + 0.5).floor(),
                    _ => f64::INFINITY,
                };
                #[expect(clippy::cast_precision_loss, reason = "positions are small")]
                let is_inside = |(index, _): &(usize, char)| {
                    let position = (*index + 1) as f64;
                    position >= first && position < end
                };
                text.chars()
                    .enumerate()
                    .filter(is_inside)
                    .map(|(_, character)| character)
                    .collect()
            }
            Function::NormalizeSpace => {
                let text = self.text(0)?;
                let words = text
                    .split([' ', '\t', '\r', '\n'])
                    .filter(|word| !word.is_empty());
                words.collect::<Vec<_>>().join(" ")
            }
            Function::Translate => {
                let (text, from, to) = (self.text(0)?, self.text(1)?, self.text(2)?);
                self.env
                    .charge((text.len() as u64).saturating_mul(1 + from.len() as u64 / 64))?;
                let to: Vec<char> = to.chars().collect();
                let mapped =
                    |character: char| match from.chars().position(|known| known == character) {
                        Some(index) => to.get(index).copied(),
                        None => Some(character),
                    };
                text.chars().filter_map(mapped).collect()
            }
            other => return Err(dynamic_error(&format!("{other:?} is not supported"))),
        };
        Ok(Value::Text(new_string(text, self.env)?))
    }

    fn key(&self) -> TransformResult<Value> {
        let name = self.text(0)?;
        let values: Vec<Rc<str>> = match self.argument(1)?.evaluate(self.context, self.env)? {
            Value::Nodes(nodes) => {
                let values = nodes.iter().map(|node| string_value(*node, self.env));
                values.collect::<TransformResult<_>>()?
            }
            other => vec![other.to_text(self.env)?],
        };
        let mut found = Vec::new();
        for value in values {
            found.extend(self.env.key(&name, &value, self.context)?);
        }
        found.sort_unstable();
        found.dedup();
        Ok(Value::nodes(found))
    }
}

fn name_of(function: Function, node: NodeRef, env: &dyn Environment) -> String {
    let Some(document) = env.document(node.document) else {
        return String::new();
    };
    match document.node(node.index).map(|found| &found.kind) {
        Some(Kind::Element { name, .. } | Kind::Attribute { name, .. }) => match function {
            Function::LocalName => name.local.to_string(),
            Function::NamespaceUri => name.uri.to_string(),
            _ => name.qualified_name(),
        },
        Some(Kind::Instruction { target, .. }) if function != Function::NamespaceUri => {
            target.to_string()
        }
        _ => String::new(),
    }
}

fn lang(requested: &str, node: NodeRef, env: &dyn Environment) -> bool {
    let Some(document) = env.document(node.document) else {
        return false;
    };
    let declared = std::iter::once(node.index)
        .chain(ancestors(&document, node.index))
        .find_map(|element| {
            document
                .attributes(element)
                .find_map(|at| match &document.node(at)?.kind {
                    Kind::Attribute { name, value } if name.is(XML, "lang") => {
                        Some(value.to_string())
                    }
                    _ => None,
                })
        });
    declared.is_some_and(|declared| {
        let (declared, requested) = (
            declared.to_ascii_lowercase(),
            requested.to_ascii_lowercase(),
        );
        declared == requested || declared.starts_with(&format!("{requested}-"))
    })
}
