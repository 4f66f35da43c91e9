//! The verified claims about a user.

use openidconnect::AdditionalClaims;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The claims that the library has no field for.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct OtherClaims {
    #[serde(flatten)]
    claims: Map<String, Value>,
}

impl AdditionalClaims for OtherClaims {}

/// The claims of the ID token, and those of the UserInfo response that the ID token lacks.
#[derive(Debug)]
pub struct Claims {
    /// The provider's issuer URL.
    pub issuer: String,
    /// The user's permanent identifier, unique for the issuer.
    pub subject: String,
    pub(crate) all: Map<String, Value>,
}

impl Claims {
    /// Returns the values of the claim with exactly this name, or else at this dotted path, such as
    /// `realm_access.roles`. A string, boolean or number gives one value, and a list gives those that it contains.
    #[must_use]
    pub fn values(&self, path: &str) -> Vec<String> {
        let claim = self.all.get(path).or_else(|| {
            let mut names = path.split('.');
            let first = self.all.get(names.next()?)?;
            names.try_fold(first, |value, name| value.get(name))
        });
        match claim {
            Some(Value::Array(items)) => items.iter().filter_map(scalar).collect(),
            claim => claim.and_then(scalar).into_iter().collect(),
        }
    }
}

fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// Returns the library's typed claims as JSON.
pub(crate) fn to_map(claims: &impl Serialize) -> Map<String, Value> {
    match serde_json::to_value(claims) {
        Ok(Value::Object(map)) => map,
        _ => Map::new(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn values_are_found_by_exact_name_before_path() {
        let claims = Claims {
            issuer: String::new(),
            subject: String::new(),
            all: to_map(&json!({
                "a.b": "exact",
                "a": {"b": "nested", "roles": ["x", 7, true, null, ["y"]]},
                "verified": false,
            })),
        };
        assert_eq!(claims.values("a.b"), ["exact"]);
        assert_eq!(claims.values("a.roles"), ["x", "7", "true"]);
        assert_eq!(claims.values("verified"), ["false"]);
        for path in ["", "a", "a.missing", "verified.more"] {
            assert!(claims.values(path).is_empty(), "{path}");
        }
    }
}
