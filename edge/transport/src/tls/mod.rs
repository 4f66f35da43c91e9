//! TLS towards clients: which certificate they are shown, which of theirs are accepted, and what a handshake established.

mod certificate_resolver;
mod client_verifier;
mod pinned;
mod tls_info;

pub use self::{
    certificate_resolver::CertificateResolver,
    client_verifier::ClientVerifier,
    pinned::PinnedCertificates,
    tls_info::{TlsInfo, ssl},
};
