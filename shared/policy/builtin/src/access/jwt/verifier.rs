//! A compiled `jwt` configuration.

use std::{
    fmt,
    sync::{Arc, LazyLock},
};

use http::{HeaderName, StatusCode};
use tidegate_expression::{Requirements, Text, Value};
use tidegate_policy::{
    BoxFuture, ConfigError, Exchange, ExchangeRequest, Failure, Principal, Services,
};

use super::{
    INVALID_BINDING, INVALID_TOKEN, KEYS_UNAVAILABLE,
    algorithm::Signature,
    cache::{TOKEN_CACHE, TokenCache},
    claim_headers::ClaimHeaders,
    claims::{CertificateBinding, TypCheck},
    config::JwtConfig,
    expected::ExpectedClaims,
    jwks::{KeySets, has_usable_set},
    key::Fingerprint,
    keys::{Keys, SignatureResult},
    revocation::Revocations,
    token::Token,
};
use crate::access::{
    bearer::{bearer_token, bearer_token_or_cookie, remove_bearer_token},
    request_cookies::remove_cookies,
};
use crate::support::environment::PerEnvironment;

/// Why a token of another issuer is rejected.
pub const OTHER_ISSUER: &str = "the token's `iss` is not the `issuer`";

const SHOWN_ISSUER_CHARS_MAX: usize = 200;

const DEFAULT_USER_CLAIM: &str = "sub";

/// Those of OpenID Connect, RFC 9068, Okta and Microsoft Entra ID.
const CLIENT_CLAIMS: [&str; 4] = ["azp", "client_id", "cid", "appid"];

/// Verifies tokens and stores their claims in the exchange.
#[derive(Debug)]
pub struct JwtVerifier {
    /// `None` if each key of a set has its own.
    signature: Option<Signature>,
    keys: Keys,
    expected: ExpectedClaims,
    claim_headers: ClaimHeaders,
    requires_subscription: bool,
    types: Option<TypCheck>,
    binding: Option<CertificateBinding>,
    revocations: Option<PerEnvironment<Revocations>>,
    user_claim: String,
    client_id_claim: Option<String>,
    cookie_name: Option<String>,
    extracts_claims: bool,
    propagates_header: bool,
    pub(super) cache: &'static LazyLock<TokenCache>,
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
        let expected = ExpectedClaims::compile(config)?;
        let keys = Keys::compile(config)?;
        Ok(Self {
            signature: if matches!(keys, Keys::Sets(_)) {
                config.signature
            } else {
                Some(config.signature.unwrap_or_default())
            },
            expected,
            keys,
            claim_headers: ClaimHeaders::compile(config)?,
            requires_subscription: config.require_subscription != Some(false),
            types: TypCheck::compile(config.token_typ_validation.as_ref()),
            binding: CertificateBinding::compile(config.confirmation_method_validation.as_ref())?,
            revocations: Revocations::compile(config.revocation_check.as_ref())?,
            user_claim: named(&config.user_claim).unwrap_or(DEFAULT_USER_CLAIM.to_owned()),
            client_id_claim: named(&config.client_id_claim),
            cookie_name: config.cookie_name.as_deref().map(cookie_name).transpose()?,
            extracts_claims: config.extract_claims == Some(true),
            propagates_header: config.propagate_auth_header != Some(false),
            cache: &TOKEN_CACHE,
        })
    }

    /// Bodies that a check reads.
    #[must_use]
    pub fn needs(&self) -> Requirements {
        self.keys.needs()
    }

    /// Returns the text of a request's token; an empty one if it is blank, oversized or ambiguous.
    #[must_use]
    pub fn find_token(&self, request: &ExchangeRequest) -> Option<Text> {
        match &self.cookie_name {
            None => bearer_token(request),
            Some(name) => bearer_token_or_cookie(request, name),
        }
    }

    /// Parses a token, unless this edge has accepted it before; returns `None` if it is malformed.
    /// Either way the token is untrusted until [`JwtVerifier::verify`] accepts it.
    #[must_use]
    pub fn read(&self, text: Text) -> Option<Token> {
        self.cache.get_or_parse(text)
    }

    /// The client a token was issued to: the configured claim, else a usual one.
    #[must_use]
    pub fn client_id(&self, token: &Token) -> Option<Text> {
        match &self.client_id_claim {
            Some(claim) => token.client_claim(claim),
            // The audience is this API, and so the same for all clients.
            None if self.names_issuer() => CLIENT_CLAIMS
                .iter()
                .find_map(|claim| token.client_claim(claim)),
            None => token.content.client_id.clone(),
        }
    }

    /// Whether the token's client needs a subscription.
    #[must_use]
    pub fn requires_subscription(&self) -> bool {
        self.requires_subscription
    }

    /// Whether an `issuer` is configured. Without one, responses are those of Gravitee: always 401, and without a challenge.
    #[must_use]
    pub fn names_issuer(&self) -> bool {
        self.expected.names_issuer()
    }

    /// Whether an unverified token names the configured issuer, if there is one.
    #[must_use]
    pub fn has_issuer(&self, token: &Token, exchange: &Exchange, services: &Services) -> bool {
        let has_issuer = self.expected.has_issuer(token, exchange);
        // No token names a mistyped issuer, so only this fetch can show the mistake in the API's health.
        if !has_issuer
            && let Keys::Sets(KeySets::Fixed(source)) = &self.keys
            && source.latest().is_none()
        {
            source.refresh_in_background(services);
        }
        has_issuer
    }

    /// The headers in which the backend gets claims.
    pub fn claim_headers(&self) -> impl Iterator<Item = &HeaderName> {
        self.claim_headers.names()
    }

    /// Checks signature, claims, type and binding; then writes the attributes and headers.
    pub fn verify<'a>(
        &'a self,
        token: Token,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Verification<'a> {
        if !self.has_issuer(&token, exchange, services) {
            return Verification::Done(Err(invalid(other_issuer(&token))));
        }
        let signature = match self.signature_of(&token) {
            Ok(signature) => signature,
            Err(failure) => return Verification::Done(Err(failure)),
        };
        if token.content.header.crit.is_some() {
            return Verification::Done(Err(invalid("critical extensions are not supported")));
        }
        match self.keys.check(&token, signature, exchange, services) {
            SignatureResult::Valid(key) if self.revocations.is_some() => {
                let accepting = self.accept_unrevoked(token, key, exchange, services);
                Verification::Waiting(Box::pin(accepting))
            }
            SignatureResult::Valid(key) => Verification::Done(self.accept(&token, key, exchange)),
            SignatureResult::Invalid(cause) => Verification::Done(Err(invalid(cause))),
            SignatureResult::UnknownKey(source) => Verification::Waiting(Box::pin(async move {
                source.refresh(services).await;
                match self.keys.check(&token, signature, exchange, services) {
                    SignatureResult::Valid(key) => {
                        self.accept_unrevoked(token, key, exchange, services).await
                    }
                    SignatureResult::Invalid(cause) => Err(invalid(cause)),
                    SignatureResult::UnknownKey(source) => Err(match source.cause() {
                        Some(cause)
                            if self.names_issuer() && !has_usable_set(&source, services) =>
                        {
                            keys_unavailable(cause)
                        }
                        Some(cause) => Box::new(invalid(cause).temporary()),
                        None => invalid(format!(
                            "the key is not in the set, or not for {}",
                            signature.name()
                        )),
                    }),
                }
            })),
        }
    }

    /// Returns the algorithm that a token names, if any key can have it.
    fn signature_of(&self, token: &Token) -> Result<Signature, Box<Failure>> {
        let is_named = |signature: &Signature| token.content.header.alg == signature.name();
        match self.signature {
            Some(only) if is_named(&only) => Ok(only),
            Some(only) => Err(invalid(format!("not signed with {}", only.name()))),
            None => Signature::PUBLIC
                .into_iter()
                .find(is_named)
                .ok_or_else(|| invalid("not signed with a private key")),
        }
    }

    /// Checks revocation, then accepts a token whose signature is valid.
    async fn accept_unrevoked(
        &self,
        token: Token,
        key: Fingerprint,
        exchange: &mut Exchange,
        services: &Services,
    ) -> Result<(), Box<Failure>> {
        if let Some(revocations) = &self.revocations {
            let revocations = revocations
                .get(exchange)
                .map_err(|cause| Box::new(invalid(cause).temporary()))?;
            revocations.check(&token, services).await?;
        }
        self.accept(&token, key, exchange)
    }

    /// Checks the claims of a token that `key` signed, caches it, and sets the attributes.
    fn accept(
        &self,
        token: &Token,
        key: Fingerprint,
        exchange: &mut Exchange,
    ) -> Result<(), Box<Failure>> {
        let now_ms = exchange.request.timestamp_ms;
        let validity = token.content.validity;
        let Some(validity) = validity.filter(|validity| validity.includes(now_ms)) else {
            return Err(invalid("expired, or not valid yet"));
        };
        if let Some(cause) = self.expected.mismatch(token, exchange) {
            return Err(invalid(cause));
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
        if token.verified_by != Some(key) {
            self.cache.insert(token, key, now_ms);
        }
        self.expected.check_scopes(token)?;
        self.expected.check_roles(token)?;
        exchange.token_expiry_ms = validity.expires_at_ms();
        if self.expected.ends_streams {
            exchange.end_access_at(validity.rejected_from_ms());
        }
        let user = token.text_claim(&self.user_claim);
        exchange.identify(match user {
            Some(_) => Principal::Claims(Arc::clone(&token.content.claims)),
            None => Principal::Token(token.text.clone()),
        });
        let attributes = &mut exchange.attributes;
        attributes.set_platform("jwt.token", token.text.clone());
        attributes.set_platform("oauth.client_id", self.client_id(token));
        attributes.set_platform("user", user);
        if self.extracts_claims {
            let claims = Arc::clone(&token.content.claims);
            attributes.set_platform("jwt.claims", Value::Map(claims));
        }
        if !self.propagates_header {
            remove_bearer_token(&mut exchange.request);
            if let Some(name) = &self.cookie_name {
                remove_cookies(&mut exchange.request, |own| own == name.as_bytes());
            }
        }
        self.claim_headers.write(token, &mut exchange.request);
        Ok(())
    }
}

/// The name of a cookie has the characters of a header's name (RFC 6265 §4.1.1), but its case counts.
fn cookie_name(name: &str) -> Result<String, ConfigError> {
    HeaderName::from_bytes(name.as_bytes())
        .map(|_| name.to_owned())
        .map_err(|_invalid| {
            ConfigError::new("cookieName", format!("{name:?}"), "the name of a cookie")
        })
}

/// Returns [`OTHER_ISSUER`] with the start of the token's `iss`, which is not verified.
#[must_use]
pub fn other_issuer(token: &Token) -> String {
    match token.text_claim("iss") {
        Some(issuer) => {
            let shown: String = issuer.chars().take(SHOWN_ISSUER_CHARS_MAX).collect();
            format!("{OTHER_ISSUER}, but {shown:?}")
        }
        None => format!("{OTHER_ISSUER}, but missing"),
    }
}

/// A 401 would make clients discard their valid tokens.
fn keys_unavailable(cause: String) -> Box<Failure> {
    let failure = Failure::new(StatusCode::SERVICE_UNAVAILABLE)
        .with_key(KEYS_UNAVAILABLE)
        .with_message(Text::constant("Temporarily Unavailable"));
    Box::new(failure.with_cause(cause).temporary())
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
