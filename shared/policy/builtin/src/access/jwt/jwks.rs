//! Key sets behind a URL (RFC 7517 §5).
//!
//! A key id that is not in the set asks again, but only after a pause, so that invented ids cost the issuer nothing.
//! While the issuer is down the last set goes on being used.

use std::sync::Arc;
use std::time::Duration;

use tidegate_expression::{Needs, Template};
use tidegate_policy::{CallOptions, ConfigError, Exchange, Services};

use super::algorithm::Signature;
use super::config::JwtConfig;
use super::key::{Jwk, VerificationKey};
use super::keys::Tried;
use super::token::Token;
use crate::access::fetched::{Recipe, Source, Sources, absolute};

/// After this time a set is fetched anew, while it goes on being used.
const FRESH_MS: u64 = 5 * 60 * 1000;

/// After this time without a successful call a set is used no more: a key may have been revoked.
const USABLE_MS: u64 = 24 * 60 * 60 * 1000;

/// Longest key set in bytes.
const SET_BYTES_MAX: u64 = 512 * 1024;

/// Most keys of a set.
const KEYS_MAX: usize = 128;

const REDIRECTS_MAX: u8 = 5;

const DEFAULT_TIMEOUT_MS: u64 = 2000;

/// Longest timeout that can be configured.
const TIMEOUT_MS_MAX: u64 = 60 * 1000;

/// How a URL is called, as it is configured.
pub(super) struct Calls {
    pub(super) connect_timeout: Option<u64>,
    pub(super) request_timeout: Option<u64>,
    pub(super) follow_redirects: Option<bool>,
    pub(super) use_system_proxy: Option<bool>,
    pub(super) response_bytes_max: u64,
}

/// Puts defaults and bounds to what is configured.
pub(super) fn call_options(calls: &Calls) -> CallOptions {
    let time = |configured: Option<u64>| {
        let ms = configured.unwrap_or(DEFAULT_TIMEOUT_MS);
        Duration::from_millis(ms.clamp(1, TIMEOUT_MS_MAX))
    };
    CallOptions {
        connect_timeout: time(calls.connect_timeout),
        timeout: time(calls.request_timeout),
        response_bytes_max: calls.response_bytes_max,
        redirects_max: match calls.follow_redirects {
            Some(true) => REDIRECTS_MAX,
            Some(false) | None => 0,
        },
        use_system_proxy: calls.use_system_proxy == Some(true),
        ..CallOptions::default()
    }
}

/// A URL with its key set.
pub(super) type KeySource = Source<KeySet>;

/// The sources of one verifier.
pub(super) enum KeySets {
    Fixed(Arc<KeySource>),
    Computed(Template, Sources<KeySet>),
}

impl KeySets {
    pub(super) fn compile(parameter: &str, config: &JwtConfig) -> Result<Self, ConfigError> {
        let options = call_options(&Calls {
            connect_timeout: config.connect_timeout,
            request_timeout: config.request_timeout,
            follow_redirects: config.follow_redirects,
            use_system_proxy: config.use_system_proxy,
            response_bytes_max: SET_BYTES_MAX,
        });
        let signature = config.signature;
        let recipe = Arc::new(Recipe {
            options: Arc::new(options),
            accept: "application/json, application/jwk-set+json",
            authorization: None,
            read: Box::new(move |content| KeySet::parse(content, signature)),
        });
        let template = ConfigError::template("resolverParameter", parameter)?;
        let Some(text) = template.as_literal() else {
            return Ok(Self::Computed(template, Sources::new(recipe)));
        };
        let url = absolute(text).ok_or_else(|| {
            let expected = "an absolute URL with http or https";
            ConfigError::new("resolverParameter", format!("{text:?}"), expected)
        })?;
        Ok(Self::Fixed(Arc::new(Source::new(url, &recipe))))
    }

    pub(super) fn needs(&self) -> Needs {
        match self {
            Self::Fixed(_) => Needs::NONE,
            Self::Computed(template, _) => template.needs(),
        }
    }

    pub(super) fn check(&self, token: &Token, exchange: &Exchange, services: &Services) -> Tried {
        let now_ms = services.ambient.now_ms();
        let found;
        let source = match self {
            Self::Fixed(source) => source,
            Self::Computed(template, known) => {
                found = match computed(template, known, exchange, now_ms) {
                    Ok(source) => source,
                    Err(cause) => return Tried::Bad(cause),
                };
                &found
            }
        };
        let latest = source.latest();
        let usable = latest.as_ref();
        let Some(fetched) = usable.filter(|fetched| !fetched.is_older(USABLE_MS, now_ms)) else {
            return Tried::Unknown(Arc::clone(source));
        };
        if fetched.is_older(FRESH_MS, now_ms) {
            source.refresh_beside(services);
        }
        match fetched.value.verifies(token) {
            Some(true) => Tried::Good,
            Some(false) => Tried::Bad("the signature does not fit".to_owned()),
            None => Tried::Unknown(Arc::clone(source)),
        }
    }
}

fn computed(
    template: &Template,
    known: &Sources<KeySet>,
    exchange: &Exchange,
    now_ms: u64,
) -> Result<Arc<KeySource>, String> {
    let text = template
        .evaluate_text(exchange)
        .map_err(|error| format!("URL of the keys: {error}"))?
        .ok_or("the URL of the keys evaluates to null")?;
    let url = absolute(&text).ok_or("the URL of the keys is not absolute")?;
    let source = known.at(&url, now_ms);
    source.ok_or_else(|| "too many URLs of keys".to_owned())
}

/// The keys of a set that fit an algorithm.
pub(super) struct KeySet(Vec<NamedKey>);

struct NamedKey {
    id: Option<String>,
    key: VerificationKey,
}

impl KeySet {
    /// Reads the keys that fit the algorithm, at least one; others, and forms that are not known, are left out
    /// (RFC 7517 §5).
    fn parse(content: &[u8], signature: Signature) -> Result<Self, String> {
        #[derive(serde::Deserialize)]
        struct Set {
            keys: Vec<serde_json::Value>,
        }
        let set: Set = serde_json::from_slice(content).map_err(|error| error.to_string())?;
        let keys = set.keys.into_iter().take(KEYS_MAX).filter_map(|key| {
            let jwk: Jwk = serde_json::from_value(key).ok()?;
            let key = VerificationKey::from_jwk(&jwk, signature).ok()?;
            Some(NamedKey { id: jwk.kid, key })
        });
        let keys: Vec<_> = keys.collect();
        if keys.is_empty() {
            return Err(format!("no key for {}", signature.name()));
        }
        Ok(Self(keys))
    }

    /// Checks a token; `None` if its key is not here. A token that names no key is tried with all.
    fn verifies(&self, token: &Token) -> Option<bool> {
        let (signed, signature) = (token.signed(), token.signature.as_slice());
        let Some(id) = token.header.kid.as_deref() else {
            let mut keys = self.0.iter();
            return Some(keys.any(|named| named.key.verifies(signed, signature)));
        };
        let named = |named: &&NamedKey| named.id.as_deref() == Some(id);
        let mut found = self.0.iter().filter(named).peekable();
        found.peek()?;
        Some(found.any(|named| named.key.verifies(signed, signature)))
    }
}
