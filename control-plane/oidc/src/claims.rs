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

/// The claims that users can set to anything, each with those that say that the provider has verified it.
/// `xms_edov` is Entra ID's.
const VERIFIED_BY: [(&str, &[&str]); 2] = [
    ("email", &["email_verified", "xms_edov"]),
    ("phone_number", &["phone_number_verified"]),
];

impl Claims {
    /// Adds the claims of the UserInfo response that the ID token lacks.
    pub(crate) fn add_user_info(&mut self, mut info: Map<String, Value>) {
        for (claim, flags) in VERIFIED_BY {
            // Its flags would be about another address.
            if self
                .all
                .get(claim)
                .is_some_and(|own| info.get(claim) != Some(own))
            {
                info.retain(|name, _| !flags.contains(&name.as_str()));
            }
        }
        for (name, value) in info {
            self.all.entry(name).or_insert(value);
        }
    }

    /// Returns the names of the top-level claims.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.all.keys().map(String::as_str)
    }

    /// Returns whether a top-level claim is a list.
    #[must_use]
    pub fn is_list(&self, name: &str) -> bool {
        self.all.get(name).is_some_and(Value::is_array)
    }

    /// Like [`Claims::values`], but without an e-mail address or a phone number that is not verified.
    #[must_use]
    pub fn verified_values(&self, path: &str) -> Vec<String> {
        let is_set = |flag: &&str| {
            self.values(flag)
                .iter()
                .any(|value| value == "true" || value == "1")
        };
        match VERIFIED_BY.iter().find(|(claim, _)| *claim == path) {
            Some((_, flags)) if !flags.iter().any(is_set) => Vec::new(),
            _ => self.values(path),
        }
    }

    /// Returns whether the user has this claim, but the provider has only said where to fetch it. Entra ID does so for
    /// more than 200 groups.
    #[must_use]
    pub fn is_withheld(&self, name: &str) -> bool {
        let is_elsewhere = self
            .all
            .get("_claim_names")
            .is_some_and(|names| names.get(name).is_some());
        !self.all.contains_key(name)
            && (is_elsewhere || (name == "groups" && self.all.contains_key("hasgroups")))
    }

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
