//! Connects to nodes and relays with the certificate of this edge.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use rustls::{RootCertStore, ServerConfig, server::WebPkiClientVerifier};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _};
use tidegate_model::Secret;
use time::OffsetDateTime;
use tonic::transport::{self, Channel, ClientTlsConfig, Endpoint};

/// What a connection to the control plane shows, and whom it trusts.
#[derive(Clone)]
pub(crate) struct Credentials {
    pub(super) tls: ClientTlsConfig,
    pub(super) not_after: OffsetDateTime,
    pub(super) tags: Vec<String>,
    pub(super) server: OnceLock<Option<Arc<ServerConfig>>>,
    pub(super) shown: Shown,
}

/// Certificate, key and authorities, PEM.
#[derive(Clone)]
pub(super) struct Shown {
    pub(super) chain: String,
    pub(super) key: Secret<String>,
    pub(super) authorities: String,
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Credentials")
            .field("not_after", &self.not_after)
            .finish_non_exhaustive()
    }
}

/// How long a node of the control plane may be silent on a connection that stays open.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Patience {
    /// Until the connection is made.
    pub(crate) connect: Duration,
    /// Between two pings of HTTP/2, which notice a dead connection. An answer has half as long.
    pub(crate) ping: Duration,
}

/// Why there is no connection to a node of the control plane.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Unreachable {
    #[error("cannot connect")]
    Transport(#[from] transport::Error),
    #[error("the node does not answer")]
    Timeout,
}

impl Credentials {
    /// Connects to a node and keeps the connection alive.
    pub(crate) async fn connect(
        &self,
        url: &str,
        patience: Patience,
    ) -> Result<Channel, Unreachable> {
        connect(self.tls.clone(), url, patience).await
    }

    /// The same to a relay. Nothing but a stream of signed views belongs there.
    pub(crate) async fn connect_to_relay(
        &self,
        url: &str,
        patience: Patience,
    ) -> Result<Channel, Unreachable> {
        let tls = self.tls.clone().domain_name(tidegate_identity::RELAY_HOST);
        connect(tls, url, patience).await
    }

    /// End of the certificate.
    pub(crate) fn not_after(&self) -> OffsetDateTime {
        self.not_after
    }

    /// Tags this edge may claim; empty for any.
    pub(crate) fn tags(&self) -> &[String] {
        &self.tags
    }

    /// How this edge shows itself to those that follow through it, and whom it takes; `None` if the certificate is not
    /// fit for that.
    pub(crate) fn server(&self) -> Option<Arc<ServerConfig>> {
        let make = || match self.shown.server() {
            Ok(config) => Some(Arc::new(config)),
            Err(error) => {
                tracing::error!(%error, "nobody can follow through this edge");
                None
            }
        };
        self.server.get_or_init(make).clone()
    }
}

impl Shown {
    fn server(&self) -> Result<ServerConfig, Box<dyn std::error::Error>> {
        let mut roots = RootCertStore::empty();
        for authority in CertificateDer::pem_slice_iter(self.authorities.as_bytes()) {
            roots.add(authority?)?;
        }
        let verifier = WebPkiClientVerifier::builder(Arc::new(roots)).build()?;
        let chain = CertificateDer::pem_slice_iter(self.chain.as_bytes());
        let key = PrivateKeyDer::from_pem_slice(self.key.expose().as_bytes())?;
        let mut config = ServerConfig::builder()
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain.collect::<Result<_, _>>()?, key)?;
        config.alpn_protocols.push(b"h2".to_vec());
        Ok(config)
    }
}

async fn connect(
    tls: ClientTlsConfig,
    url: &str,
    patience: Patience,
) -> Result<Channel, Unreachable> {
    let endpoint = Endpoint::from_shared(url.to_owned())?
        .tls_config(tls)?
        .tcp_nodelay(true)
        .http2_keep_alive_interval(patience.ping)
        .keep_alive_timeout(patience.ping / 2)
        .keep_alive_while_idle(true);
    // The endpoint's own timeout ends with TCP, which the kernel of a node that hangs still answers.
    let channel = tokio::time::timeout(patience.connect, endpoint.connect()).await;
    Ok(channel.map_err(|_elapsed| Unreachable::Timeout)??)
}
