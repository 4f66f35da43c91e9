//! Upstream TLS: trusted roots, client certificate and ALPN.

use std::sync::{Arc, OnceLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme,
};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};

pub use tidegate_keystore::Identity as ClientIdentity;

use super::renewal::StoreFiles;

/// ALPN protocols in order of preference; empty for protocols other than HTTP.
pub(super) type Protocols = &'static [&'static [u8]];

/// TLS settings of a target.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct TlsOptions {
    /// How the upstream's certificate is verified.
    pub verification: Verification,
    /// Trusted roots; `None` trusts the system's.
    pub roots: Option<Vec<CertificateDer<'static>>>,
    /// Whether the system's roots are trusted besides `roots`.
    pub adds_system_roots: bool,
    /// Client certificate presented to the upstream.
    pub client_identity: Option<ClientIdentity>,
    /// Name for SNI and certificate check if it is not the target's host.
    pub server_name: Option<String>,
    /// If there are any, the certificate must have one of these instead of the server's name.
    pub alt_names: Vec<AltName>,
    /// Source files of the roots and client identity, for reloading.
    pub files: Option<StoreFiles>,
}

/// A subject alternative name that identifies an upstream.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AltName {
    /// A host name. One with a wildcard matches only the same wildcard.
    Dns(String),
    /// A URI, such as a SPIFFE ID.
    Uri(String),
}

impl AltName {
    fn is_in(&self, der: &CertificateDer<'_>) -> bool {
        let Ok(certificate) = webpki::EndEntityCert::try_from(der) else {
            return false;
        };
        match self {
            Self::Uri(uri) => certificate.valid_uri_names().any(|found| found == uri),
            Self::Dns(name) => match ServerName::try_from(name.as_str()) {
                Ok(name) => certificate.verify_is_valid_for_subject_name(&name).is_ok(),
                Err(_wildcard) => certificate
                    .valid_dns_names()
                    .any(|found| found.eq_ignore_ascii_case(name)),
            },
        }
    }
}

/// How an upstream's certificate is verified.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Verification {
    /// Chain, validity and host name.
    #[default]
    Full,
    /// Chain and validity, any name.
    AnyName,
    /// Nothing (`trustAll`): the connection is encrypted but the peer is not authenticated.
    TrustAll,
}

/// TLS material that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// The client's key is in none of the known encodings.
    #[error("the client key is neither PKCS#8, PKCS#1 nor SEC1")]
    Key,
    /// The system's root certificates cannot be read.
    #[error("no usable root certificate on this system")]
    NoSystemRoots,
    /// rustls rejects the material.
    #[error("unusable certificate or key")]
    Rustls(#[source] rustls::Error),
}

impl std::fmt::Debug for TlsOptions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TlsOptions")
            .field("verification", &self.verification)
            .field("own_roots", &self.roots.is_some())
            .field("client_identity", &self.client_identity.is_some())
            .field("server_name", &self.server_name)
            .field("alt_names", &self.alt_names)
            .finish()
    }
}

/// Builds the configuration of a target's handshakes.
pub(super) fn client_config(
    options: &TlsOptions,
    protocols: Protocols,
) -> Result<Arc<ClientConfig>, TlsError> {
    let provider = provider();
    let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .map_err(TlsError::Rustls)?;
    let builder = match options.verification {
        Verification::Full if options.alt_names.is_empty() && options.roots.is_none() => {
            builder.with_root_certificates(roots(options)?)
        }
        Verification::Full | Verification::AnyName | Verification::TrustAll => {
            let roots = match options.verification {
                Verification::TrustAll => None,
                Verification::Full | Verification::AnyName => Some(roots(options)?),
            };
            builder
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(CustomVerifier {
                    roots,
                    own_roots: options.roots.clone().unwrap_or_default(),
                    checks_server_name: options.verification == Verification::Full
                        && options.alt_names.is_empty(),
                    alt_names: options.alt_names.clone(),
                    provider,
                }))
        }
    };
    let mut config = match &options.client_identity {
        None => builder.with_no_client_auth(),
        Some(identity) => {
            let key =
                PrivateKeyDer::try_from(identity.key.clone()).map_err(|_unknown| TlsError::Key)?;
            builder
                .with_client_auth_cert(identity.chain.clone(), key)
                .map_err(TlsError::Rustls)?
        }
    };
    config.alpn_protocols = protocols.iter().map(|name| name.to_vec()).collect();
    Ok(Arc::new(config))
}

/// Builds a client configuration without ALPN, for protocols other than HTTP.
///
/// # Errors
/// The material cannot be used.
pub fn plain_client_config(options: &TlsOptions) -> Result<Arc<ClientConfig>, TlsError> {
    client_config(options, &[])
}

fn provider() -> Arc<CryptoProvider> {
    match CryptoProvider::get_default() {
        Some(provider) => Arc::clone(provider),
        None => Arc::new(rustls::crypto::aws_lc_rs::default_provider()),
    }
}

fn roots(options: &TlsOptions) -> Result<Arc<RootCertStore>, TlsError> {
    match &options.roots {
        Some(roots) => {
            let mut store = if options.adds_system_roots {
                RootCertStore::clone(&*system_roots()?)
            } else {
                RootCertStore::empty()
            };
            for certificate in roots {
                store.add(certificate.clone()).map_err(TlsError::Rustls)?;
            }
            Ok(Arc::new(store))
        }
        None => system_roots(),
    }
}

/// Reads the system's roots once per process: it costs milliseconds and file reads.
fn system_roots() -> Result<Arc<RootCertStore>, TlsError> {
    static ROOTS: OnceLock<Arc<RootCertStore>> = OnceLock::new();
    let store = ROOTS.get_or_init(|| {
        let mut store = RootCertStore::empty();
        // Single unreadable or odd certificates are common in system stores; what matters is whether any is left.
        store.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        Arc::new(store)
    });
    if store.is_empty() {
        Err(TlsError::NoSystemRoots)
    } else {
        Ok(Arc::clone(store))
    }
}

/// Verifies the chain if there are roots, and alternative names if there are any. Always verifies that the peer holds its certificate's key.
#[derive(Debug)]
struct CustomVerifier {
    alt_names: Vec<AltName>,
    roots: Option<Arc<RootCertStore>>,
    /// The certificates of the trust store, which a server may present itself.
    own_roots: Vec<CertificateDer<'static>>,
    checks_server_name: bool,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for CustomVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if let Some(roots) = &self.roots {
            let certificate = ParsedCertificate::try_from(end_entity)?;
            let algorithms = self.provider.signature_verification_algorithms.all;
            let verified = verify_server_cert_signed_by_trust_anchor(
                &certificate,
                roots,
                intermediates,
                now,
                algorithms,
            );
            match verified {
                // OpenSSL marks a self-signed certificate as an authority. Its dates are checked before that mark.
                Err(error) if is_authority(&error) && self.own_roots.contains(end_entity) => {}
                other => other?,
            }
            if self.checks_server_name {
                verify_server_name(&certificate, server_name)?;
            }
        }
        let names = &self.alt_names;
        if !names.is_empty() && !names.iter().any(|name| name.is_in(end_entity)) {
            return Err(CertificateError::NotValidForName.into());
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls12_signature(message, certificate, signature, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signature, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider
            .signature_verification_algorithms
            .supported_schemes()
    }
}

pub(super) fn is_authority(error: &rustls::Error) -> bool {
    let rustls::Error::InvalidCertificate(CertificateError::Other(cause)) = error else {
        return false;
    };
    matches!(
        cause.0.downcast_ref(),
        Some(webpki::Error::CaUsedAsEndEntity)
    )
}
