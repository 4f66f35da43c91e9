//! Connections to the servers that a certificate names.

use std::{
    error::Error,
    net::SocketAddr,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use http::{HeaderValue, Method, Request, header::RETRY_AFTER};
use http_body_util::BodyExt as _;
use instant_acme::{BodyWrapper, BytesResponse};
use reqwest::{
    Certificate, Client, RequestBuilder,
    dns::{Name, Resolve, Resolving},
};
use tidegate_net::{AddressRule, AllowedNetworks, Trust, http_client};
use tokio::net::lookup_host;
use url::Url;

use crate::AcmeError;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);
const RESPONSE_BYTES_MAX: usize = 256 * 1024;
const RETRY_AFTER_SECONDS_MAX: u64 = 24 * 3600;

/// The connections for one certificate. Clones share them.
#[derive(Clone, Debug)]
pub struct Network {
    client: Client,
    pub(crate) resolver: Resolver,
    retry_after_seconds: Arc<AtomicU64>,
}

/// Resolves names to their allowed addresses.
#[derive(Clone, Debug)]
pub(crate) struct Resolver(AddressRule);

impl Network {
    /// Allows public addresses and `networks`, and trusts the PEM certificates `trusted` besides those of the system.
    pub fn new(networks: &AllowedNetworks, trusted: Option<&str>) -> Result<Self, AcmeError> {
        let roots = trusted
            .map(Self::parse_roots)
            .transpose()?
            .unwrap_or_default();
        let resolver = Resolver(AddressRule::Public(networks.clone()));
        let client = http_client(Trust::System(roots)).dns_resolver(Arc::new(resolver.clone()));
        Ok(Self {
            client: client.timeout(TIMEOUT).build()?,
            resolver,
            retry_after_seconds: Arc::default(),
        })
    }

    /// Parses at least one PEM certificate.
    pub fn parse_roots(pem: &str) -> Result<Vec<Certificate>, AcmeError> {
        let roots =
            Certificate::from_pem_bundle(pem.trim_start_matches('\u{feff}').as_bytes()).ok();
        roots
            .filter(|roots| !roots.is_empty())
            .ok_or(AcmeError::Setting("trustedCertificates"))
    }

    /// Returns the wait that the authority has asked for with an error.
    #[must_use]
    pub fn retry_after(&self) -> Duration {
        Duration::from_secs(self.retry_after_seconds.load(Ordering::Relaxed))
    }

    pub(crate) async fn start(
        &self,
        method: Method,
        url: Url,
    ) -> Result<RequestBuilder, AcmeError> {
        // The client does not pass an IP address to its resolver.
        if url.domain().is_none() {
            self.resolver
                .addresses(&format!("{}:0", url.host_str().unwrap_or_default()))
                .await?;
        }
        Ok(self.client.request(method, url))
    }

    async fn call_authority(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Result<BytesResponse, Box<dyn Error + Send + Sync>> {
        let (parts, body) = request.into_parts();
        let request = self
            .start(parts.method, parts.uri.to_string().parse()?)
            .await?;
        let request = request
            .headers(parts.headers)
            .body(body.collect().await?.to_bytes());
        let mut response = request.send().await.map_err(AcmeError::from)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await? {
            body.extend_from_slice(&chunk);
            if body.len() > RESPONSE_BYTES_MAX {
                return Err(AcmeError::TooLarge(RESPONSE_BYTES_MAX).into());
            }
        }
        let (mut parts, _) = http::Response::from(response).into_parts();
        // The library adds this to the time, which panics for a large number.
        if let Some(seconds) = parts
            .headers
            .remove(RETRY_AFTER)
            .as_ref()
            .and_then(seconds_until)
        {
            parts.headers.insert(RETRY_AFTER, seconds.into());
            if !parts.status.is_success() {
                self.retry_after_seconds.store(seconds, Ordering::Relaxed);
            }
        }
        if !parts.status.is_success() && !body.trim_ascii_start().starts_with(b"{") {
            return Err(format!("the response has the status {}", parts.status).into());
        }
        Ok(BytesResponse {
            parts,
            body: Box::new(Bytes::from(body)),
        })
    }
}

impl instant_acme::HttpClient for Network {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, instant_acme::Error>> + Send>> {
        let network = self.clone();
        Box::pin(async move {
            network
                .call_authority(request)
                .await
                .map_err(instant_acme::Error::Other)
        })
    }
}

impl Resolver {
    /// Resolves `host:port`.
    pub(crate) async fn addresses(&self, server: &str) -> Result<Vec<SocketAddr>, AcmeError> {
        let found = lookup_host(server).await;
        let found = found.map_err(|error| {
            AcmeError::Unreachable(server.trim_end_matches(":0").to_owned(), error)
        })?;
        Ok(self.0.filter(found.collect())?)
    }
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let (resolver, server) = (self.clone(), format!("{}:0", name.as_str()));
        Box::pin(async move { Ok(Box::new(resolver.addresses(&server).await?.into_iter()) as _) })
    }
}

fn seconds_until(retry_after: &HeaderValue) -> Option<u64> {
    let text = retry_after.to_str().ok()?.trim();
    let until_date = || {
        Some(
            httpdate::parse_http_date(text)
                .ok()?
                .duration_since(SystemTime::now())
                .unwrap_or_default()
                .as_secs(),
        )
    };
    Some(
        text.parse()
            .ok()
            .or_else(until_date)?
            .min(RETRY_AFTER_SECONDS_MAX),
    )
}

#[cfg(test)]
mod tests {
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpListener,
    };

    use super::*;

    async fn error_of(network: &Network, host: &str, response: String) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{host}:{}/", listener.local_addr().unwrap().port());
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
            stream.write_all(response.as_bytes()).await
        });
        let request = Request::get(url).body(BodyWrapper::default()).unwrap();
        network
            .call_authority(request)
            .await
            .err()
            .unwrap()
            .to_string()
    }

    #[tokio::test]
    async fn a_private_address_is_not_called_by_number_or_by_name() {
        let network = Network::new(&AllowedNetworks::default(), None).unwrap();
        for host in ["127.0.0.1", "localhost"] {
            let error = error_of(&network, host, "HTTP/1.1 200 OK\r\n\r\n".to_owned()).await;
            assert!(error.contains("--webhook-allowed-networks"), "{error}");
        }
    }

    #[tokio::test]
    async fn responses_and_waits_are_limited() {
        let network = Network::new(&"127.0.0.0/8".parse().unwrap(), None).unwrap();
        let long = format!(
            "HTTP/1.1 200 OK\r\n\r\n{}",
            "a".repeat(RESPONSE_BYTES_MAX + 1)
        );
        assert!(
            error_of(&network, "127.0.0.1", long)
                .await
                .contains("more than")
        );
        let busy = format!("HTTP/1.1 503 Busy\r\nRetry-After: {}\r\n\r\n", u64::MAX);
        assert!(error_of(&network, "127.0.0.1", busy).await.contains("503"));
        assert_eq!(network.retry_after().as_secs(), RETRY_AFTER_SECONDS_MAX);
    }
}
