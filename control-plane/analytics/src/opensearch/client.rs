//! HTTP requests to the search engine: a timeout, no redirects, and bounded responses.

use std::{fmt, time::Duration};

use reqwest::{Method, header::CONTENT_TYPE};
use serde_json::Value;
use tidegate_model::{lenient::Lenient as _, lenient_structs};
use tidegate_net::{Trust, http_client};
use url::Url;

use crate::{SettingsError, StoreError};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
const RESPONSE_BYTES_MAX: usize = 64 * 1024 * 1024;

pub(super) struct Client {
    http: reqwest::Client,
    /// With the credentials, which reqwest moves to a header, and without a final slash.
    base: String,
    /// PEM certificates that are trusted besides the system's.
    authorities: Option<String>,
}

impl PartialEq for Client {
    fn eq(&self, other: &Self) -> bool {
        self.base == other.base && self.authorities == other.authorities
    }
}

impl Eq for Client {}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").finish_non_exhaustive()
    }
}

impl Client {
    pub(super) fn new(url: &Url, authorities: Option<String>) -> Result<Self, SettingsError> {
        let certificates = authorities.as_deref().map(parse_certificates).transpose()?;
        let trust = match url.scheme() {
            "http" => Trust::Only(Vec::new()),
            _ => Trust::System(certificates.unwrap_or_default()),
        };
        let builder = http_client(trust)
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(REQUEST_TIMEOUT);
        let http = builder.build().map_err(|error| SettingsError {
            setting: "analytics-ca-file",
            reason: error.to_string(),
        })?;
        let base = url.as_str().trim_end_matches('/').to_owned();
        Ok(Self {
            http,
            base,
            authorities,
        })
    }

    /// Sends JSON, or lines of it to `_bulk`, and returns the JSON of a successful response.
    pub(super) async fn send(
        &self,
        method: Method,
        path: &str,
        body: String,
    ) -> Result<Value, StoreError> {
        let failed = |error: reqwest::Error| StoreError::unavailable(&error.without_url());
        let content_type = if path.starts_with("_bulk") {
            "application/x-ndjson"
        } else {
            "application/json"
        };
        let request = self.http.request(method, format!("{}/{path}", self.base));
        let request = request.header(CONTENT_TYPE, content_type).body(body);
        let mut response = request.send().await.map_err(failed)?;
        let mut bytes = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            if bytes.len() + chunk.len() > RESPONSE_BYTES_MAX {
                return Err(StoreError::TooExpensive);
            }
            bytes.extend_from_slice(&chunk);
        }
        let status = response.status();
        match serde_json::from_slice(&bytes) {
            Ok(json) if status.is_success() => Ok(json),
            json => Err(rejection(status.as_u16().into(), &json.unwrap_or_default())),
        }
    }
}

fn parse_certificates(pem: &str) -> Result<Vec<reqwest::Certificate>, SettingsError> {
    let certificates = reqwest::Certificate::from_pem_bundle(pem.as_bytes()).ok();
    certificates
        .filter(|all| !all.is_empty())
        .ok_or(SettingsError {
            setting: "analytics-ca-file",
            reason: "expected certificates in PEM".to_owned(),
        })
}

lenient_structs! {
    struct Failure<'a> {
        cause: Option<&'a str> = "error" / "caused_by" / "type",
        root_cause: Option<&'a str> = "error" / "root_cause" / 0 / "type",
        kind: Option<&'a str> = "error" / "type",
    }
}

/// Describes a failed request or bulk item. The engine's reason is left out, because it quotes
/// documents and user names.
pub(super) fn rejection(status: u64, body: &Value) -> StoreError {
    let failure = Failure::of(body);
    let kind = failure.cause.or(failure.root_cause).or(failure.kind);
    match kind.unwrap_or("an unexpected response") {
        "too_many_buckets_exception" => StoreError::TooExpensive,
        kind => StoreError::Unavailable(format!("status {status}: {kind:.100}")),
    }
}
