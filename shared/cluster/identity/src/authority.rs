//! The certificate authority of a cluster: makes certificates, and hands over to the next authority.

use std::net::IpAddr;

use rcgen::{
    BasicConstraints, CertificateParams, CustomExtension, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyUsagePurpose, PublicKeyData, SanType, SerialNumber,
    SigningKey,
};
use rustls_pki_types::CertificateDer;
use time::{Duration, OffsetDateTime};
use x509_parser::{certificate::X509Certificate, prelude::FromDer as _};

use crate::{
    NODE_HOST, Peer, RELAY_HOST, Request,
    certificate::{TAGS_OID, tags_der},
};

/// Certificates are valid from a little earlier, for clocks that are behind.
pub const BACKDATED: Duration = Duration::minutes(5);

/// Why there is no certificate.
#[derive(Debug, thiserror::Error)]
pub enum AuthorityError {
    /// A name or a key that certificates cannot hold, or a key that cannot sign.
    #[error("cannot make a certificate")]
    Make(#[from] rcgen::Error),
    /// The authority's own certificate does not decode.
    #[error("the certificate of the authority is malformed")]
    Malformed,
    /// The authority has ended, at this time: nothing may outlive it.
    #[error("the certificate of the authority ended on {}", .0.date())]
    Ended(OffsetDateTime),
}

/// An authority with its key, wherever that is.
pub struct Authority<K> {
    issuer: Issuer<'static, K>,
    not_after: OffsetDateTime,
}

impl<K> std::fmt::Debug for Authority<K> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Authority")
            .field("not_after", &self.not_after)
            .finish_non_exhaustive()
    }
}

/// What the certificate of an edge lets it do.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Grant<'a> {
    /// Sharding tags it may claim; empty for any.
    pub tags: &'a [String],
    /// Whether other edges may follow through it.
    pub relays: bool,
}

/// The certificates of an authority that takes over.
#[derive(Debug, Clone)]
pub struct Successor {
    /// Its own certificate.
    pub certificate: CertificateDer<'static>,
    /// The same name and key, certified by the authority before: a bridge for whoever trusts only that one.
    pub cross_certificate: CertificateDer<'static>,
}

/// Makes the certificate of the first authority of a cluster.
///
/// # Errors
/// When the key cannot sign.
pub fn first_authority(
    key: &impl SigningKey,
    cluster: &str,
    now: OffsetDateTime,
    life: Duration,
) -> Result<CertificateDer<'static>, AuthorityError> {
    let params = authority_params(cluster, 1, now, now + life);
    Ok(params.self_signed(key)?.into())
}

impl<K: SigningKey> Authority<K> {
    /// Takes an authority's certificate and its key.
    ///
    /// # Errors
    /// When the certificate is malformed.
    pub fn new(certificate: &CertificateDer<'_>, key: K) -> Result<Self, AuthorityError> {
        let (_, parsed) =
            X509Certificate::from_der(certificate).map_err(|_error| AuthorityError::Malformed)?;
        let not_after = parsed.validity().not_after.to_datetime();
        Ok(Self {
            issuer: Issuer::from_ca_cert_der(certificate, key)?,
            not_after,
        })
    }

    /// When it ends, and everything it has issued.
    pub fn not_after(&self) -> OffsetDateTime {
        self.not_after
    }

    /// Certifies the next authority, which is the `number`th of the cluster.
    ///
    /// # Errors
    /// When a key cannot sign, or this authority has ended.
    pub fn succeed(
        &self,
        key: &impl SigningKey,
        cluster: &str,
        number: u64,
        now: OffsetDateTime,
        life: Duration,
    ) -> Result<Successor, AuthorityError> {
        let certificate = authority_params(cluster, number, now, now + life).self_signed(key)?;
        let end = self.end(now, life)?;
        let cross = authority_params(cluster, number, now, end).signed_by(key, &self.issuer)?;
        Ok(Successor {
            certificate: certificate.into(),
            cross_certificate: cross.into(),
        })
    }

    /// Certifies an edge, for the key that signed its request.
    ///
    /// # Errors
    /// When the name or a tag cannot stand in a certificate, or this authority has ended.
    pub fn edge(
        &self,
        edge: &Peer,
        request: &Request,
        Grant { tags, relays }: Grant<'_>,
        now: OffsetDateTime,
        life: Duration,
    ) -> Result<CertificateDer<'static>, AuthorityError> {
        let mut params = peer_params(edge, &request.key, now)?;
        params.not_after = self.end(now, life)?;
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if relays {
            // By this name only: an edge must never pass for a control-plane node.
            let host = SanType::DnsName(RELAY_HOST.try_into()?);
            params.subject_alt_names.push(host);
            let serves = ExtendedKeyUsagePurpose::ServerAuth;
            params.extended_key_usages.push(serves);
        }
        if !tags.is_empty() {
            let tags = tags_der(tags).ok_or(AuthorityError::Malformed)?;
            let extension = CustomExtension::from_oid_content(&TAGS_OID, tags);
            params.custom_extensions.push(extension);
        }
        Ok(params.signed_by(&request.key, &self.issuer)?.into())
    }

    /// Certifies a node, which is reached at `hosts`: names or IP addresses.
    ///
    /// # Errors
    /// When a name cannot stand in a certificate, or this authority has ended.
    pub fn node(
        &self,
        node: &Peer,
        key: &impl PublicKeyData,
        hosts: &[String],
        now: OffsetDateTime,
        life: Duration,
    ) -> Result<CertificateDer<'static>, AuthorityError> {
        let mut params = peer_params(node, key, now)?;
        params.not_after = self.end(now, life)?;
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        for host in hosts.iter().map(String::as_str).chain([NODE_HOST]) {
            params.subject_alt_names.push(match host.parse::<IpAddr>() {
                Ok(address) => SanType::IpAddress(address),
                Err(_) => SanType::DnsName(host.try_into()?),
            });
        }
        Ok(params.signed_by(key, &self.issuer)?.into())
    }

    /// Nothing outlives its issuer.
    fn end(&self, now: OffsetDateTime, life: Duration) -> Result<OffsetDateTime, AuthorityError> {
        if self.not_after <= now {
            return Err(AuthorityError::Ended(self.not_after));
        }
        Ok(self.not_after.min(now + life))
    }
}

fn authority_params(
    cluster: &str,
    number: u64,
    now: OffsetDateTime,
    end: OffsetDateTime,
) -> CertificateParams {
    let mut params = CertificateParams::default();
    let mut name = DistinguishedName::new();
    name.push(DnType::OrganizationName, format!("Tidegate {cluster}"));
    // Authorities differ by name, or a verifier would have to try all their keys.
    name.push(DnType::CommonName, format!("Authority {number}"));
    params.distinguished_name = name;
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params.use_authority_key_identifier_extension = true;
    params.not_before = now - BACKDATED;
    params.not_after = end;
    params
}

fn peer_params(
    peer: &Peer,
    key: &impl PublicKeyData,
    now: OffsetDateTime,
) -> Result<CertificateParams, AuthorityError> {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params
        .distinguished_name
        .push(DnType::CommonName, peer.id());
    params
        .subject_alt_names
        .push(SanType::URI(peer.to_string().try_into()?));
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.use_authority_key_identifier_extension = true;
    params.not_before = now - BACKDATED;
    params.serial_number = Some(serial(key, now));
    Ok(params)
}

/// One key gets many certificates, each with a number of its own (RFC 5280 §4.1.2.2).
fn serial(key: &impl PublicKeyData, now: OffsetDateTime) -> SerialNumber {
    let mut hasher = blake3::Hasher::new();
    hasher
        .update(&now.unix_timestamp_nanos().to_be_bytes())
        .update(&key.subject_public_key_info());
    let mut number = [0; 16];
    hasher.finalize_xof().fill(&mut number);
    // Positive, and without leading zeros.
    number[0] = number[0] & 0x7f | 0x40;
    SerialNumber::from_slice(&number)
}
