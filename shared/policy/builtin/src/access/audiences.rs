//! The audiences of an API, of which a token must name one.

use std::borrow::Cow;

use tidegate_expression::Template;
use tidegate_policy::{ConfigError, Exchange};

/// The option `audiences`.
#[derive(Debug)]
pub(super) struct Audiences(Box<[Template]>);

impl Audiences {
    pub(super) fn compile(audiences: &[String], accepts_any: bool) -> Result<Self, ConfigError> {
        if accepts_any && !audiences.is_empty() {
            let expected = "either `anyAudience` or `audiences`";
            return Err(ConfigError::new("anyAudience", "true", expected));
        }
        let audiences = audiences.iter().enumerate();
        let compiled = audiences.map(|(index, text)| text_at(&format!("audiences[{index}]"), text));
        compiled.collect::<Result<_, _>>().map(Self)
    }

    /// Returns whether there are none, or the token `has` one of them.
    pub(super) fn accept(&self, exchange: &Exchange, has: impl Fn(&str) -> bool) -> bool {
        let mut expected = self
            .0
            .iter()
            .filter_map(|template| evaluated(template, exchange));
        self.0.is_empty() || expected.any(|audience| has(&audience))
    }
}

/// Compiles the expected value of a claim.
pub(super) fn text_at(path: &str, text: &str) -> Result<Template, ConfigError> {
    let template = ConfigError::template(path, text.trim())?;
    if text.trim().is_empty() || template.needs().request_content {
        let expected = "a text, or an expression that reads no body";
        return Err(ConfigError::new(path, format!("{text:?}"), expected));
    }
    Ok(template)
}

/// An expression without a value matches no token.
pub(super) fn evaluated<'t>(template: &'t Template, exchange: &Exchange) -> Option<Cow<'t, str>> {
    template.as_literal().map(Cow::Borrowed).or_else(|| {
        let text = template.evaluate_text(exchange).ok()??;
        (!text.is_empty()).then(|| Cow::Owned(text.to_string()))
    })
}
