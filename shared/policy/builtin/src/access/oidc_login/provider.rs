//! The provider: its metadata, and the calls to its endpoints.

use std::{net::IpAddr, sync::Arc};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use http::{
    Method, StatusCode, Uri,
    header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE},
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_json::Value;
use tidegate_policy::{CallError, CallOptions, OutboundCall, Services, budget::Shed};

use super::config::ClientAuthentication;
use crate::access::remote_cache::{FetchSpec, Fetched, Source, parse_http_url};

/// The age after which the metadata is fetched again in the background.
const REFRESH_AFTER_MS: u64 = 60 * 60 * 1000;

const UNRESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// OpenID Connect Discovery §3.
#[derive(Deserialize)]
pub(super) struct Metadata {
    issuer: String,
    pub(super) authorization_endpoint: String,
    pub(super) token_endpoint: String,
    pub(super) end_session_endpoint: Option<String>,
    pub(super) revocation_endpoint: Option<String>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
    #[serde(default)]
    pub(super) authorization_response_iss_parameter_supported: Value,
}

/// RFC 6749 §5.1.
#[derive(Deserialize)]
pub(super) struct Tokens {
    pub(super) access_token: String,
    pub(super) id_token: Option<String>,
    pub(super) refresh_token: Option<String>,
    /// A number; some providers send it as text.
    #[serde(default)]
    pub(super) expires_in: Value,
}

/// Why the token endpoint has returned no tokens.
pub(super) enum TokenError {
    /// The code or the refresh token is not valid, or no longer.
    InvalidGrant,
    /// The provider rejects the request for another reason, and would do so again.
    Rejected(String),
    /// The provider is down, or does not accept the client.
    Failed(String),
    Shed(Shed),
}

/// Why an endpoint of the provider has not responded.
#[derive(Debug, thiserror::Error)]
pub(super) enum PostError {
    #[error("the provider names a URL without https")]
    Insecure,
    #[error(transparent)]
    Request(#[from] http::Error),
    #[error(transparent)]
    Call(#[from] CallError),
}

/// The credentials of the client.
#[derive(Clone, Copy)]
pub(super) struct Client<'a> {
    pub(super) id: &'a str,
    pub(super) secret: Option<&'a str>,
    pub(super) authentication: Option<ClientAuthentication>,
}

pub(super) struct Provider {
    pub(super) issuer: String,
    metadata: Arc<Source<Metadata>>,
    options: Arc<CallOptions>,
}

/// Parses a URL whose responses can be trusted: one with TLS, or on this machine.
fn secure_url(text: &str) -> Option<Uri> {
    let is_loopback = |host: &str| {
        host == "localhost"
            || host
                .trim_matches(['[', ']'])
                .parse()
                .is_ok_and(|address: IpAddr| address.is_loopback())
    };
    parse_http_url(text)
        .filter(|url| url.scheme_str() == Some("https") || url.host().is_some_and(is_loopback))
}

/// Encodes a form, or the query of a URL.
fn form(pairs: &[(&str, &str)]) -> String {
    let pairs = pairs
        .iter()
        .map(|(name, value)| format!("{name}={}", utf8_percent_encode(value, UNRESERVED)));
    pairs.collect::<Vec<_>>().join("&")
}

/// Adds parameters to a URL that may have some.
pub(super) fn with_query(url: &str, pairs: &[(&str, &str)]) -> String {
    format!(
        "{url}{}{}",
        if url.contains('?') { '&' } else { '?' },
        form(pairs)
    )
}

/// RFC 6749 §5.2.
fn error_code(response: &http::Response<Bytes>) -> Option<String> {
    let body: Value = serde_json::from_slice(response.body()).ok()?;
    body["error"].as_str().map(str::to_owned)
}

fn rejects_client(response: &http::Response<Bytes>) -> bool {
    match error_code(response).as_deref() {
        Some("invalid_client") => true,
        Some("invalid_grant") => false,
        _ => response.status() == StatusCode::UNAUTHORIZED,
    }
}

impl Provider {
    /// Returns `None` unless `issuer` is a secure URL.
    pub(super) fn new(issuer: &str, options: CallOptions) -> Option<Self> {
        let url = secure_url(&format!(
            "{}/.well-known/openid-configuration",
            issuer.trim_end_matches('/')
        ));
        let (options, expected) = (Arc::new(options), issuer.to_owned());
        let spec = FetchSpec {
            subject: "the metadata of the login provider",
            options: Arc::clone(&options),
            accept: "application/json",
            authorization: None,
            locate: None,
            read: Box::new(move |content| {
                let metadata: Metadata =
                    serde_json::from_slice(content).map_err(|error| error.to_string())?;
                if metadata.issuer == expected {
                    Ok(metadata)
                } else {
                    Err(format!(
                        "the provider's issuer is {:?}, not {expected:?}",
                        metadata.issuer
                    ))
                }
            }),
        };
        Some(Self {
            issuer: issuer.to_owned(),
            metadata: Arc::new(Source::new(
                url.filter(|url| url.query().is_none())?,
                &Arc::new(spec),
            )),
            options,
        })
    }

    /// Returns the last metadata that was fetched, or why there is none.
    pub(super) async fn metadata(
        &self,
        services: &Services,
    ) -> Result<Arc<Fetched<Metadata>>, String> {
        let latest = || Option::clone(&self.metadata.latest());
        match latest() {
            None => self.metadata.refresh(services).await,
            Some(fetched)
                if fetched.is_older_than(REFRESH_AFTER_MS, services.time_and_random.now_ms()) =>
            {
                self.metadata.refresh_in_background(services);
            }
            Some(_) => {}
        }
        latest().ok_or_else(|| format!("discovery: {}", self.metadata.cause().unwrap_or_default()))
    }

    /// Exchanges a grant for tokens.
    pub(super) async fn tokens(
        &self,
        client: Client<'_>,
        grant: &[(&str, &str)],
        services: &Services,
    ) -> Result<Tokens, TokenError> {
        let failed =
            |cause: &dyn std::fmt::Display| TokenError::Failed(format!("token endpoint: {cause}"));
        let metadata = &self
            .metadata(services)
            .await
            .map_err(TokenError::Failed)?
            .value;
        let response = self
            .post(&metadata.token_endpoint, metadata, client, grant, services)
            .await;
        let response = response.map_err(|error| match error {
            PostError::Call(CallError::Overloaded(shed)) => TokenError::Shed(shed),
            other => failed(&other),
        })?;
        let status = response.status();
        // The parser's error is dropped, because it could quote a token.
        if status.is_success()
            && let Ok(tokens) = serde_json::from_slice(response.body())
        {
            return Ok(tokens);
        }
        let error = error_code(&response);
        let error = error.as_deref();
        let cause = format!(
            "token endpoint: status {status} {:.64}",
            error.unwrap_or("without tokens")
        );
        Err(match (status.as_u16(), error) {
            (_, Some("invalid_grant")) => TokenError::InvalidGrant,
            // A new login would fail too, and the session can work again later.
            (408 | 429, _)
            | (_, Some("invalid_client" | "server_error" | "temporarily_unavailable")) => {
                TokenError::Failed(cause)
            }
            // Providers report a spent refresh token in many ways.
            (400..500, _) | (200, Some(_)) | (_, Some("invalid_request")) => {
                TokenError::Rejected(cause)
            }
            _ => TokenError::Failed(cause),
        })
    }

    /// Sends a form with the client's credentials (RFC 6749 §2.3.1). Unless a method is configured, a rejected client
    /// tries the other one, because a provider that offers both may allow each client only one.
    pub(super) async fn post(
        &self,
        endpoint: &str,
        metadata: &Metadata,
        client: Client<'_>,
        pairs: &[(&str, &str)],
        services: &Services,
    ) -> Result<http::Response<Bytes>, PostError> {
        let methods = metadata.token_endpoint_auth_methods_supported.as_ref();
        let has_basic = methods
            .is_none_or(|methods| methods.iter().any(|method| method == "client_secret_basic"));
        let uses_basic = client.authentication.map_or(has_basic, |chosen| {
            chosen == ClientAuthentication::ClientSecretBasic
        });
        let send = |uses_basic| self.send(endpoint, client, uses_basic, pairs, services);
        let response = send(uses_basic).await?;
        if client.authentication.is_some() || client.secret.is_none() || !rejects_client(&response)
        {
            return Ok(response);
        }
        let second = send(!uses_basic).await?;
        // Any other error may be about the method, and must not end a session.
        let is_accepted = match error_code(&second) {
            Some(code) => code == "invalid_grant",
            None => second.status().is_success(),
        };
        Ok(if is_accepted { second } else { response })
    }

    async fn send(
        &self,
        endpoint: &str,
        client: Client<'_>,
        uses_basic: bool,
        pairs: &[(&str, &str)],
        services: &Services,
    ) -> Result<http::Response<Bytes>, PostError> {
        let url = secure_url(endpoint).ok_or(PostError::Insecure)?;
        let mut request = http::Request::builder().method(Method::POST).uri(url);
        request = request
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(ACCEPT, "application/json");
        let mut pairs = pairs.to_vec();
        match client.secret {
            Some(secret) if uses_basic => {
                let [id, secret] =
                    [client.id, secret].map(|text| utf8_percent_encode(text, UNRESERVED));
                request = request.header(
                    AUTHORIZATION,
                    format!("Basic {}", STANDARD.encode(format!("{id}:{secret}"))),
                );
            }
            Some(secret) => pairs.extend([("client_id", client.id), ("client_secret", secret)]),
            None => pairs.push(("client_id", client.id)),
        }
        let request = request.body(form(&pairs).into())?;
        let options = Arc::clone(&self.options);
        Ok(services
            .http
            .send(OutboundCall { request, options })
            .await?)
    }
}
