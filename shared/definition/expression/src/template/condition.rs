//! Conditions: templates that evaluate to a boolean.

use std::sync::Arc;

use http::HeaderName;

use super::{Template, literals::Literals, path_words::PathWords};
use crate::{
    error::{CompileError, EvalError, EvalErrorKind},
    requirements::Requirements,
    scope::{Lookup, MissingValues, ParsedBody, Scope, Segment, TimeAndRandom},
    value::Text,
};

/// A compiled boolean expression: the condition of a flow, a step or a plan.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct Condition {
    template: Template,
    path: Option<Arc<str>>,
    /// Whether it decides on an access list, and so must be evaluated on every form of a request.
    pub guards_access: bool,
    /// Its text, if it reads the request and decides on a step that can reject it.
    pub guard_source: Option<Arc<str>>,
    /// What follows if it holds.
    pub effect: ConditionEffect,
    /// Whether its user must fail if it cannot be evaluated, instead of taking it as false.
    pub is_strict: bool,
    /// Whether a test of a value that it cannot interpret is [undecidable](EvalError::is_undecidable), instead of false.
    /// With [`MissingValues::TestsAreUnknown`], a condition that depends on such a test does not hold. Otherwise it fails.
    pub fails_closed: bool,
    /// What it makes of a header, a claim or another value that is missing.
    pub missing_values: MissingValues,
    may_search_audience: bool,
    path_words: PathWords,
    literals: Arc<Literals>,
    target_use: TargetUse,
}

/// How a condition reads the path and the query of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TargetUse {
    /// It reads neither.
    None,
    /// It compares them with plain text.
    Plain,
    /// It decodes them itself, or compares them with encoded text.
    Encoded,
}

impl TargetUse {
    fn of(template: &Template, source: &str) -> Self {
        let names = ["path", "paths", "pathInfo", "pathInfos", "params", "uri"];
        let mut variables = template.variables();
        if !variables.any(|read| matches!(read, ("request", name) if name.is_none_or(|name| names.contains(&name)))) {
            Self::None
        } else if source.contains("URLDecoder") || source.contains('%') {
            Self::Encoded
        } else {
            Self::Plain
        }
    }
}

/// What a condition means for access. That decides how it treats a request which can be read in two ways.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConditionEffect {
    /// Only the client's method and whole audiences count.
    Unknown,
    /// It selects a step that denies access, so its user also evaluates it for an overridden method, for other spellings of
    /// the request, and inside an audience.
    Denies,
    /// It admits the caller, so it must also hold inside an audience.
    Admits,
}

/// A scope as one evaluation of a condition sees it.
struct Reading<'s> {
    scope: &'s dyn Scope,
    missing_values: MissingValues,
    is_inside_audience: bool,
    fails_closed: bool,
}

impl Scope for Reading<'_> {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        self.scope.lookup(variable, path)
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        self.scope.time_and_random()
    }

    fn parsed_body(&self, text: &Text) -> Option<&dyn ParsedBody> {
        self.scope.parsed_body(text)
    }

    fn searches_inside_sole_element(&self) -> bool {
        self.is_inside_audience
    }

    fn missing_values(&self) -> MissingValues {
        self.missing_values
    }

    fn why_unknown(&self, variable: &str, path: &[Segment]) -> Option<&'static str> {
        self.scope.why_unknown(variable, path)
    }

    fn fails_closed(&self) -> bool {
        self.fails_closed
    }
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
        let may_search_audience =
            text.contains("ttribute") && (text.contains("contains") || text.contains("ndexOf"));
        compiled
            .map(|template| Self {
                may_search_audience,
                path_words: PathWords::of(text),
                literals: Arc::new(Literals::of(&template, text)),
                target_use: TargetUse::of(&template, text),
                ..Self::from_template(template)
            })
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
            effect: ConditionEffect::Unknown,
            is_strict: false,
            fails_closed: false,
            missing_values: MissingValues::Fail,
            may_search_audience: false,
            path_words: PathWords::default(),
            literals: Arc::default(),
            target_use: TargetUse::None,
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

    /// Sets [`Condition::is_strict`].
    #[must_use]
    pub fn strict(self, is_strict: bool) -> Self {
        Self { is_strict, ..self }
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

    /// Returns `true` if the condition holds, or is [undecidable](EvalError::is_undecidable).
    #[must_use]
    pub fn may_hold(&self, scope: &dyn Scope) -> bool {
        self.evaluate(scope)
            .unwrap_or_else(|error| error.is_undecidable())
    }

    /// Evaluates the condition, returning any error so that it can be logged. A list, such as the
    /// values of a header, is reduced to its first element; null and empty text are false.
    ///
    /// # Errors
    /// As [`Template::evaluate`]; also if the value is not a boolean.
    pub fn evaluate(&self, scope: &dyn Scope) -> Result<bool, EvalError> {
        let holds = self.evaluate_once(scope, false)?;
        if holds && self.effect == ConditionEffect::Admits && self.may_search_audience {
            return self.evaluate_once(scope, true);
        }
        Ok(holds)
    }

    /// Returns `false` if the condition cannot search a token's audience.
    #[must_use]
    pub fn may_search_audience(&self) -> bool {
        self.may_search_audience
    }

    /// Returns how the condition reads the path and the query.
    #[must_use]
    pub fn target_use(&self) -> TargetUse {
        self.target_use
    }

    /// Returns `true` if the condition holds only when its searches look inside the text of a single audience.
    #[must_use]
    pub fn holds_inside_audience(&self, scope: &dyn Scope) -> bool {
        self.may_search_audience
            && self.evaluate_once(scope, true) == Ok(true)
            && !self.holds(scope)
    }

    /// Returns `path` in the letter case of the texts with which the condition compares the path, if that differs.
    #[must_use]
    pub fn respelled_path(&self, path: &str) -> Option<String> {
        match self.target_use {
            TargetUse::None => None,
            TargetUse::Plain | TargetUse::Encoded => self.path_words.respell(path),
        }
    }

    /// Returns `false` if the condition reads no part of a request that has other spellings.
    #[must_use]
    pub fn depends_on_spelling(&self) -> bool {
        self.target_use != TargetUse::None
            || self.compares_host()
            || self.takes_head_as_get()
            || !self.repeatable_headers().is_empty()
    }

    /// Returns `path_info` without its final slash, unless the condition names the path with it. `prefix` is the start of
    /// the whole path.
    #[must_use]
    pub fn path_without_final_slash<'p>(
        &self,
        prefix: &str,
        path_info: &'p str,
    ) -> Option<&'p str> {
        self.literals.without_final_slash(prefix, path_info)
    }

    /// Returns whether the condition compares the host with a text.
    #[must_use]
    pub fn compares_host(&self) -> bool {
        self.literals.compares_host()
    }

    /// Returns `host` in lower case, and without its port and final dot, if that differs. What the condition names stays.
    #[must_use]
    pub fn plain_host(&self, host: &str) -> Option<String> {
        self.literals.plain_host(host)
    }

    /// Returns whether the condition reads the method, and names `GET` but not `HEAD`.
    #[must_use]
    pub fn takes_head_as_get(&self) -> bool {
        self.literals.takes_head_as_get
    }

    /// Returns whether the condition reads query parameters, and does not tell the values of a repeated one apart.
    #[must_use]
    pub fn takes_last_value(&self) -> bool {
        self.literals.takes_last_value
    }

    /// Returns the request headers of which each value must be tried as the first. Empty unless the condition fails closed.
    #[must_use]
    pub fn repeatable_headers(&self) -> &[HeaderName] {
        if self.fails_closed {
            &self.literals.headers
        } else {
            &[]
        }
    }

    /// Returns the same for query parameters.
    #[must_use]
    pub fn repeatable_parameters(&self) -> &[String] {
        if self.fails_closed {
            &self.literals.parameters
        } else {
            &[]
        }
    }

    fn evaluate_once(
        &self,
        scope: &dyn Scope,
        is_inside_audience: bool,
    ) -> Result<bool, EvalError> {
        let reading = Reading {
            scope,
            missing_values: self.missing_values,
            is_inside_audience,
            fails_closed: self.fails_closed,
        };
        let value = match self.template.evaluate(&reading) {
            Err(error)
                if self.missing_values == MissingValues::TestsAreUnknown
                    && (error.is_use_of_null() || error.is_undecidable()) =>
            {
                return Ok(false);
            }
            result => result?,
        };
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
