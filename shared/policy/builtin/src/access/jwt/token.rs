//! A signed token in compact form (RFC 7515 §7.1), parsed once.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde::de::IgnoredAny;
use tidegate_expression::{Text, Value, ValueMap, parse_json};

use super::claims::Validity;
use super::key::{Fingerprint, VerificationKey};
use crate::access::{bearer::TOKEN_BYTES_MAX, claim_rules};

/// A well-formed token, untrusted until its signature is verified.
#[derive(Clone, Debug)]
pub struct Token {
    pub(super) text: Text,
    pub(super) content: Arc<Content>,
    /// The key that verified the signature for an earlier request; `None` unless the token was cached.
    pub(super) verified_by: Option<Fingerprint>,
}

/// The parsed header and claims. They depend on no configuration, and the token cannot be rebuilt from them.
#[derive(Debug)]
pub(super) struct Content {
    pub(super) header: Header,
    pub(super) claims: Arc<ValueMap>,
    /// `None` if `exp` or `nbf` is not a number.
    pub(super) validity: Option<Validity>,
    /// The client by the standard claims: `azp`, else the first `aud`, else `client_id`.
    pub(super) client_id: Option<Text>,
}

/// The relevant fields of a token's header (RFC 7515 §4.1).
#[derive(Debug, Deserialize)]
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
        let Value::Map(mut claims) = parse_json(&decode(claims)?).ok()? else {
            return None;
        };
        decode(signature)?;
        if let Some(audience) = claims
            .get("aud")
            .and_then(Value::as_text)
            .map(Text::sole_element)
        {
            Arc::make_mut(&mut claims).insert("aud", audience);
        }
        let content = Content {
            header,
            validity: Validity::of(&claims),
            client_id: standard_client_id(&claims),
            claims,
        };
        Some(Self {
            text,
            content: Arc::new(content),
            verified_by: None,
        })
    }

    /// Returns the one of `keys` that signed the token. No signature is computed if the key that
    /// verified it earlier is among them.
    pub(super) fn signing_key<'k>(
        &self,
        mut keys: impl Iterator<Item = &'k VerificationKey> + Clone,
    ) -> Option<Fingerprint> {
        if let Some(earlier) = self.verified_by
            && keys.clone().any(|key| key.fingerprint == earlier)
        {
            return Some(earlier);
        }
        let (signed, signature) = self.text.rsplit_once('.')?;
        let signature = decode(signature)?;
        let key = keys.find(|key| key.verifies(signed.as_bytes(), &signature))?;
        Some(key.fingerprint)
    }

    /// Returns a claim as text. Numbers are converted; null and missing claims give `None`.
    ///
    /// If no claim has that name, it is read as a path into nested claims, such as
    /// `realm_access.name`.
    pub(super) fn text_claim(&self, name: &str) -> Option<Text> {
        self.claim(name)?.to_text()
    }

    /// Returns the client that a claim names: of a list, the first element.
    pub(super) fn client_claim(&self, name: &str) -> Option<Text> {
        usable_id(first(self.claim(name)?)?)
    }

    pub(super) fn claim(&self, name: &str) -> Option<&Value> {
        claim_rules::claim(&self.content.claims, name)
    }

    /// Returns the unverified token, as selection rules see it in `#context.attributes['jwt']`.
    #[must_use]
    pub fn unverified(&self) -> Value {
        unverified(&self.text, Arc::clone(&self.content.claims))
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

fn standard_client_id(claims: &ValueMap) -> Option<Text> {
    claims
        .get("azp")
        .and_then(usable_id)
        .or_else(|| usable_id(first(claims.get("aud")?)?))
        .or_else(|| usable_id(claims.get("client_id")?))
}

fn first(claim: &Value) -> Option<&Value> {
    match claim {
        Value::List(all) => all.first(),
        one => Some(one),
    }
}

fn usable_id(id: &Value) -> Option<Text> {
    id.to_text().filter(|id| !id.trim().is_empty())
}

fn unverified(text: &Text, claims: Arc<ValueMap>) -> Value {
    let mut token = ValueMap::new();
    token.insert("token", text.clone());
    token.insert("claims", Value::Map(claims));
    let header = text.split_once('.').and_then(|(header, _)| decode(header));
    token.insert(
        "headers",
        header.and_then(|header| parse_json(&header).ok()),
    );
    token.into()
}

fn decode(part: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(part).ok()
}
