//! Expressions in resource configurations, evaluated once when an API is deployed.
//!
//! They can read the API, its properties and dictionaries. Fields that a resource evaluates per
//! call, or that hold plain content, are left unchanged.

use std::borrow::Cow;

use serde_json::Value;
use tidegate_expression::{Scope, Template};
use tidegate_policy::ConfigError;

use super::registry::ResourceKind;
use crate::configuration::normalized;
use crate::support::json::to_json;

/// Maximum nesting depth of a configuration.
const DEPTH_MAX: usize = 16;

impl ResourceKind {
    /// Whether a configuration contains expressions, which must be evaluated before it can be
    /// parsed.
    ///
    /// # Errors
    /// Fails on a field whose expression does not compile.
    pub fn has_expressions(&self, configuration: &Value) -> Result<bool, ConfigError> {
        let configuration = object(configuration)?;
        let mut found = false;
        self.visit_strings(&configuration, |path, text| {
            found |= ConfigError::template(path, text)?.as_literal().is_none();
            Ok(None)
        })?;
        Ok(found)
    }

    /// Evaluates the expressions of a configuration.
    ///
    /// # Errors
    /// Fails on a field whose expression does not compile, fails, or evaluates to null.
    pub fn evaluated<'c>(
        &self,
        configuration: &'c Value,
        scope: &dyn Scope,
    ) -> Result<Cow<'c, Value>, ConfigError> {
        let configuration = object(configuration)?;
        let changed = self.visit_strings(&configuration, |path, text| {
            let template = ConfigError::template(path, text)?;
            evaluate(&template, path, scope)
        })?;
        Ok(changed.map_or(configuration, Cow::Owned))
    }

    /// Visits each string that may contain expressions. Returns the updated configuration if any
    /// was replaced.
    fn visit_strings(
        &self,
        configuration: &Value,
        mut visit: impl FnMut(&str, &str) -> Result<Option<Value>, ConfigError>,
    ) -> Result<Option<Value>, ConfigError> {
        let Value::Object(fields) = configuration else {
            return Ok(None);
        };
        let mut changed = None;
        for (name, value) in fields
            .iter()
            .filter(|(name, _)| !self.deferred_fields.contains(&name.as_str()))
        {
            if let Some(value) = walk(value, name, 0, &mut visit)? {
                changed
                    .get_or_insert_with(|| fields.clone())
                    .insert(name.clone(), value);
            }
        }
        Ok(changed.map(Value::Object))
    }
}

fn object(configuration: &Value) -> Result<Cow<'_, Value>, ConfigError> {
    normalized(configuration).map_err(|reason| ConfigError::new("", reason, "an object"))
}

fn walk(
    value: &Value,
    path: &str,
    depth: usize,
    visit: &mut impl FnMut(&str, &str) -> Result<Option<Value>, ConfigError>,
) -> Result<Option<Value>, ConfigError> {
    if depth > DEPTH_MAX {
        return Ok(None);
    }
    match value {
        Value::String(text) => visit(path, text),
        Value::Array(items) => {
            let mut changed: Option<Vec<Value>> = None;
            for (index, item) in items.iter().enumerate() {
                if let Some(item) = walk(item, &format!("{path}[{index}]"), depth + 1, visit)? {
                    changed.get_or_insert_with(|| items.clone())[index] = item;
                }
            }
            Ok(changed.map(Value::Array))
        }
        Value::Object(fields) => {
            let mut changed = None;
            for (name, field) in fields {
                if let Some(field) = walk(field, &format!("{path}.{name}"), depth + 1, visit)? {
                    changed
                        .get_or_insert_with(|| fields.clone())
                        .insert(name.clone(), field);
                }
            }
            Ok(changed.map(Value::Object))
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => Ok(None),
    }
}

fn evaluate(
    template: &Template,
    path: &str,
    scope: &dyn Scope,
) -> Result<Option<Value>, ConfigError> {
    if template.as_literal().is_some() {
        return Ok(None);
    }
    let expected = "an expression over #api, #properties and #dictionaries";
    let value = template
        .evaluate(scope)
        .map_err(|error| ConfigError::new(path, error.to_string(), expected))?;
    if value.is_null() {
        return Err(ConfigError::new(path, "null", expected));
    }
    Ok(Some(to_json(&value)))
}
