//! Passes claims to the backend in headers.

use http::{HeaderName, HeaderValue};
use tidegate_expression::Value;
use tidegate_policy::{ConfigError, ExchangeRequest};

use super::{config::JwtConfig, token::Token};
use crate::access::{claim_rules::is_verified, public_issuers::is_public};

/// The name of a claim for each header.
#[derive(Debug)]
pub(super) struct ClaimHeaders {
    headers: Box<[(HeaderName, String)]>,
    omits_unverified: bool,
}

impl ClaimHeaders {
    pub(super) fn compile(config: &JwtConfig) -> Result<Self, ConfigError> {
        let compile = |(name, claim): (&String, &String)| {
            let invalid = |found: &str, expected| {
                ConfigError::new(
                    format!("claimHeaders.{name}"),
                    format!("{found:?}"),
                    expected,
                )
            };
            if claim.trim().is_empty() || claim.contains('{') {
                return Err(invalid(claim, "the name of a claim, such as email"));
            }
            let name = name
                .parse()
                .map_err(|_invalid| invalid(name, "a header name"))?;
            Ok((name, claim.trim().to_owned()))
        };
        let headers = config.claim_headers.iter().map(compile);
        Ok(Self {
            headers: headers.collect::<Result<_, _>>()?,
            omits_unverified: config.omit_unverified_claims == Some(true),
        })
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &HeaderName> {
        self.headers.iter().map(|(name, _)| name)
    }

    /// A header is absent if the token lacks its claim, or if no header can carry that.
    pub(super) fn write(&self, token: &Token, request: &mut ExchangeRequest) {
        for (name, claim) in &self.headers {
            request.remove_header(name);
            if self.omits_unverified && is_unverified(token, claim) {
                continue;
            }
            if let Some(value) = token.claim(claim).and_then(header_value) {
                request.headers.put(name, &value);
            }
        }
    }
}

/// Where the token does not say, only an organisation's own provider is trusted to have checked the claim.
fn is_unverified(token: &Token, claim: &str) -> bool {
    let claims = &token.content.claims;
    match is_verified(claims, claim) {
        Some(is_verified) => !is_verified,
        None => claims
            .get("iss")
            .and_then(Value::as_text)
            .is_some_and(is_public),
    }
}

fn header_value(claim: &Value) -> Option<HeaderValue> {
    match claim {
        Value::List(items) => {
            let texts: Vec<_> = items.iter().filter_map(Value::to_text).collect();
            let texts: Vec<_> = texts.iter().map(|text| text.as_bytes()).collect();
            HeaderValue::from_bytes(&texts.join(&b',')).ok()
        }
        Value::Map(_) => None,
        scalar => HeaderValue::from_bytes(scalar.to_text()?.as_bytes()).ok(),
    }
}
