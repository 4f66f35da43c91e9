//! Constraints on request values.

use std::borrow::Cow;

use email_address::{EmailAddress, Options};
use tidegate_expression::{DatePattern, Requirements, Scope, Template};
use tidegate_pattern::Pattern;
use tidegate_policy::ConfigError;

use super::config::{ConstraintConfig, ConstraintKind};
use crate::support::pattern::{COMPUTED, compile, compile_whole};

/// A constraint ready to check.
#[derive(Debug)]
pub(super) struct Constraint {
    check: Check,
    parameters: Box<[Template]>,
    message: Box<str>,
    is_whole: bool,
}

#[derive(Debug)]
enum Check {
    NotNull,
    Min,
    Max,
    Mail,
    /// `None` if the pattern has expressions, in which case it is compiled for each value.
    Date(Option<DatePattern>),
    /// The same.
    Pattern(Option<Pattern>),
    Size,
    Enum,
}

fn regex(source: &str, is_whole: bool) -> Result<Pattern, String> {
    if is_whole {
        compile_whole(source)
    } else {
        compile(source)
    }
}

impl Constraint {
    /// Compiles the constraint at `path`.
    pub(super) fn compile(config: &ConstraintConfig, path: &str) -> Result<Self, ConfigError> {
        let parameter_path = |index: usize| format!("{path}.parameters[{index}]");
        let needed = match config.kind {
            ConstraintKind::NotNull | ConstraintKind::Mail => 0,
            ConstraintKind::Size => 2,
            _ => 1,
        };
        if config.parameters.len() < needed {
            return Err(ConfigError::new(
                format!("{path}.parameters"),
                format!("{} of them", config.parameters.len()),
                format!("at least {needed}"),
            ));
        }
        let is_number = matches!(
            config.kind,
            ConstraintKind::Min | ConstraintKind::Max | ConstraintKind::Size
        );
        let mut parameters = Vec::with_capacity(config.parameters.len());
        for (index, parameter) in config.parameters.iter().enumerate() {
            let template = ConfigError::template(parameter_path(index), parameter)?;
            let literal = template.as_literal();
            if is_number && literal.is_some_and(|text| text.trim().parse::<i64>().is_err()) {
                return Err(ConfigError::new(
                    parameter_path(index),
                    parameter,
                    "a whole number",
                ));
            }
            parameters.push(template);
        }
        let first = parameters.first().and_then(Template::as_literal);
        let invalid = |reason: String| {
            let found = format!("{:?}", first.unwrap_or_default());
            ConfigError::new(parameter_path(0), found, reason)
        };
        let is_whole = config.full_matching == Some(true);
        // The reference engine's wording, on which clients may depend.
        let (check, default) = match config.kind {
            ConstraintKind::NotNull => (Check::NotNull, "'%s' can not be null."),
            ConstraintKind::Min => (Check::Min, "'%s' must be higher or equals to '%s'"),
            ConstraintKind::Max => (Check::Max, "'%s' must be lower or equals to '%s'"),
            ConstraintKind::Mail => (Check::Mail, "%s is not a valid email."),
            ConstraintKind::Date => {
                let pattern = first.map(DatePattern::compile).transpose();
                let check = pattern.map_err(|error| invalid(error.to_string()))?;
                (Check::Date(check), "'%s' is not valid (format: '%s')")
            }
            ConstraintKind::Pattern => {
                let pattern = first.map(|source| regex(source, is_whole)).transpose();
                let check = Check::Pattern(pattern.map_err(invalid)?);
                (check, "'%s' is not valid (pattern: '%s')")
            }
            ConstraintKind::Size => (
                Check::Size,
                "'%s' length must be higher or equals to '%s' and lower or equals to '%s'",
            ),
            ConstraintKind::Enum => (Check::Enum, "'%s' not included in ENUM"),
        };
        let message = config.message.as_deref().filter(|text| !text.is_empty());
        Ok(Self {
            check,
            message: message.unwrap_or(default).into(),
            parameters: parameters.into(),
            is_whole,
        })
    }

    pub(super) fn needs(&self) -> Requirements {
        let own = match self.check {
            Check::Pattern(None) => COMPUTED,
            _ => Requirements::NONE,
        };
        let parameters = self.parameters.iter();
        parameters.fold(own, |needs, template| needs | template.needs())
    }

    /// Checks a value; the error is the message for the client.
    pub(super) fn check(&self, value: Option<&str>, scope: &dyn Scope) -> Result<(), String> {
        let parameters: Vec<Option<Cow<'_, str>>> = self
            .parameters
            .iter()
            .map(|template| template.evaluate_text(scope).ok().flatten())
            .collect();
        if value.is_some_and(|value| self.is_satisfied(value, &parameters)) {
            return Ok(());
        }
        Err(format_message(
            &self.message,
            value.unwrap_or("null"),
            &parameters,
        ))
    }

    /// A parameter without a value matches nothing.
    fn is_satisfied(&self, value: &str, parameters: &[Option<Cow<'_, str>>]) -> bool {
        let parameter = |index: usize| parameters.get(index).and_then(Option::as_deref);
        let number = |index: usize| -> Option<i64> { parameter(index)?.trim().parse().ok() };
        match &self.check {
            Check::NotNull => !value.trim().is_empty(),
            Check::Min => compared(value, number(0)).is_some_and(std::cmp::Ordering::is_ge),
            Check::Max => compared(value, number(0)).is_some_and(std::cmp::Ordering::is_le),
            Check::Mail => {
                let options = Options::default()
                    .with_required_tld()
                    .without_display_text();
                EmailAddress::parse_with_options(value, options).is_ok()
            }
            Check::Date(Some(pattern)) => pattern.matches(value),
            Check::Date(None) => {
                let pattern = parameter(0).and_then(|source| DatePattern::compile(source).ok());
                pattern.is_some_and(|pattern| pattern.matches(value))
            }
            // A value that exceeds the work limit is invalid.
            Check::Pattern(Some(pattern)) => pattern.is_match(value).unwrap_or(false),
            Check::Pattern(None) => {
                let pattern = parameter(0).and_then(|source| regex(source, self.is_whole).ok());
                pattern.is_some_and(|pattern| pattern.is_match(value).unwrap_or(false))
            }
            Check::Size => {
                let length = i64::try_from(value.chars().count()).unwrap_or(i64::MAX);
                number(0).is_some_and(|min| length >= min)
                    && number(1).is_some_and(|max| length <= max)
            }
            Check::Enum => parameters
                .iter()
                .flatten()
                .any(|parameter| parameter == value),
        }
    }
}

/// Compares a number in text with a limit; `None` if there is no number.
fn compared(value: &str, limit: Option<i64>) -> Option<std::cmp::Ordering> {
    let limit = limit?;
    let value = value.trim();
    if let Ok(whole) = value.parse::<i64>() {
        return Some(whole.cmp(&limit));
    }
    let number = value
        .parse::<f64>()
        .ok()
        .filter(|number| number.is_finite())?;
    #[expect(
        clippy::cast_precision_loss,
        reason = "a value with a fraction is compared as one"
    )]
    number.partial_cmp(&(limit as f64))
}

/// Substitutes the value and the parameters for `%s` and `%1$s`, and resolves `%%` and `%n`, as Java's `Formatter` does.
fn format_message(message: &str, value: &str, parameters: &[Option<Cow<'_, str>>]) -> String {
    let parameters = parameters
        .iter()
        .map(|parameter| parameter.as_deref().unwrap_or("null"));
    let arguments: Vec<&str> = std::iter::once(value).chain(parameters).collect();
    let mut unused = arguments.iter().copied();
    let (mut text, mut rest) = (String::new(), message);
    while let Some((before, after)) = rest.split_once('%') {
        let (replacement, length) = match after.as_bytes() {
            [b's', ..] => (unused.next(), 1),
            [digit @ b'1'..=b'9', b'$', b's', ..] => {
                (arguments.get(usize::from(digit - b'1')).copied(), 3)
            }
            [b'%', ..] => (Some("%"), 1),
            [b'n', ..] => (Some("\n"), 1),
            _ => (None, 0),
        };
        text.extend([before, replacement.unwrap_or("%")]);
        rest = replacement.map_or(after, |_| &after[length..]);
    }
    text + rest
}
