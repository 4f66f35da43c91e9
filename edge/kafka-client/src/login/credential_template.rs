//! Credential templates: evaluated at deployment, or for each client.

use std::fmt;

use tidegate_expression::{Scope, Template};
use tidegate_policy::{BindError, KafkaConnection};

/// Variables that depend on a client's connection.
const CLIENT_VARIABLES: &[&str] = &[
    "client",
    "connection",
    "context",
    "principal",
    "ssl",
    "subscription",
];

/// A credential string that may contain expressions. It may be a secret.
pub(super) enum CredentialTemplate {
    Known(String),
    Computed { source: String, template: Template },
}

impl fmt::Debug for CredentialTemplate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Known(_) => "Known(..)",
            Self::Computed { .. } => "Computed(..)",
        })
    }
}

impl PartialEq for CredentialTemplate {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Known(one), Self::Known(other)) => one == other,
            (Self::Computed { source: one, .. }, Self::Computed { source: other, .. }) => {
                one == other
            }
            _ => false,
        }
    }
}

impl CredentialTemplate {
    /// Compiles a template, and evaluates it if it depends on no client.
    ///
    /// # Errors
    /// An expression is invalid. The error does not include the text.
    pub(super) fn compile(source: &str, scope: &dyn Scope) -> Result<Self, String> {
        let template = Template::compile(source).map_err(|error| error.to_string())?;
        if CLIENT_VARIABLES
            .iter()
            .any(|variable| template.mentions(variable))
        {
            let source = source.to_owned();
            return Ok(Self::Computed { source, template });
        }
        let text = template.evaluate_text(scope);
        match text.map_err(|error| error.to_string())? {
            Some(text) if !text.is_empty() => Ok(Self::Known(text.into_owned())),
            _ => Err("found nothing, expected text".to_owned()),
        }
    }

    /// Evaluates the template for a client.
    ///
    /// # Errors
    /// There is no client, or the result for this one is empty.
    pub(super) fn text(
        &self,
        field: &str,
        client: Option<&KafkaConnection>,
    ) -> Result<String, BindError> {
        let template = match self {
            Self::Known(text) => return Ok(text.clone()),
            Self::Computed { template, .. } => template,
        };
        let unbound = |found: &str| BindError::new(field, found, "text for each client");
        let client = client.ok_or_else(|| unbound("no client"))?;
        match template.evaluate_text(client) {
            Ok(Some(text)) if !text.is_empty() => Ok(text.into_owned()),
            Ok(_) => Err(unbound("nothing")),
            Err(error) => Err(unbound(&error.to_string())),
        }
    }
}
