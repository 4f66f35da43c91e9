//! A compiled `jwt` configuration.

use std::fmt;

use http::StatusCode;
use http::header::AUTHORIZATION;
use tidegate_expression::{Needs, Text, Value};
use tidegate_policy::{BoxFuture, ConfigError, Exchange, Failure, Services};

use super::algorithm::Signature;
use super::claims::{CertificateBinding, TypCheck, expires_at_ms, is_within_validity};
use super::config::JwtConfig;
use super::keys::{Keys, SignatureResult};
use super::revocation::Revocations;
use super::token::Token;
use super::{INVALID_BINDING, INVALID_TOKEN};

const DEFAULT_USER_CLAIM: &str = "sub";

/// Verifies tokens and stores their claims in the exchange.
#[derive(Debug)]
pub struct JwtVerifier {
    signature: Signature,
    keys: Keys,
    types: Option<TypCheck>,
    binding: Option<CertificateBinding>,
    revocations: Option<Revocations>,
    user_claim: String,
    client_id_claim: Option<String>,
    extracts_claims: bool,
    propagates_header: bool,
}

/// Result of a verification, either immediate or after a call to the issuer.
pub enum Verification<'a> {
    /// Decided with cached keys.
    Done(Result<(), Box<Failure>>),
    /// Waiting for keys from the issuer.
    Waiting(BoxFuture<'a, Result<(), Box<Failure>>>),
}

impl fmt::Debug for Verification<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done(result) => f.debug_tuple("Done").field(result).finish(),
            Self::Waiting(_) => f.write_str("Waiting(..)"),
        }
    }
}

impl JwtVerifier {
    /// Parses the keys and compiles the expressions of a configuration.
    ///
    /// # Errors
    /// Fails on the first invalid field.
    pub fn compile(config: &JwtConfig) -> Result<Self, ConfigError> {
        let named = |claim: &Option<String>| {
            let claim = claim.as_deref().map(str::trim);
            claim.filter(|claim| !claim.is_empty()).map(str::to_owned)
        };
        Ok(Self {
            signature: config.signature,
            keys: Keys::compile(config)?,
            types: TypCheck::compile(config.token_typ_validation.as_ref()),
            binding: CertificateBinding::compile(config.confirmation_method_validation.as_ref())?,
            revocations: Revocations::compile(config.revocation_check.as_ref())?,
            user_claim: named(&config.user_claim).unwrap_or(DEFAULT_USER_CLAIM.to_owned()),
            client_id_claim: named(&config.client_id_claim),
            extracts_claims: config.extract_claims == Some(true),
            propagates_header: config.propagate_auth_header != Some(false),
        })
    }

    /// Bodies that a check reads.
    #[must_use]
    pub fn needs(&self) -> Needs {
        self.keys.needs()
    }

    /// The client a token was issued to: the configured claim, else `azp`, the first `aud`, `client_id`.
    #[must_use]
    pub fn client_id(&self, token: &Token) -> Option<Text> {
        let usable = |id: Text| Some(id).filter(|id| !id.trim().is_empty());
        if let Some(claim) = &self.client_id_claim {
            return token.text_claim(claim).and_then(usable);
        }
        let audience = || match token.claims.get("aud")? {
            Value::List(all) => all.first()?.to_text(),
            one => one.to_text(),
        };
        let authorised = token.text_claim("azp").and_then(usable);
        authorised
            .or_else(|| audience().and_then(usable))
            .or_else(|| token.text_claim("client_id").and_then(usable))
    }

    /// Checks signature, dates, type and binding; then writes the attributes.
    pub fn verify<'a>(
        &'a self,
        token: Token,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Verification<'a> {
        if token.header.alg != self.signature.name() {
            let cause = format!("not signed with {}", self.signature.name());
            return Verification::Done(Err(invalid(cause)));
        }
        if token.header.crit.is_some() {
            return Verification::Done(Err(invalid("critical extensions are not supported")));
        }
        match self.keys.check(&token, self.signature, exchange, services) {
            SignatureResult::Valid if self.revocations.is_some() => {
                Verification::Waiting(Box::pin(self.accept_unrevoked(token, exchange, services)))
            }
            SignatureResult::Valid => Verification::Done(self.accept(&token, exchange)),
            SignatureResult::Invalid(cause) => Verification::Done(Err(invalid(cause))),
            SignatureResult::UnknownKey(source) => Verification::Waiting(Box::pin(async move {
                source.refresh(services).await;
                match self.keys.check(&token, self.signature, exchange, services) {
                    SignatureResult::Valid => {
                        self.accept_unrevoked(token, exchange, services).await
                    }
                    SignatureResult::Invalid(cause) => Err(invalid(cause)),
                    SignatureResult::UnknownKey(source) => Err(match source.cause() {
                        Some(cause) => Box::new(invalid(cause).temporary()),
                        None => invalid("the key is not in the set"),
                    }),
                }
            })),
        }
    }

    /// Checks revocation, then accepts a token whose signature is valid.
    async fn accept_unrevoked(
        &self,
        token: Token,
        exchange: &mut Exchange,
        services: &Services,
    ) -> Result<(), Box<Failure>> {
        if let Some(revocations) = &self.revocations {
            revocations.check(&token, services).await?;
        }
        self.accept(&token, exchange)
    }

    /// Checks the claims of a token whose signature is valid, and sets the attributes.
    fn accept(&self, token: &Token, exchange: &mut Exchange) -> Result<(), Box<Failure>> {
        if !is_within_validity(token, exchange.request.timestamp_ms) {
            return Err(invalid("expired, or not valid yet"));
        }
        if let Some(types) = &self.types
            && !types.accept(token)
        {
            return Err(invalid("unexpected token type"));
        }
        if let Some(binding) = &self.binding
            && !binding.matches(token, &exchange.request)
        {
            return Err(unauthorized(
                INVALID_BINDING,
                "bound to another certificate",
            ));
        }
        exchange.token_expiry_ms = expires_at_ms(token);
        let attributes = &mut exchange.attributes;
        attributes.set_platform("jwt.token", token.text.clone());
        attributes.set_platform("oauth.client_id", self.client_id(token));
        attributes.set_platform("user", token.text_claim(&self.user_claim));
        if self.extracts_claims {
            attributes.set_platform("jwt.claims", Value::Map(token.claims.clone()));
        }
        if !self.propagates_header {
            exchange.request.headers.discard(&AUTHORIZATION);
        }
        Ok(())
    }
}

pub(super) fn invalid(cause: impl fmt::Display) -> Box<Failure> {
    unauthorized(INVALID_TOKEN, cause)
}

pub(super) fn unauthorized(key: &'static str, cause: impl fmt::Display) -> Box<Failure> {
    let failure = Failure::new(StatusCode::UNAUTHORIZED);
    let failure = failure
        .with_key(key)
        .with_message(Text::constant("Unauthorized"));
    Box::new(failure.with_cause(cause))
}
