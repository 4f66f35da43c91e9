//! JSON web key sets fetched from a URL (RFC 7517 §5).
//!
//! An unknown key ID triggers a refetch, but only after a minimum interval, so that bogus IDs put
//! no load on the issuer. While the issuer is down, the last set stays in use.

use std::{slice, sync::Arc, time::Duration};

use http::Uri;
use tidegate_expression::{Requirements, Template};
use tidegate_policy::{CallOptions, ConfigError, Exchange, Services};

use super::{
    algorithm::Signature,
    config::JwtConfig,
    discovery,
    key::{Jwk, VerificationKey},
    keys::SignatureResult,
    token::Token,
};
use crate::access::remote_cache::{FetchSpec, Source, Sources, parse_http_url};

/// Age after which a set is refreshed in the background.
const REFRESH_AFTER_MS: u64 = 5 * 60 * 1000;

/// Age after which a set is no longer used, because a key may have been revoked.
const AGE_MS_MAX: u64 = 24 * 60 * 60 * 1000;

/// Maximum size of a key set in bytes.
const SET_BYTES_MAX: u64 = 512 * 1024;

/// Maximum number of keys in a set.
const KEYS_MAX: usize = 128;

const REDIRECTS_MAX: u8 = 5;

const DEFAULT_TIMEOUT_MS: u64 = 2000;

/// Maximum configurable timeout.
const TIMEOUT_MS_MAX: u64 = 60 * 1000;

/// Configured HTTP settings for fetching a URL.
pub(super) struct FetchSettings {
    pub(super) connect_timeout: Option<u64>,
    pub(super) request_timeout: Option<u64>,
    pub(super) follow_redirects: Option<bool>,
    pub(super) use_system_proxy: Option<bool>,
    pub(super) response_bytes_max: u64,
}

/// Applies defaults and bounds to the configured settings.
pub(super) fn call_options(settings: &FetchSettings) -> CallOptions {
    let time = |configured: Option<u64>| {
        let ms = configured.unwrap_or(DEFAULT_TIMEOUT_MS);
        Duration::from_millis(ms.clamp(1, TIMEOUT_MS_MAX))
    };
    CallOptions {
        connect_timeout: time(settings.connect_timeout),
        timeout: time(settings.request_timeout),
        response_bytes_max: settings.response_bytes_max,
        redirects_max: match settings.follow_redirects {
            Some(true) => REDIRECTS_MAX,
            Some(false) | None => 0,
        },
        use_system_proxy: settings.use_system_proxy == Some(true),
        ..CallOptions::default()
    }
}

/// A URL with its key set.
pub(super) type KeySource = Source<KeySet>;

/// The setting from which the URL of a key set comes.
#[derive(Clone, Copy)]
pub(super) enum KeySetOrigin {
    Parameter,
    Issuer,
}

impl KeySetOrigin {
    fn field(self) -> &'static str {
        match self {
            Self::Parameter => "resolverParameter",
            Self::Issuer => "issuer",
        }
    }

    fn first_url(self, text: &str) -> Option<Uri> {
        match self {
            Self::Parameter => parse_http_url(text),
            Self::Issuer => discovery::metadata_url(text),
        }
    }
}

/// The sources of one verifier.
pub(super) enum KeySets {
    Fixed(Arc<KeySource>),
    Computed(Template, KeySetOrigin, Sources<KeySet>),
}

impl KeySets {
    pub(super) fn compile(
        origin: KeySetOrigin,
        parameter: &str,
        config: &JwtConfig,
    ) -> Result<Self, ConfigError> {
        let options = call_options(&FetchSettings {
            connect_timeout: config.connect_timeout,
            request_timeout: config.request_timeout,
            follow_redirects: config.follow_redirects,
            use_system_proxy: config.use_system_proxy,
            response_bytes_max: SET_BYTES_MAX,
        });
        let signature = config.signature;
        let spec = Arc::new(FetchSpec {
            subject: "the keys for tokens",
            options: Arc::new(options),
            accept: "application/json, application/jwk-set+json",
            authorization: None,
            locate: matches!(origin, KeySetOrigin::Issuer).then_some(discovery::key_set_url),
            read: Box::new(move |content| KeySet::parse(content, signature)),
        });
        let template = ConfigError::template(origin.field(), parameter)?;
        let Some(text) = template.as_literal() else {
            return Ok(Self::Computed(template, origin, Sources::new(spec)));
        };
        let url = origin.first_url(text).ok_or_else(|| {
            let expected = "an absolute URL with http or https";
            ConfigError::new(origin.field(), format!("{text:?}"), expected)
        })?;
        Ok(Self::Fixed(Arc::new(Source::new(url, &spec))))
    }

    pub(super) fn needs(&self) -> Requirements {
        match self {
            Self::Fixed(_) => Requirements::NONE,
            Self::Computed(template, ..) => template.needs(),
        }
    }

    pub(super) fn check(
        &self,
        token: &Token,
        exchange: &Exchange,
        services: &Services,
    ) -> SignatureResult {
        let now_ms = services.time_and_random.now_ms();
        let found;
        let source = match self {
            Self::Fixed(source) => source,
            Self::Computed(template, origin, sources) => {
                found = match computed_source(template, *origin, sources, exchange, now_ms) {
                    Ok(source) => source,
                    Err(cause) => return SignatureResult::unusable_key(cause),
                };
                &found
            }
        };
        let latest = source.latest();
        let usable = latest.as_ref();
        let Some(fetched) = usable.filter(|fetched| !fetched.is_older_than(AGE_MS_MAX, now_ms))
        else {
            return SignatureResult::UnknownKey(Arc::clone(source));
        };
        if fetched.is_older_than(REFRESH_AFTER_MS, now_ms) {
            source.refresh_in_background(services);
        }
        let checked = fetched.value.check(token);
        checked.unwrap_or_else(|| SignatureResult::UnknownKey(Arc::clone(source)))
    }
}

/// Whether a set has been fetched, and is not too old.
pub(super) fn has_usable_set(source: &KeySource, services: &Services) -> bool {
    let now_ms = services.time_and_random.now_ms();
    let latest = source.latest();
    latest
        .as_ref()
        .is_some_and(|fetched| !fetched.is_older_than(AGE_MS_MAX, now_ms))
}

fn computed_source(
    template: &Template,
    origin: KeySetOrigin,
    sources: &Sources<KeySet>,
    exchange: &Exchange,
    now_ms: u64,
) -> Result<Arc<KeySource>, String> {
    let text = template
        .evaluate_url(exchange)
        .map_err(|error| format!("JWKS URL: {error}"))?
        .ok_or("the JWKS URL evaluates to null")?;
    let url = origin
        .first_url(&text)
        .ok_or("the JWKS URL is not absolute")?;
    let source = sources.get_or_insert(&url, now_ms);
    source.ok_or_else(|| "too many JWKS URLs".to_owned())
}

/// The keys of a set that match the algorithm.
pub(super) struct KeySet(Vec<NamedKey>);

struct NamedKey {
    id: Option<String>,
    signature: Signature,
    key: VerificationKey,
}

impl KeySet {
    /// Parses the keys that match the algorithm, skipping others and unknown formats (RFC 7517 §5).
    /// A set without any is valid, because it withdraws the keys of the previous one.
    ///
    /// Without a `signature`, a key gets the one algorithm that its `alg` or its type gives. A published secret is never a key.
    fn parse(content: &[u8], signature: Option<Signature>) -> Result<Self, String> {
        #[derive(serde::Deserialize)]
        struct Set {
            keys: Vec<serde_json::Value>,
        }
        let set: Set = serde_json::from_slice(content).map_err(|error| error.to_string())?;
        let candidates = match &signature {
            Some(only) => slice::from_ref(only),
            None => &Signature::PUBLIC[..],
        };
        let keys = set.keys.into_iter().take(KEYS_MAX).filter_map(|key| {
            let jwk: Jwk = serde_json::from_value(key).ok()?;
            candidates.iter().find_map(|&signature| {
                let key = VerificationKey::from_jwk(&jwk, signature).ok()?;
                Some(NamedKey {
                    id: jwk.kid.clone(),
                    signature,
                    key,
                })
            })
        });
        Ok(Self(keys.collect()))
    }

    /// Verifies a token; returns `None` if its key ID is unknown. A token without a key ID is tried
    /// against all keys of its algorithm.
    fn check(&self, token: &Token) -> Option<SignatureResult> {
        let id = token.content.header.kid.as_deref();
        let algorithm = token.content.header.alg.as_str();
        let all = self
            .0
            .iter()
            .filter(|named| named.signature.name() == algorithm);
        let found = all.filter(|named| id.is_none() || named.id.as_deref() == id);
        found.clone().next()?;
        Some(SignatureResult::of(token, found.map(|named| &named.key)))
    }
}
