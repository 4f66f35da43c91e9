//! A subset of FreeMarker 2.3.32: its expressions, most built-ins, and the directives that need no macros or other files.
//!
//! A template is compiled once; what is not in the subset is refused then, by its name. Rendering is
//! bounded in steps and output. Null is a missing value, as in FreeMarker: printing one is an error,
//! `!` gives a default and `??` asks. Numbers are printed without grouping unless a format asks for it.

mod apply;
mod builtins;
mod date;
mod directives;
mod evaluate;
mod expression;
mod formats;
mod lexer;
mod number;
mod number_format;
mod objects;
mod parser;
mod render;
mod search;
mod sequences;
mod signatures;
mod strings;
#[cfg(test)]
mod tests;
mod tokens;
mod tree;
mod whitespace;

use tidegate_expression::{Evaluation, Needs, Scope};
use tidegate_policy::ConfigError;

use tree::{Expression, Node};

/// Deepest nesting of directives and expressions; bounds the recursion of parser and renderer.
const DEPTH_MAX: usize = 48;

/// Most steps of rendering; a step handles one node or about 256 bytes of text.
const STEPS_MAX: u32 = 400_000;

/// A compiled template.
#[derive(Debug)]
pub(crate) struct Template {
    nodes: Vec<Node>,
    needs: Needs,
}

/// A template that cannot be compiled.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {found}, expected {expected}")]
pub(crate) struct SyntaxError {
    pub(crate) line: usize,
    pub(crate) found: String,
    pub(crate) expected: String,
}

impl SyntaxError {
    /// Returns the error of the field `body`, which holds the template in both policies that have one.
    pub(crate) fn in_body(self) -> ConfigError {
        ConfigError::new(
            "body",
            format!("{} in line {}", self.found, self.line),
            self.expected,
        )
    }
}

/// A template that cannot be rendered.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RenderError {
    /// A value that is missing, by its expression.
    #[error("{0} is missing")]
    Missing(String),
    /// A value of the wrong type.
    #[error("{0}")]
    Type(String),
    /// Too many steps, or too long an output.
    #[error("the template takes too much work")]
    Limit,
    /// The template reached `<#stop>`.
    #[error("the template stopped")]
    Stopped,
}

impl Template {
    /// Compiles a template.
    pub(crate) fn compile(source: &str) -> Result<Self, SyntaxError> {
        let nodes = parser::parse(source)?;
        let mut needs = Needs::NONE;
        tree::each_expression(&nodes, &mut |expression| needs |= needs_of(expression));
        Ok(Self { nodes, needs })
    }

    /// Returns why a template must not be deployed although it compiles: a literal format that would be ignored.
    pub(crate) fn undeployable(source: &str) -> Option<SyntaxError> {
        let mut first = None;
        tree::each_expression(&parser::parse(source).ok()?, &mut |expression| {
            expression.each(&mut |part| {
                if let Expression::Unsupported(_, error) = part {
                    first.get_or_insert_with(|| (**error).clone());
                }
            });
        });
        first
    }

    /// Returns the bodies that the template reads.
    pub(crate) fn needs(&self) -> Needs {
        self.needs
    }

    /// Renders the template.
    pub(crate) fn render(&self, scope: &dyn Scope) -> Result<String, RenderError> {
        render::render(&self.nodes, scope)
    }
}

/// Finds a body in `request.content` or `response['jsonContent']`; a computed name could be one.
fn needs_of(expression: &Expression) -> Needs {
    let mut needs = Needs::NONE;
    let names = |part: &Expression, wanted: &str| matches!(part, Expression::Variable(name) if name.as_str() == wanted);
    // Uses of `request` and `response` other than for a member: through another name, any member may be read.
    let mut aliases = [("request", 0_i32), ("response", 0)];
    expression.each(&mut |part| {
        for (name, count) in &mut aliases {
            *count += match part {
                Expression::Member(base, _)
                | Expression::Index(base, _)
                | Expression::Exists(base) => -i32::from(names(base, name)),
                other => i32::from(names(other, name)),
            };
        }
        if let Expression::Builtin(_, builtin, arguments) = part
            && signatures::may_backtrack(builtin.name, arguments)
        {
            needs.evaluation = Evaluation::Searching;
        }
        let (Expression::Member(base, _) | Expression::Index(base, _)) = part else {
            return;
        };
        let Expression::Variable(name) = &**base else {
            return;
        };
        let is_content = match part {
            Expression::Member(_, member) => is_content(member),
            Expression::Index(_, index) => match &**index {
                Expression::Text(text) => is_content(text),
                _ => true,
            },
            _ => false,
        };
        needs |= Needs {
            request_content: is_content && name.as_str() == "request",
            response_content: is_content && name.as_str() == "response",
            evaluation: match is_content {
                true => Evaluation::Linear,
                false => Evaluation::Instant,
            },
        };
    });
    let [request_content, response_content] = aliases.map(|(_, count)| count > 0);
    if request_content || response_content {
        needs |= Needs {
            request_content,
            response_content,
            evaluation: Evaluation::Linear,
        };
    }
    needs
}

fn is_content(name: &str) -> bool {
    matches!(name, "content" | "jsonContent" | "xmlContent")
}
