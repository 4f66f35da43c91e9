//! Everything TLS needs, made at once from the authorities of the cluster.

use std::{fmt, fs, net::SocketAddr, sync::Arc};

use rcgen::KeyPair;
use rustls::{
    RootCertStore, ServerConfig,
    pki_types::{CertificateDer, PrivateKeyDer},
    server::{WebPkiClientVerifier, danger::ClientCertVerifier},
    sign::CertifiedKey,
};
use tidegate_consensus::PeerTls;
use tidegate_identity::{Authority, Certificate, NODE_HOST, Peer, PeerKind, certificate_pem};
use tidegate_state::AuthorityRecord;
use time::{Duration, OffsetDateTime};
use tonic::transport::{ClientTlsConfig, Identity};

use super::error::TlsError;
use crate::keys::{AuthorityKey, KeyHolder};

const HTTP2: &[u8] = b"h2";

/// Which node this is, where it is reached, and how long certificates live.
#[derive(Debug, Clone)]
pub struct Place {
    pub cluster: String,
    pub node_id: u64,
    /// Names and addresses for which clients may ask.
    pub hosts: Vec<String>,
    pub life: Duration,
}

/// One set of certificates.
pub struct Material {
    /// For the port of operators and edges.
    pub(super) clients: Arc<ServerConfig>,
    /// For the port between nodes.
    pub(super) nodes: Arc<ServerConfig>,
    /// For ports that ask nobody for a certificate.
    pub(super) shown: Arc<CertifiedKey>,
    pub(super) client: PeerTls,
    pub(super) verifier: Arc<dyn ClientCertVerifier>,
    /// The certificate of this node.
    pub(super) own: Certificate,
    /// Certificates of the authorities to trust, PEM.
    pub authorities: String,
    /// What leads from the newest authority to older ones; follows every certificate.
    pub(crate) bridges: Vec<CertificateDer<'static>>,
    /// Issues for others.
    pub(crate) issuer: Arc<Authority<AuthorityKey>>,
}

impl fmt::Debug for Material {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Material").finish_non_exhaustive()
    }
}

impl Material {
    pub(super) fn make(
        authorities: &[AuthorityRecord],
        keys: &dyn KeyHolder,
        place: &Place,
        now: OffsetDateTime,
    ) -> Result<Self, TlsError> {
        let newest = authorities.last().ok_or(TlsError::NoAuthority)?;
        let issuer = Authority::new(&der(&newest.certificate), keys.authority(&newest.key)?)?;
        let key = KeyPair::generate()?;
        let me = Peer {
            cluster: place.cluster.clone(),
            kind: PeerKind::Node,
            name: place.node_id.to_string(),
        };
        let own = issuer.node(&me, &key, &place.hosts, now, place.life)?;
        let bridges: Vec<_> = authorities
            .iter()
            .rev()
            .filter(|authority| !authority.cross_certificate.is_empty())
            .map(|authority| der(&authority.cross_certificate))
            .collect();
        let now_ms = u64::try_from(now.unix_timestamp_nanos() / 1_000_000).unwrap_or_default();
        let trusted = authorities.iter().filter(|authority| {
            let until = authority.trusted_until_ms;
            until.is_none_or(|until_ms| until_ms > now_ms)
        });
        let trusted: Vec<_> = trusted
            .map(|authority| der(&authority.certificate))
            .collect();
        let mut roots = RootCertStore::empty();
        for authority in &trusted {
            roots.add(authority.clone())?;
        }
        let roots = Arc::new(roots);
        let chain: Vec<_> = std::iter::once(own.clone())
            .chain(bridges.iter().cloned())
            .collect();
        let verifier = WebPkiClientVerifier::builder(Arc::clone(&roots)).build()?;
        let optional = WebPkiClientVerifier::builder(roots)
            .allow_unauthenticated()
            .build()?;
        let pem = |certificates: &[CertificateDer<'_>]| -> String {
            certificates.iter().map(certificate_pem).collect()
        };
        let provider = rustls::crypto::aws_lc_rs::default_provider();
        let own_key = PrivateKeyDer::Pkcs8(key.serialize_der().into());
        let shown = CertifiedKey::from_der(chain.clone(), own_key, &provider)?;
        let authorities = pem(&trusted);
        let client = PeerTls {
            ca_pem: authorities.clone(),
            cert_pem: pem(&chain),
            key_pem: key.serialize_pem(),
            server_name: NODE_HOST.to_owned(),
        };
        Ok(Self {
            clients: server(optional, &chain, &key)?,
            nodes: server(Arc::clone(&verifier), &chain, &key)?,
            shown: Arc::new(shown),
            client,
            verifier,
            own: Certificate::read(&own)?,
            authorities,
            bridges,
            issuer: Arc::new(issuer),
        })
    }
}

impl Material {
    /// The client side of connections to other nodes.
    pub fn client_config(&self) -> ClientTlsConfig {
        let PeerTls {
            ca_pem,
            cert_pem,
            key_pem,
            server_name,
        } = &self.client;
        ClientTlsConfig::new()
            .ca_certificate(tonic::transport::Certificate::from_pem(ca_pem))
            .identity(Identity::from_pem(cert_pem, key_pem))
            .domain_name(server_name)
    }
}

fn server(
    verifier: Arc<dyn ClientCertVerifier>,
    chain: &[CertificateDer<'static>],
    key: &KeyPair,
) -> Result<Arc<ServerConfig>, TlsError> {
    let key = PrivateKeyDer::Pkcs8(key.serialize_der().into());
    let mut config = ServerConfig::builder()
        .with_client_cert_verifier(verifier)
        .with_single_cert(chain.to_vec(), key)?;
    config.alpn_protocols.push(HTTP2.to_vec());
    // No client resumes sessions.
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}

fn der(bytes: &[u8]) -> CertificateDer<'static> {
    CertificateDer::from(bytes.to_vec())
}

impl Place {
    /// Names and addresses under which clients reach the node: what was given, the machine's name, and where it listens.
    pub fn hosts(given: &[String], listens: &[SocketAddr]) -> Vec<String> {
        let local = ["localhost", "127.0.0.1", "::1"].map(str::to_owned);
        let mut hosts: Vec<String> = given.iter().cloned().chain(local).collect();
        if let Ok(name) = fs::read_to_string("/proc/sys/kernel/hostname") {
            let name = name.trim();
            let plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '.';
            if !name.is_empty() && name.chars().all(plain) {
                hosts.push(name.to_owned());
            }
        }
        let specified = listens.iter().map(SocketAddr::ip);
        hosts.extend(
            specified
                .filter(|ip| !ip.is_unspecified())
                .map(|ip| ip.to_string()),
        );
        hosts.sort();
        hosts.dedup();
        hosts
    }
}
