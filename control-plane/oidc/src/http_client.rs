//! The HTTP client for the provider: a timeout, no redirects, and bounded responses.

use std::{pin::Pin, time::Duration};

use http::StatusCode;
use openidconnect::{AsyncHttpClient, HttpRequest, HttpResponse};
use reqwest::Certificate;
use tidegate_net::{Trust, http_client};
use url::Url;

use crate::{
    error::{SettingsError, with_sources},
    settings::is_loopback_http,
};

/// Timeout of one request, including its response body.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RESPONSE_BYTES: usize = 1 << 20;

#[derive(Debug, thiserror::Error)]
pub(crate) enum HttpError {
    #[error("the endpoint is not an https URL")]
    Insecure,
    #[error("status {0}")]
    Status(StatusCode),
    #[error("the response is larger than 1 MiB")]
    TooLarge,
    #[error(transparent)]
    Transport(#[from] reqwest::Error),
}

#[derive(Clone, Debug)]
pub(crate) struct HttpClient {
    client: reqwest::Client,
    allows_loopback_http: bool,
}

impl HttpClient {
    pub(crate) fn new(issuer: &Url, authorities: Option<&str>) -> Result<Self, SettingsError> {
        let certificates = authorities.map(parse_certificates).transpose()?;
        let certificates = certificates.unwrap_or_default();
        let allows_loopback_http = is_loopback_http(issuer);
        let trust = if allows_loopback_http {
            Trust::Only(certificates)
        } else {
            Trust::System(certificates)
        };
        let builder = http_client(trust).timeout(REQUEST_TIMEOUT);
        let client = builder
            .build()
            .map_err(|error| SettingsError::new("authorities", with_sources(&error)))?;
        Ok(Self {
            client,
            allows_loopback_http,
        })
    }

    /// Requires https, unless both the issuer and `url` are on loopback.
    pub(crate) fn check_endpoint(&self, url: &Url) -> Result<(), HttpError> {
        if url.scheme() == "https" || (self.allows_loopback_http && is_loopback_http(url)) {
            Ok(())
        } else {
            Err(HttpError::Insecure)
        }
    }

    async fn send(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let request = reqwest::Request::try_from(request)?;
        self.check_endpoint(request.url())?;
        let mut response = self.client.execute(request).await?;
        let status = response.status();
        // Only the other client errors are a rejection of the login.
        if status.is_redirection()
            || status.is_server_error()
            || status == StatusCode::TOO_MANY_REQUESTS
        {
            return Err(HttpError::Status(status));
        }
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await? {
            if body.len() + chunk.len() > MAX_RESPONSE_BYTES {
                return Err(HttpError::TooLarge);
            }
            body.extend_from_slice(&chunk);
        }
        let mut buffered = HttpResponse::new(body);
        *buffered.status_mut() = status;
        *buffered.headers_mut() = response.headers().clone();
        Ok(buffered)
    }
}

impl<'c> AsyncHttpClient<'c> for HttpClient {
    type Error = HttpError;
    type Future = Pin<Box<dyn Future<Output = Result<HttpResponse, HttpError>> + Send + 'c>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(self.send(request))
    }
}

fn parse_certificates(pem: &str) -> Result<Vec<Certificate>, SettingsError> {
    let certificates = Certificate::from_pem_bundle(pem.as_bytes()).ok();
    certificates
        .filter(|certificates| !certificates.is_empty())
        .ok_or_else(|| SettingsError::new("authorities", "expected certificates in PEM"))
}
