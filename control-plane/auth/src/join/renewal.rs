//! Whether somebody who joined before gets a new certificate.
//!
//! The request is signed by the key the certificate will be for, and certificates are issued for the key an edge joined
//! with only. Whoever repeats somebody else's request gets a certificate that is of no use without that key.

use bytes::Bytes;
use rustls::pki_types::CertificateDer;
use tidegate_identity::{Certificate, Request};
use tidegate_state::IdentityRecord;
use time::OffsetDateTime;
use tonic::Status;

use crate::{AuthError, Authenticator, tls::Tls};

/// How long after the end of its certificate an edge may still come back, in lives of certificates: a week of daily ones.
pub const GRACE_LIVES: i32 = 7;
/// Certificates of one chain: the own one and those of authorities.
const CHAIN_MAX: usize = 16;

/// Why a certificate is not renewed.
#[derive(Debug, thiserror::Error)]
pub enum Refused {
    #[error(transparent)]
    Auth(#[from] AuthError),
    #[error("the certificate shown was not issued by this cluster: {0}")]
    Foreign(#[from] rustls::Error),
    #[error("the certificate shown is of another edge or another key than the request")]
    Other,
    #[error("the certificate has ended too long ago; join again with a new token")]
    TooLate,
}

impl Refused {
    pub fn status(&self) -> Status {
        let key = match self {
            Self::Auth(error) => return error.status(),
            Self::Foreign(_) => "CERTIFICATE_INVALID",
            Self::Other => "REQUEST_OF_ANOTHER",
            Self::TooLate => "CERTIFICATE_TOO_OLD",
        };
        let kind = tidegate_model::ErrorKind::Unauthenticated;
        tidegate_wire::status::error(kind, key, &self.to_string())
    }
}

/// Finds out which edge asks for a new certificate, by its newest one.
pub(super) fn identify(
    tls: &Tls,
    authenticator: &Authenticator,
    chain: &[Bytes],
    asked: &Request,
) -> Result<IdentityRecord, Refused> {
    let chain = chain.iter().take(CHAIN_MAX);
    let chain: Vec<_> = chain
        .map(|bytes| CertificateDer::from(bytes.as_ref()))
        .collect();
    let shown = chain.first().and_then(|own| Certificate::read(own).ok());
    let shown = shown.ok_or(AuthError::CertificateInvalid)?;
    let now = OffsetDateTime::now_utc();
    // One that has ended is judged by its last second, and one that another node has dated ahead by its first.
    tls.check(&chain, now.max(shown.not_before).min(shown.not_after))?;
    if shown.peer.name != asked.name() || shown.key_hash != asked.key_hash() {
        return Err(Refused::Other);
    }
    if now > shown.not_after + tls.life() * GRACE_LIVES {
        return Err(Refused::TooLate);
    }
    Ok(authenticator.identity_of(&shown)?)
}

/// Checks that an identity is in force and bound to the key of a request.
pub(super) fn check(identity: &IdentityRecord, asked: &Request) -> Result<(), AuthError> {
    if identity.revoked_ms.is_some() {
        return Err(AuthError::Revoked);
    }
    if identity.key_hash != asked.key_hash()[..] {
        return Err(AuthError::CertificateInvalid);
    }
    Ok(())
}
