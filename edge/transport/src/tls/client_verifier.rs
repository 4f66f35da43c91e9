//! Verifies client certificates: those of the configured authorities, and those that subscriptions pin.

use std::sync::Arc;

use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme,
    client::danger::HandshakeSignatureValid,
    crypto::{WebPkiSupportedAlgorithms, aws_lc_rs, verify_tls13_signature_with_raw_key},
    server::danger::{ClientCertVerified, ClientCertVerifier},
};
use rustls_pki_types::{CertificateDer, SubjectPublicKeyInfoDer, UnixTime};
use tidegate_policies::access::mtls::fingerprint;
use x509_parser::certificate::X509Certificate;

use super::PinnedCertificates;

/// Accepts a certificate that a CA has issued or that a subscription pins.
///
/// A listener that uses it must pass it to [`super::TlsInfo::of`], which distinguishes the two
/// kinds.
#[derive(Debug)]
pub struct ClientVerifier {
    authorities: Option<Arc<dyn ClientCertVerifier>>,
    pinned: Arc<PinnedCertificates>,
    algorithms: WebPkiSupportedAlgorithms,
    /// Whether every client is accepted. One with an invalid certificate counts as one without any.
    pub(super) ignores_invalid: bool,
}

impl ClientVerifier {
    /// Adds the `pinned` certificates to `authorities`, which also decides whether a certificate is required.
    #[must_use]
    pub fn new(
        authorities: Option<Arc<dyn ClientCertVerifier>>,
        pinned: Arc<PinnedCertificates>,
    ) -> Self {
        Self {
            authorities,
            pinned,
            ignores_invalid: false,
            algorithms: aws_lc_rs::default_provider().signature_verification_algorithms,
        }
    }

    /// Whether an authority has issued the first certificate of `chain`.
    pub(super) fn is_issued(&self, chain: &[CertificateDer<'_>]) -> bool {
        let verify = |(own, rest)| self.verify_issuer(own, rest, UnixTime::now());
        chain
            .split_first()
            .map(verify)
            .is_some_and(|verified| verified.is_ok())
    }

    fn verify_issuer(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let authorities = self.authorities.as_ref();
        let authorities = authorities.ok_or(CertificateError::UnknownIssuer)?;
        authorities.verify_client_cert(certificate, intermediates, now)
    }

    fn is_pinned(&self, certificate: &[u8]) -> bool {
        self.pinned.contains(&fingerprint(certificate))
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        let authorities = self.authorities.as_ref();
        !self.ignores_invalid
            && authorities.is_some_and(|authorities| authorities.client_auth_mandatory())
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        // Java and Go clients withhold a certificate whose issuer is not listed, unless the list is empty.
        let has_pins = !self.pinned.is_empty();
        let authorities = self.authorities.as_ref().filter(|_| !has_pins);
        authorities.map_or(&[], |authorities| authorities.root_hint_subjects())
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if self.ignores_invalid {
            return Ok(ClientCertVerified::assertion());
        }
        if !self.is_pinned(certificate) {
            return self.verify_issuer(certificate, intermediates, now);
        }
        let validity = parse(certificate)?.validity().clone();
        let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        if now < validity.not_before.timestamp() {
            Err(CertificateError::NotValidYet.into())
        } else if now > validity.not_after.timestamp() {
            Err(CertificateError::Expired.into())
        } else {
            Ok(ClientCertVerified::assertion())
        }
    }

    // Both signature checks use the bare public key: rustls cannot parse X.509 v1, which `openssl x509 -req` writes.
    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = public_key(certificate)?;
        let key = webpki::RawPublicKeyEntity::try_from(&key);
        let key = key.map_err(|_invalid| CertificateError::BadEncoding)?;
        // A scheme of TLS 1.2 does not name the curve, so it stands for several algorithms.
        let mapping = self.algorithms.mapping.iter();
        let of_scheme = mapping.filter(|(scheme, _)| *scheme == signed.scheme);
        let mut algorithms = of_scheme.flat_map(|(_, algorithms)| algorithms.iter());
        if algorithms.any(|algorithm| {
            key.verify_signature(*algorithm, message, signed.signature())
                .is_ok()
        }) {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = public_key(certificate)?;
        verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

pub(super) fn parse(certificate: &[u8]) -> Result<X509Certificate<'_>, CertificateError> {
    let parsed = x509_parser::parse_x509_certificate(certificate);
    Ok(parsed.map_err(|_invalid| CertificateError::BadEncoding)?.1)
}

fn public_key(certificate: &[u8]) -> Result<SubjectPublicKeyInfoDer<'_>, CertificateError> {
    Ok(parse(certificate)?.tbs_certificate.subject_pki.raw.into())
}
