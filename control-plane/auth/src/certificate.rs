//! Edges, by the certificate of their connection.

use bytes::Bytes;
use http::Extensions;
use rustls::pki_types::CertificateDer;
use tidegate_identity::{Certificate, PeerKind};
use tidegate_state::{IdentityRecord, query};
use time::OffsetDateTime;
use tonic::transport::server::{TcpConnectInfo, TlsConnectInfo};

use crate::{AuthError, Authenticator};

/// An edge whose certificate was found good, and what its token granted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EdgeIdentity {
    /// `edge/<name>`, as the state knows it.
    pub id: String,
    /// Key it joined with, as the state knows it.
    pub key_hash: Bytes,
    /// Token it joined with.
    pub token_id: String,
    /// Name it joined under.
    pub name: String,
    /// Environment it may serve.
    pub environment: String,
    /// Tags it may claim; empty for any.
    pub allowed_tags: Vec<String>,
    /// Where it is; empty if it may say so itself.
    pub region: String,
    /// Whether others may follow through it.
    pub relays: bool,
    /// End of its certificate.
    pub not_after: OffsetDateTime,
}

impl EdgeIdentity {
    /// True if this is what the state knows now. Another key or token means that somebody has joined anew in its name, which
    /// this node may have learnt together with the revocation before.
    fn is_in_force(&self, record: &IdentityRecord) -> bool {
        record.revoked_ms.is_none()
            && record.key_hash == self.key_hash
            && record.token_id == self.token_id
    }
}

impl Authenticator {
    /// Identifies the edge behind a call. TLS has checked that the certificate is genuine and in force.
    pub(crate) fn edge(&self, extensions: &Extensions) -> Result<EdgeIdentity, AuthError> {
        let connection = extensions.get::<TlsConnectInfo<TcpConnectInfo>>();
        let chain = connection.and_then(TlsConnectInfo::peer_certs);
        let own = chain.as_ref().and_then(|chain| chain.first());
        self.shown(own.ok_or(AuthError::CertificateMissing)?)
    }

    /// Identifies the edge that a genuine certificate is of.
    pub(crate) fn shown(&self, own: &CertificateDer<'_>) -> Result<EdgeIdentity, AuthError> {
        let certificate =
            Certificate::read(own).map_err(|_malformed| AuthError::CertificateInvalid)?;
        let record = self.identity_of(&certificate)?;
        Ok(EdgeIdentity {
            id: record.id,
            key_hash: record.key_hash,
            token_id: record.token_id,
            name: certificate.peer.name,
            environment: record.environment,
            allowed_tags: record.tags,
            region: record.region,
            relays: record.relays,
            not_after: certificate.not_after,
        })
    }

    /// What the state knows of the edge a certificate names: nothing revoked, and bound to the same key.
    pub(crate) fn identity_of(
        &self,
        certificate: &Certificate,
    ) -> Result<IdentityRecord, AuthError> {
        if certificate.peer.kind != PeerKind::Edge {
            return Err(AuthError::CertificateInvalid);
        }
        let record = query::identity(&*self.state, &certificate.peer.id())
            .map_err(AuthError::Unreadable)?
            .ok_or(AuthError::IdentityUnknown)?
            .value;
        if record.revoked_ms.is_some() {
            return Err(AuthError::Revoked);
        }
        if record.key_hash != certificate.key_hash[..] {
            return Err(AuthError::CertificateInvalid);
        }
        Ok(record)
    }

    /// True if an edge that was let through must go now.
    pub(crate) fn is_revoked(&self, edge: &EdgeIdentity) -> Result<bool, AuthError> {
        let record = query::identity(&*self.state, &edge.id).map_err(AuthError::Unreadable)?;
        Ok(record.is_none_or(|record| !edge.is_in_force(&record.value)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_is_of_one_key_and_one_token() {
        let record = IdentityRecord {
            id: "edge/a".to_owned(),
            key_hash: vec![1; 32].into(),
            token_id: "first".to_owned(),
            ..IdentityRecord::default()
        };
        let edge = EdgeIdentity {
            id: record.id.clone(),
            key_hash: record.key_hash.clone(),
            token_id: record.token_id.clone(),
            name: "a".to_owned(),
            environment: String::new(),
            allowed_tags: Vec::new(),
            region: String::new(),
            relays: false,
            not_after: OffsetDateTime::UNIX_EPOCH,
        };
        assert!(edge.is_in_force(&record));
        let renewed = IdentityRecord {
            seen_ms: Some(7),
            ..record.clone()
        };
        assert!(edge.is_in_force(&renewed));
        type Change = fn(&mut IdentityRecord);
        let changes: [Change; 3] = [
            |record| record.revoked_ms = Some(7),
            |record| record.key_hash = vec![2; 32].into(),
            |record| record.token_id = "second".to_owned(),
        ];
        for change in changes {
            let mut changed = record.clone();
            change(&mut changed);
            assert!(!edge.is_in_force(&changed), "{changed:?}");
        }
    }
}
