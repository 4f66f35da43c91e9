//! An option in which stored deployments can have any value.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use serde_json::Value;
use tidegate_policy::{ConfigError, read_configuration};

use crate::kafka::rules::RuleCompiler;

#[derive(Clone, Debug)]
pub(super) struct Tolerated<T>(Option<Result<T, ConfigError>>);

impl<T> Tolerated<T> {
    /// Returns the value of the option `name`. An invalid one blocks the next deployment, and counts as absent.
    pub(super) fn get(&self, name: &str, compiler: &mut RuleCompiler) -> Option<&T> {
        compiler.tolerate(self.0.as_ref()?.as_ref().map_err(|error| {
            let dot = if error.path.starts_with(char::is_alphabetic) {
                "."
            } else {
                ""
            };
            ConfigError {
                path: format!("{name}{dot}{}", error.path),
                ..error.clone()
            }
        }))
    }
}

impl<T> Default for Tolerated<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<'de, T: DeserializeOwned + JsonSchema> Deserialize<'de> for Tolerated<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = Option::<Value>::deserialize(deserializer)?;
        Ok(Self(value.as_ref().map(read_configuration::<T>)))
    }
}
