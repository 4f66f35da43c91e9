//! Sends an event as a POST, to allowed addresses only.

use std::net::{IpAddr, SocketAddr};

use reqwest::{RequestBuilder, header::CONTENT_TYPE};
use serde::Serialize;
use tidegate_model::notifier::Event;
use tidegate_net::{AddressRule, AllowedNetworks, ForbiddenAddress, Trust, http_client};
use tidegate_sealing::webhook::{ID, SIGNATURE, SigningSecret, TIMESTAMP, sign};
use tidegate_telemetry::clock::now_ms;
use url::{Host, Url};

use crate::{error::SendError, template::Rendered};

/// One notification for a webhook.
pub(crate) struct Notification<'a> {
    pub(crate) id: &'a str,
    pub(crate) event: &'a Event,
    /// `API`, `APPLICATION` or `ENVIRONMENT`.
    pub(crate) scope: &'static str,
}

pub(crate) async fn send(
    rendered: Rendered,
    secret: Option<&SigningSecret>,
    networks: &AllowedNetworks,
    notification: Notification<'_>,
) -> Result<(), SendError> {
    let Notification { id, event, scope } = notification;
    let body = rendered
        .body
        .map_or_else(|| body(event, scope), |body| Ok(body.to_string()))?;
    let timestamp = (now_ms() / 1000).to_string();
    let mut request = request(&rendered.url, networks, event, scope)
        .await?
        .header(CONTENT_TYPE, "application/json");
    if let Some(secret) = secret {
        request = request.header(SIGNATURE, sign([secret], id, &timestamp, body.as_bytes()));
    }
    let request = request
        .header(ID, id)
        .header(TIMESTAMP, timestamp)
        .headers(rendered.headers);
    execute(request.body(body)).await
}

/// Returns the scope of an event for a receiver that has selected no application.
pub(crate) fn scope_of(event: &Event) -> &'static str {
    event.api.as_ref().map_or("ENVIRONMENT", |_| "API")
}

#[derive(Serialize)]
struct Body<'a> {
    #[serde(flatten)]
    event: &'a Event,
    scope: &'a str,
}

pub(crate) fn body(event: &Event, scope: &str) -> Result<String, SendError> {
    let document = serde_json::to_value(Body { event, scope })
        .map_err(|error| SendError::Message(error.into()))?;
    Ok(document.to_string())
}

/// Starts a POST that can reach only the allowed addresses of `url`.
pub(crate) async fn request(
    url: &Url,
    networks: &AllowedNetworks,
    event: &Event,
    scope: &'static str,
) -> Result<RequestBuilder, SendError> {
    let allowed = AddressRule::Public(networks.clone()).filter(resolve(url).await?);
    let allowed = allowed.map_err(|ForbiddenAddress(address)| SendError::Forbidden(address))?;
    Ok(client(url, &allowed)
        .map_err(SendError::Http)?
        .post(url.clone())
        .header("X-Gravitee-Event", <&str>::from(event.event))
        .header("X-Gravitee-Event-Scope", scope))
}

pub(crate) async fn execute(request: RequestBuilder) -> Result<(), SendError> {
    let response = request
        .send()
        .await
        .map_err(|error| SendError::Http(error.without_url()))?;
    match response.status() {
        status if status.is_success() => Ok(()),
        status => Err(SendError::Status(status.as_u16())),
    }
}

/// Returns a client that connects to `addresses` only: a second lookup could give others.
fn client(url: &Url, addresses: &[SocketAddr]) -> reqwest::Result<reqwest::Client> {
    let trust = match url.scheme() {
        "http" => Trust::Only(Vec::new()),
        _ => Trust::System(Vec::new()),
    };
    http_client(trust)
        .resolve_to_addrs(url.host_str().unwrap_or_default(), addresses)
        .build()
}

async fn resolve(url: &Url) -> Result<Vec<SocketAddr>, SendError> {
    let port = url.port_or_known_default().unwrap_or_default();
    let address: IpAddr = match url.host().unwrap_or(Host::Domain("")) {
        Host::Ipv4(address) => address.into(),
        Host::Ipv6(address) => address.into(),
        Host::Domain(name) => {
            return Ok(tokio::net::lookup_host((name, port))
                .await
                .map_err(SendError::Resolve)?
                .collect());
        }
    };
    Ok(vec![SocketAddr::new(address, port)])
}
