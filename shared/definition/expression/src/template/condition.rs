//! Conditions: templates that evaluate to a boolean.

use std::sync::Arc;

use super::Template;
use crate::{
    error::{CompileError, EvalError, EvalErrorKind},
    requirements::Requirements,
    scope::Scope,
};

/// A compiled boolean expression: the condition of a flow, a step or a plan.
#[derive(Clone, Debug)]
pub struct Condition {
    template: Template,
    path: Option<Arc<str>>,
    /// Whether it decides on an access list, and so must be evaluated on every form of a request.
    pub guards_access: bool,
    /// Its text, if it reads the request and decides on a step that can reject it.
    pub guard_source: Option<Arc<str>>,
    /// Whether it decides on a step that denies access, and so must also be evaluated for an overridden method.
    pub checks_both_methods: bool,
}

impl Condition {
    /// Compiles a condition. Surrounding whitespace is ignored, and `#…` may be written without
    /// braces.
    ///
    /// A blank condition is always true.
    ///
    /// # Errors
    /// As [`Template::compile`]; positions count from the start of `source`.
    pub fn compile(source: &str) -> Result<Self, CompileError> {
        let leading = source.len() - source.trim_start().len();
        let text = source.trim();
        if text.is_empty() {
            return Template::compile("true").map(Self::from_template);
        }
        let (compiled, added) = if text.starts_with('#') {
            (Template::compile(&format!("{{{text}}}")), 1)
        } else {
            (Template::compile(text), 0)
        };
        compiled
            .map(Self::from_template)
            .map_err(|error| CompileError {
                position: (error.position + leading).saturating_sub(added),
                ..error
            })
    }

    fn from_template(template: Template) -> Self {
        Self {
            template,
            path: None,
            guards_access: false,
            guard_source: None,
            checks_both_methods: false,
        }
    }

    /// Finds parts that compile but fail for every request.
    ///
    /// # Errors
    /// As [`Template::lint`].
    pub fn lint(&self) -> Result<(), CompileError> {
        self.template.lint()
    }

    /// Sets the condition's path in its definition, used to report evaluation errors.
    #[must_use]
    pub fn with_path(self, path: &str) -> Self {
        Self {
            path: Some(path.into()),
            ..self
        }
    }

    /// Returns the path set by [`Condition::with_path`].
    #[must_use]
    pub fn path(&self) -> Option<&Arc<str>> {
        self.path.as_ref()
    }

    /// Returns `true` if the condition holds. Null, non-boolean values and errors count as false.
    #[must_use]
    pub fn holds(&self, scope: &dyn Scope) -> bool {
        self.evaluate(scope).unwrap_or(false)
    }

    /// Evaluates the condition, returning any error so that it can be logged. A list, such as the
    /// values of a header, is reduced to its first element; null and empty text are false.
    ///
    /// # Errors
    /// As [`Template::evaluate`]; also if the value is not a boolean.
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

    /// Returns the bodies that must be buffered before evaluation.
    #[must_use]
    pub fn needs(&self) -> Requirements {
        self.template.needs()
    }

    /// Returns `true` if the condition uses `#variable`.
    #[must_use]
    pub fn mentions(&self, variable: &str) -> bool {
        self.template.mentions(variable)
    }
}
