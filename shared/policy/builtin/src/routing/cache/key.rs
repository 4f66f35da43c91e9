//! The key of a cached response.

use std::{fmt::Write as _, sync::LazyLock};

use aws_lc_rs::digest::{SHA256, digest};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use http::{
    HeaderName,
    header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST},
};
use percent_encoding::percent_decode_str;
use regex::Regex;
use tidegate_expression::Value;
use tidegate_model::SecretName;
use tidegate_policy::{Exchange, ExchangeRequest, Principal, header_text};

use super::config::CacheScope;
use crate::access::generate_jwt::GENERATED;

const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");

/// The header of HTTP signatures, which differs in each request.
const SIGNATURE: HeaderName = HeaderName::from_static("signature");

/// A longer key is replaced by its digest.
const PLAIN_BYTES_MAX: usize = 1024;

/// Claims that differ between the tokens of one caller.
const PER_TOKEN_CLAIMS: [&str; 4] = ["exp", "iat", "jti", "nbf"];

/// The names of headers that say who the caller is. The words of the second line are too short to count inside another word.
#[expect(clippy::expect_used, reason = "a constant")]
static IDENTITY: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(
        "account|client-id|consumer|customer|email|organi[sz]ation|principal|subject|tenant|user|workspace\
         |(?:^|[-_])(?:groups?|org|orgid|roles?|sub|team|uid)(?:$|[-_])",
    )
    .expect("a valid expression")
});

/// What a key takes from the request when the step runs.
#[derive(Debug)]
pub(super) struct Key {
    request: String,
    custom: String,
    /// The digest of each `Authorization` header.
    authorization: Vec<String>,
    /// The digest of the cookies and of other headers by which an endpoint may know the caller.
    session: Option<String>,
    scope: CacheScope,
}

/// What a key takes from the request that the endpoint would get.
#[derive(Debug)]
pub(super) struct SentKey {
    /// The language model that the body names.
    pub(super) model: Option<String>,
    /// The digest of the body, unless that is empty.
    pub(super) body: Option<String>,
    /// See [`Key::of_steps`].
    pub(super) of_steps: Option<String>,
}

impl Key {
    /// `custom` is the value of the option `key`.
    pub(super) fn new(request: &ExchangeRequest, custom: &str, scope: CacheScope) -> Self {
        let name = AUTHORIZATION;
        let authorization = request.headers.find_all(&name).map(hashed).collect();
        Self {
            request: request_text(request, custom),
            custom: custom.to_owned(),
            authorization,
            session: (scope == CacheScope::Application)
                .then(|| session(request))
                .flatten(),
            scope,
        }
    }

    /// Returns the key of the responses that only this session may get, if the request has one. `shared` is a
    /// [complete](Self::complete) key.
    pub(super) fn of_session(&self, shared: &str) -> Option<String> {
        // No other key begins with `#`.
        Some(format!("#{}_{shared}", self.session.as_ref()?))
    }

    /// Returns the digest of what steps have done to the request: changes of its URL after the cache's step, and the headers by
    /// which they name a caller.
    pub(super) fn of_steps(&self, exchange: &Exchange) -> Option<String> {
        let request = &exchange.request;
        let mut parts = Parts::default();
        let text = request_text(request, &self.custom);
        if text != self.request {
            parts.add("request", text.as_bytes());
        }
        if let Some(host) = request.headers.find(&HOST) {
            parts.add("host", host);
        }
        if self.scope == CacheScope::Application {
            for name in identity_headers(request.headers.added_names()) {
                let received = request.headers.received(&name).count();
                for value in request.headers.find_all(&name).skip(received) {
                    parts.add_written(&name, value, exchange);
                }
            }
        }
        parts.digest()
    }

    /// Adds the caller and the destination, which plans and steps after this one may have decided.
    pub(super) fn complete(
        &self,
        exchange: &Exchange,
        group: Option<&str>,
        sent: &SentKey,
    ) -> String {
        let (mut application, mut parts) = ("", Parts::default());
        if self.scope == CacheScope::Application {
            application = exchange
                .subscription
                .as_ref()
                .map_or("", |subscription| subscription.application.as_str());
            exchange
                .caller()
                .for_each(|principal| parts.add_principal(&principal));
            // The endpoint may authenticate the caller (RFC 9111 §3.5). Verified tokens and signatures vary for one caller.
            let varies = |principal: Principal| {
                matches!(principal, Principal::Claims(_) | Principal::KeyId(_))
            };
            if !exchange.caller().any(varies) {
                for credential in &self.authorization {
                    parts.add("authorization", credential.as_bytes());
                }
            }
        }
        parts.add_sent(sent, exchange);
        // The edge applies these lists only on a miss.
        for list in exchange.llm().iter().flat_map(|call| &call.allowed_models) {
            parts.add("allowed", &[]);
            for name in list.iter() {
                parts.add("name", name.as_bytes());
            }
        }
        if let Some(group) = group {
            parts.add("group", group.as_bytes());
        }
        if let Some(route) = exchange
            .attributes
            .get_platform("request.endpoint")
            .and_then(Value::to_text)
        {
            parts.add("route", route.as_bytes());
        }
        // One URL may serve both a document and its events.
        let accepted = exchange.request.headers.find_text(&ACCEPT);
        if accepted.is_some_and(|types| types.contains("text/event-stream")) {
            parts.add("events", &[]);
        }
        // The digest precedes all that the client controls, which never starts with `#`.
        let parts = parts
            .digest()
            .map(|digest| format!("#{digest}_"))
            .unwrap_or_default();
        // Environments may share a Redis server and API IDs. No ID begins with `~`, so entries of another format have other keys.
        let api = &exchange.api;
        [
            "~",
            api.environment.as_str(),
            "/",
            api.id.as_str(),
            "_",
            exchange.request.client_scheme(),
            "_",
            application,
            "_",
            parts.as_str(),
            self.request.as_str(),
        ]
        .concat()
    }
}

/// Parts of a key that are stored only as a digest, because they may be secrets.
#[derive(Default)]
struct Parts(Vec<u8>);

impl Parts {
    fn add(&mut self, kind: &str, value: &[u8]) {
        for part in [kind.as_bytes(), value] {
            self.0.extend((part.len() as u64).to_be_bytes());
            self.0.extend_from_slice(part);
        }
    }

    fn digest(&self) -> Option<String> {
        (!self.0.is_empty()).then(|| hashed(&self.0))
    }

    fn add_sent(&mut self, sent: &SentKey, exchange: &Exchange) {
        if let Some(digest) = &sent.body {
            self.add("body", digest.as_bytes());
            let name = CONTENT_TYPE;
            for content_type in exchange.request.headers.find_all(&name) {
                self.add("type", content_type);
            }
        }
        if let Some(digest) = &sent.of_steps {
            self.add("steps", digest.as_bytes());
        }
        if let Some(model) = &sent.model {
            self.add("model", model.as_bytes());
        }
    }

    /// Adds a header's value without what the edge generates for each request.
    fn add_written(&mut self, name: &HeaderName, value: &[u8], exchange: &Exchange) {
        if let Some(claims) = generated_claims(value, exchange) {
            self.add(name.as_str(), &[]);
            self.add_principal(&claims);
        } else if !value.starts_with(b"Signature ") {
            self.add(name.as_str(), value);
        }
    }

    fn add_principal(&mut self, principal: &Principal) {
        match principal {
            Principal::User(name) => self.add("user", name.as_bytes()),
            Principal::Token(token) => self.add("token", token.as_bytes()),
            Principal::KeyId(id) => self.add("key", id.as_bytes()),
            Principal::Certificate(der) => self.add("certificate", der),
            Principal::External(decision) => self.add("external", decision),
            // A subject is unique only within its issuer or tenant, and what it sees may depend on its scopes.
            Principal::Claims(claims) => {
                for (name, value) in claims.iter() {
                    if !PER_TOKEN_CLAIMS.contains(&name.as_str()) {
                        self.add("claim", name.as_bytes());
                        self.add("value", value.to_text().unwrap_or_default().as_bytes());
                    }
                }
            }
        }
    }
}

/// Returns the key of the generation of a path at the request's host. It is the same for all callers, methods and queries.
pub(super) fn generation_key(exchange: &Exchange, path: &str) -> String {
    let api = &exchange.api;
    // No other key begins with `@`. A collision would only invalidate more.
    let key = [
        "@",
        api.environment.as_str(),
        "/",
        api.id.as_str(),
        "_",
        exchange.request.host(),
        percent_decode_str(path)
            .decode_utf8_lossy()
            .trim_end_matches('/'),
    ]
    .concat();
    if key.len() > PLAIN_BYTES_MAX {
        return format!("@{}", hashed(key.as_bytes()));
    }
    key
}

/// `custom` is the value of the option `key`.
fn request_text(request: &ExchangeRequest, custom: &str) -> String {
    let hosts = hosts(request);
    // The client controls the hosts, path and query, and possibly the custom key. Length prefixes keep them unambiguous.
    let mut text = format!(
        "{}_{custom}_{}_{hosts}_{}_{}",
        custom.len(),
        hosts.len(),
        request.method,
        request.path.raw()
    );
    if let Some(query) = request.query.to_text() {
        // Writing to text cannot fail.
        let _ = write!(text, "?{query}");
    }
    if text.len() > PLAIN_BYTES_MAX {
        text = hashed(text.as_bytes());
    }
    text
}

/// Returns the claims of the JWT that a step has generated, if `value` ends with it.
fn generated_claims(value: &[u8], exchange: &Exchange) -> Option<Principal> {
    let token = exchange.attributes.get(&GENERATED)?.to_text()?;
    let payload = token
        .split('.')
        .nth(1)
        .filter(|_| value.ends_with(token.as_bytes()))?;
    let claims: serde_json::Value =
        serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload).ok()?).ok()?;
    match Value::from(&claims) {
        Value::Map(claims) => Some(Principal::Claims(claims)),
        _ => None,
    }
}

fn session(request: &ExchangeRequest) -> Option<String> {
    let mut parts = Parts::default();
    let names = identity_headers(request.headers.names());
    for name in names.iter().filter(|name| **name != AUTHORIZATION) {
        for value in request.headers.received(name) {
            parts.add(name.as_str(), value);
        }
    }
    parts.digest()
}

/// Returns the names among `names` by which an endpoint may know the caller, sorted and without repetitions.
fn identity_headers<'h>(names: impl Iterator<Item = &'h [u8]>) -> Vec<HeaderName> {
    let mut names: Vec<_> = names
        .filter(|name| str::from_utf8(name).is_ok_and(identifies_caller))
        .filter_map(|name| HeaderName::from_bytes(name).ok())
        .filter(|name| *name != SIGNATURE)
        .collect();
    names.sort_unstable_by(|left, right| left.as_str().cmp(right.as_str()));
    names.dedup();
    names
}

/// Returns whether the name of a header suggests a credential, a user or a tenant.
fn identifies_caller(name: &str) -> bool {
    if SecretName::Possible.matches(name) {
        return true;
    }
    let name = name.to_ascii_lowercase();
    let describes_browser = name.ends_with("user-agent") || name == "sec-fetch-user";
    !describes_browser && IDENTITY.is_match(&name)
}

/// Returns the SHA-256 digest in Base64.
pub(super) fn hashed(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(digest(&SHA256, bytes))
}

/// Returns the request's hosts. Many endpoints put them into links, which must not reach other
/// clients.
fn hosts(request: &ExchangeRequest) -> String {
    let mut hosts = request.host().to_owned();
    for host in request.headers.find_all(&FORWARDED_HOST) {
        hosts.push(',');
        hosts.push_str(&header_text(host));
    }
    if let Some(host) = request.headers.forwarded_parameter("host") {
        hosts.push(';');
        hosts.push_str(host);
    }
    hosts
}
