//! Downstream TLS: server certificate selection, client certificate verification, and the details
//! of an established session.

mod certificate_resolver;
mod client_verifier;
mod managed;
mod pinned;
mod port;
mod tls_info;

pub use self::{
    certificate_resolver::CertificateResolver,
    client_verifier::ClientVerifier,
    managed::{HostEntries, HostEntry, ManagedCertificates},
    pinned::PinnedCertificates,
    port::{ClientAuth, ClientAuthError, ListenerCertificates, PortTls},
    tls_info::{TlsInfo, ssl},
};
