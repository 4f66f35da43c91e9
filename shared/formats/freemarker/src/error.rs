//! Errors of compiling and rendering a template.

/// A template that cannot be compiled.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {found}, expected {expected}")]
pub struct SyntaxError {
    /// Line of the template, counted from 1.
    pub line: usize,
    /// The text found in the template.
    pub found: String,
    /// Description of the expected syntax.
    pub expected: String,
}

/// A template that cannot be rendered.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RenderError {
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
