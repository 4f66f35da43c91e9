//! Conditions: templates that evaluate to a boolean.

use std::sync::Arc;

use super::Template;
use crate::error::{CompileError, EvalError, EvalErrorKind};
use crate::needs::Needs;
use crate::scope::Scope;

/// A compiled boolean expression: the condition of a flow, a step or a plan.
#[derive(Clone, Debug)]
pub struct Condition {
    template: Template,
    path: Option<Arc<str>>,
}

impl Condition {
    /// Compiles a condition; blanks around it are ignored and `#…` may stand without braces.
    ///
    /// A blank text always holds.
    ///
    /// # Errors
    /// As [`Template::compile`]; positions count from the start of `source`.
    pub fn compile(source: &str) -> Result<Self, CompileError> {
        let leading = source.len() - source.trim_start().len();
        let text = source.trim();
        if text.is_empty() {
            return Template::compile("true").map(Self::unlocated);
        }
        let (compiled, added) = if text.starts_with('#') {
            (Template::compile(&format!("{{{text}}}")), 1)
        } else {
            (Template::compile(text), 0)
        };
        compiled.map(Self::unlocated).map_err(|error| CompileError {
            position: (error.position + leading).saturating_sub(added),
            ..error
        })
    }

    fn unlocated(template: Template) -> Self {
        Self {
            template,
            path: None,
        }
    }

    /// Looks for what compiles but fails for every request.
    ///
    /// # Errors
    /// As [`Template::lint`].
    pub fn lint(&self) -> Result<(), CompileError> {
        self.template.lint()
    }

    /// Sets the path of the condition in its definition, under which failures to evaluate it are reported.
    #[must_use]
    pub fn located(self, path: &str) -> Self {
        Self {
            path: Some(path.into()),
            ..self
        }
    }

    /// Returns the path that [`Condition::located`] has set.
    #[must_use]
    pub fn path(&self) -> Option<&Arc<str>> {
        self.path.as_ref()
    }

    /// Tells whether the condition holds: null, a value that is no boolean and a failure do not.
    #[must_use]
    pub fn holds(&self, scope: &dyn Scope) -> bool {
        self.evaluate(scope).unwrap_or(false)
    }

    /// Evaluates the condition and keeps the failure, for a log line. A list, such as the values of a header, stands for its
    /// first element; null and empty text are false.
    ///
    /// # Errors
    /// As [`Template::evaluate`]; also if the value is no boolean.
    pub fn evaluate(&self, scope: &dyn Scope) -> Result<bool, EvalError> {
        let value = self.template.evaluate(scope)?;
        let value = value.scalar();
        if value.is_null() || value.as_text().is_some_and(str::is_empty) {
            return Ok(false);
        }
        value.to_bool().ok_or_else(|| EvalError {
            position: 0,
            kind: EvalErrorKind::WrongType {
                operation: "condition".to_owned(),
                found: value.type_name().to_owned(),
            },
        })
    }

    /// Tells which bodies must be buffered before evaluation.
    #[must_use]
    pub fn needs(&self) -> Needs {
        self.template.needs()
    }

    /// Tells whether the condition uses `#variable`.
    #[must_use]
    pub fn mentions(&self, variable: &str) -> bool {
        self.template.mentions(variable)
    }
}
