//! A limit or period that is a literal or an expression.

use std::borrow::Cow;

use tidegate_expression::{Requirements, Scope, Template, Value};
use tidegate_policy::ConfigError;

/// A positive whole number, known at deployment or computed per request.
#[derive(Debug)]
pub(crate) enum Number {
    Fixed(u64),
    Computed(Box<Template>),
}

impl Number {
    /// Uses `fixed` if it is above 0, else compiles `computed`.
    pub(crate) fn compile(
        fixed: i64,
        computed: Option<&str>,
        fixed_path: &str,
        computed_path: &str,
    ) -> Result<Self, ConfigError> {
        if let Some(fixed) = u64::try_from(fixed).ok().filter(|fixed| *fixed > 0) {
            return Ok(Self::Fixed(fixed));
        }
        let Some(source) = computed.filter(|source| is_present(Some(source))) else {
            let expected = "a number above 0, or an expression in its dynamic sibling";
            return Err(ConfigError::new(fixed_path, fixed.to_string(), expected));
        };
        let template = ConfigError::template(computed_path, source)?;
        let Some(literal) = template.as_literal() else {
            return Ok(Self::Computed(Box::new(template)));
        };
        to_whole_number(&Value::from(literal))
            .map(Self::Fixed)
            .ok_or_else(|| {
                ConfigError::new(computed_path, format!("{literal:?}"), "a whole number")
            })
    }

    pub(super) fn needs(&self) -> Requirements {
        match self {
            Self::Fixed(_) => Requirements::NONE,
            Self::Computed(template) => template.needs(),
        }
    }

    /// The number for a request or connection.
    pub(crate) fn evaluate(&self, scope: &dyn Scope) -> Result<u64, Cow<'static, str>> {
        match self {
            Self::Fixed(number) => Ok(*number),
            Self::Computed(template) => {
                let value = template
                    .evaluate(scope)
                    .map_err(|error| error.to_string())?;
                to_whole_number(&value).ok_or(Cow::Borrowed(
                    "the expression does not evaluate to a whole number",
                ))
            }
        }
    }
}

/// A whole number that is not negative.
fn to_whole_number(value: &Value) -> Option<u64> {
    value.to_i64().and_then(|number| u64::try_from(number).ok())
}

pub(super) fn is_present(source: Option<&str>) -> bool {
    source.is_some_and(|source| !source.trim().is_empty())
}
