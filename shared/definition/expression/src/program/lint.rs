//! Finds the parts of a program that fail for every request, such as a date pattern that is not supported.
//!
//! They are not errors of compilation, so that an edge goes on serving a definition that was stored with one.

use super::compiled::Program;
use super::evaluate::{Machine, NoScope};
use super::node::{Kind, Node};
use crate::error::{CompileError, EvalErrorKind};
use crate::methods::Function;
use crate::value::Value;

/// Stands for a value that only a request knows.
const SAMPLE: &str = "sample";

impl Program {
    /// Fails on the first part that cannot be evaluated, whatever the variables are.
    pub(crate) fn lint(&self) -> Result<(), CompileError> {
        lint(&self.root, &mut Machine::new(&NoScope))
    }
}

fn lint(node: &Node, machine: &mut Machine<'_>) -> Result<(), CompileError> {
    if !reads_variables(node) {
        let error = machine.eval(node).err();
        let certain = error.and_then(|error| certain(error.position, error.kind));
        return certain.map_or(Ok(()), Err);
    }
    if let Some(kind @ EvalErrorKind::Unsupported { .. }) = probe(node) {
        return certain(node.at, kind).map_or(Ok(()), Err);
    }
    let mut children = node.children().into_iter();
    children.try_for_each(|child| lint(child, machine))
}

fn reads_variables(node: &Node) -> bool {
    matches!(node.kind, Kind::Path { .. } | Kind::This)
        || node.children().into_iter().any(reads_variables)
}

/// Calls a method with its constant arguments, and text in the place of the others, to learn whether it supports them.
fn probe(node: &Node) -> Option<EvalErrorKind> {
    let sample = |node: &Node| match &node.kind {
        Kind::Constant(value) => value.clone(),
        _ => Value::from(SAMPLE),
    };
    let samples: Vec<Value> = node.children().into_iter().map(sample).collect();
    let outcome = match (&node.kind, samples.split_first()) {
        (Kind::Call { method, .. }, Some((target, arguments))) => method.call(target, arguments),
        (
            Kind::Static {
                function: Function::Pure(run),
                ..
            },
            _,
        ) => run(&samples),
        _ => return None,
    };
    outcome
        .err()
        .filter(|kind| !matches!(kind, EvalErrorKind::Unsupported { text, .. } if text == SAMPLE))
}

/// Turns a failure into a finding, unless it may depend on the time at which the expression is evaluated.
fn certain(position: usize, kind: EvalErrorKind) -> Option<CompileError> {
    Some(match kind {
        EvalErrorKind::Unparsable { text, expected } => CompileError::new(position, text, expected),
        EvalErrorKind::Unsupported { text, expected } => {
            CompileError::new(position, text, expected)
        }
        EvalErrorKind::WrongType { operation, found } => {
            CompileError::new(position, found, format!("a value that {operation} takes"))
        }
        EvalErrorKind::NoProperty { name, target } => CompileError::new(
            position,
            format!("property '{name}'"),
            format!("a property of {target}"),
        ),
        _ => return None,
    })
}
