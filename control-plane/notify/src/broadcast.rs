//! Sends a broadcast to a webhook, while its sender waits.

use std::{collections::HashMap, time::Duration};

use reqwest::header::{CONTENT_TYPE, HeaderMap};
use serde::de::IgnoredAny;
use tidegate_model::{Violation, notifier::Event};
use tidegate_net::AllowedNetworks;
use tidegate_sealing::webhook::ID;
use url::Url;

use crate::{error::SendError, template::header, webhook};

const URL_BYTES_MAX: usize = 2048;
const HEADERS_MAX: usize = 20;
/// Shorter than the timeout of a REST call, so that the caller learns the cause.
const TIMEOUT: Duration = Duration::from_secs(8);

/// Why a webhook has not accepted a broadcast. It does not include the URL.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct WebhookError(String);

/// A URL, and the headers to send to it. Both may hold credentials, so neither is stored or shown.
#[derive(Clone)]
pub struct WebhookTarget {
    url: Url,
    headers: HeaderMap,
}

impl std::fmt::Debug for WebhookTarget {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("WebhookTarget").field(&self.host()).finish()
    }
}

impl WebhookTarget {
    /// Checks the fields `url` and `headers` of a request.
    ///
    /// # Errors
    /// Names the invalid field.
    pub fn new(url: &str, headers: &HashMap<String, String>) -> Result<Self, Violation> {
        let is_valid = |url: &Url| {
            matches!(url.scheme(), "http" | "https")
                && url.as_str().len() <= URL_BYTES_MAX
                && url.username().is_empty()
                && url.password().is_none()
        };
        let url = Url::parse(url).ok().filter(is_valid).ok_or_else(|| {
            let expected = format!(
                "an http or https URL of at most {URL_BYTES_MAX} bytes, without a user and a password"
            );
            Violation::new("url", "", expected)
        })?;
        if headers.len() > HEADERS_MAX {
            let expected = format!("at most {HEADERS_MAX} headers");
            return Err(Violation::new("headers", headers.len(), expected));
        }
        let headers = headers.iter().map(|(name, value)| header(name, value));
        Ok(Self {
            url,
            headers: headers.collect::<Result<_, _>>()?,
        })
    }

    /// Returns the host of the URL.
    #[must_use]
    pub fn host(&self) -> &str {
        self.url.host_str().unwrap_or_default()
    }

    /// Makes one attempt. The body is the event, or only its text if it has no title.
    ///
    /// # Errors
    /// The address is not allowed, or the webhook does not respond with 2xx in time.
    pub async fn post(
        &self,
        networks: &AllowedNetworks,
        id: &str,
        event: &Event,
    ) -> Result<(), WebhookError> {
        let posting = async {
            let scope = webhook::scope_of(event);
            let body = match event.title {
                Some(_) => webhook::body(event, scope)?,
                None => event.message.clone().unwrap_or_default(),
            };
            let media_type = match serde_json::from_str::<IgnoredAny>(&body) {
                Ok(_) => "application/json",
                Err(_not_json) => "text/plain; charset=utf-8",
            };
            let request = webhook::request(&self.url, networks, event, scope)
                .await?
                .header(CONTENT_TYPE, media_type)
                .header(ID, id)
                .headers(self.headers.clone());
            webhook::execute(request.body(body)).await
        };
        let posted = tokio::time::timeout(TIMEOUT, posting).await;
        posted
            .unwrap_or(Err(SendError::Timeout))
            .map_err(|error| WebhookError(error.summary()))
    }
}
