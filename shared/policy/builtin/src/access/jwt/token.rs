//! A signed token in compact form (RFC 7515 §7.1), parsed once.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde::de::IgnoredAny;
use tidegate_expression::{Text, Value, ValueMap, parse_json};

use crate::access::bearer::TOKEN_BYTES_MAX;

/// A well-formed token, untrusted until its signature is verified.
#[derive(Clone, Debug)]
pub struct Token {
    pub(super) text: Text,
    pub(super) header: Header,
    pub(super) claims: Arc<ValueMap>,
    signed_bytes: usize,
    pub(super) signature: Vec<u8>,
}

/// The relevant fields of a token's header (RFC 7515 §4.1).
#[derive(Clone, Debug, Deserialize)]
pub(super) struct Header {
    pub(super) alg: String,
    pub(super) kid: Option<String>,
    pub(super) typ: Option<String>,
    /// Critical extensions; none is supported.
    pub(super) crit: Option<IgnoredAny>,
}

impl Token {
    /// Parses a token; returns `None` if it is malformed.
    #[must_use]
    pub fn parse(text: Text) -> Option<Self> {
        if text.len() > TOKEN_BYTES_MAX {
            return None;
        }
        let (signed, signature) = text.rsplit_once('.')?;
        let (header, claims) = signed.split_once('.')?;
        let header = serde_json::from_slice(&decode(header)?).ok()?;
        let Value::Map(claims) = parse_json(&decode(claims)?).ok()? else {
            return None;
        };
        Some(Self {
            signed_bytes: signed.len(),
            signature: decode(signature)?,
            header,
            claims,
            text,
        })
    }

    /// Returns the signing input.
    pub(super) fn signed(&self) -> &[u8] {
        &self.text.as_bytes()[..self.signed_bytes]
    }

    /// Returns a claim as text. Numbers are converted; null and missing claims give `None`.
    ///
    /// If no claim has that name, it is read as a path into nested claims, such as
    /// `realm_access.name`.
    pub(super) fn text_claim(&self, name: &str) -> Option<Text> {
        let claim = self.claims.get(name);
        claim.or_else(|| nested(&self.claims, name))?.to_text()
    }

    /// Returns the unverified token, as selection rules see it in `#context.attributes['jwt']`.
    #[must_use]
    pub fn unverified(&self) -> Value {
        unverified(&self.text, Arc::clone(&self.claims))
    }

    /// The same for raw text, which may be an opaque token without claims.
    #[must_use]
    pub fn unverified_of(text: &Text) -> Value {
        match Self::parse(text.clone()) {
            Some(token) => token.unverified(),
            None => unverified(text, Arc::default()),
        }
    }
}

fn unverified(text: &Text, claims: Arc<ValueMap>) -> Value {
    let mut token = ValueMap::new();
    token.insert("token", text.clone());
    token.insert("claims", Value::Map(claims));
    token.into()
}

/// The claim that a path such as `realm_access.name` leads to.
fn nested<'c>(claims: &'c ValueMap, path: &str) -> Option<&'c Value> {
    let (first, rest) = path.split_once('.')?;
    let outer = claims.get(first)?;
    rest.split('.').try_fold(outer, |claim, name| match claim {
        Value::Map(inner) => inner.get(name),
        _ => None,
    })
}

fn decode(part: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(part).ok()
}
