//! Checks a signer's certificate against the revocation lists (CRLs) of its CA (RFC 5280 §5).

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use http::Uri;
use rustls_pki_types::{CertificateDer, UnixTime};
use tidegate_policy::{CallOptions, Services};
use webpki::{
    ALL_VERIFICATION_ALGS, CertRevocationList, EndEntityCert, ExpirationPolicy,
    ExtendedKeyUsageValidator, KeyPurposeIdIter, OwnedCertRevocationList, RevocationCheckDepth,
    RevocationOptionsBuilder, UnknownStatusPolicy,
};
use x509_parser::extensions::{DistributionPointName, GeneralName, ParsedExtension};

use crate::access::remote_cache::{FetchSpec, Sources, parse_http_url};

/// Node setting with the PEM certificates of the CAs that issue signer certificates.
const AUTHORITIES: &str = "policy.jws.authorities";

/// Age after which a CRL is refreshed. It stays in use until it expires.
const REFRESH_AFTER_MS: u64 = 60 * 60 * 1000;

/// Maximum CRL size in bytes, enough for several hundred thousand revocations.
const LIST_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// Maximum number of CRL distribution points used per certificate.
const DISTRIBUTION_POINTS_MAX: usize = 4;

/// Fetches and caches CRLs.
pub(super) struct Revocations {
    lists: Sources<CertRevocationList<'static>>,
    authorities: OnceLock<Result<Vec<CertificateDer<'static>>, String>>,
}

impl Revocations {
    pub(super) fn new() -> Self {
        let options = CallOptions {
            response_bytes_max: LIST_BYTES_MAX,
            ..CallOptions::default()
        };
        let spec = FetchSpec {
            subject: "a list of revoked certificates",
            options: Arc::new(options),
            accept: "application/pkix-crl",
            authorization: None,
            locate: None,
            read: Box::new(|content| {
                let list = OwnedCertRevocationList::from_der(content);
                list.map(Into::into).map_err(|error| error.to_string())
            }),
        };
        Self {
            lists: Sources::new(Arc::new(spec)),
            authorities: OnceLock::new(),
        }
    }

    /// Verifies that a DER certificate is currently valid and not revoked. Fails without a valid
    /// CRL.
    ///
    /// # Errors
    /// Returns the reason for rejecting it.
    pub(super) async fn check(
        &self,
        certificate: &[u8],
        services: &Services,
    ) -> Result<(), String> {
        let authorities = self.authorities.get_or_init(|| authorities(services));
        let authorities = authorities.as_ref().map_err(Clone::clone)?;
        let now_ms = services.time_and_random.now_ms();
        // Verify without CRLs first: distribution points are trusted only in a certificate that a
        // known CA issued.
        verify(certificate, authorities, &[], now_ms)?;
        let mut lists = Vec::new();
        for url in distribution_points(certificate)? {
            let source = self.lists.get_or_insert(&url, now_ms);
            let source = source.ok_or("too many CRL distribution points")?;
            let is_stale = source
                .latest()
                .as_ref()
                .map(|list| list.is_older_than(REFRESH_AFTER_MS, now_ms));
            match is_stale {
                None => source.refresh(services).await,
                Some(true) => source.refresh_in_background(services),
                Some(false) => {}
            }
            let latest = source.latest();
            let missing = || {
                source
                    .cause()
                    .unwrap_or_else(|| "not fetched yet".to_owned())
            };
            let list = latest.as_ref().map(Arc::clone);
            lists.push(list.ok_or_else(|| format!("the CRL at {url}: {}", missing()))?);
        }
        let lists: Vec<&CertRevocationList<'_>> = lists.iter().map(|list| &list.value).collect();
        if lists.is_empty() {
            return Err("the certificate has no CRL distribution point".to_owned());
        }
        verify(certificate, authorities, &lists, now_ms)
    }
}

fn authorities(services: &Services) -> Result<Vec<CertificateDer<'static>>, String> {
    let text = services.settings.get(AUTHORITIES);
    let text = text.ok_or_else(|| format!("no setting {AUTHORITIES}"))?;
    tidegate_keystore::pem_certificates(text.as_bytes())
        .map_err(|error| format!("{AUTHORITIES}: {error}"))
}

/// Returns the HTTP and HTTPS CRL distribution points of a certificate.
fn distribution_points(certificate: &[u8]) -> Result<Vec<Uri>, String> {
    let (_, certificate) = x509_parser::parse_x509_certificate(certificate)
        .map_err(|_error| "x5c is not a certificate")?;
    let mut distribution_points = Vec::new();
    for extension in certificate.extensions() {
        let ParsedExtension::CRLDistributionPoints(points) = extension.parsed_extension() else {
            continue;
        };
        let names = points.iter().filter_map(|point| {
            let Some(DistributionPointName::FullName(names)) = &point.distribution_point else {
                return None;
            };
            // All names of one distribution point refer to the same CRL.
            names.iter().find_map(|name| match name {
                GeneralName::URI(url) => parse_http_url(url),
                _ => None,
            })
        });
        distribution_points.extend(names);
    }
    distribution_points.truncate(DISTRIBUTION_POINTS_MAX);
    Ok(distribution_points)
}

/// Verifies the certificate's issuer and dates, and that it is not revoked in `lists`.
fn verify(
    certificate: &[u8],
    authorities: &[CertificateDer<'_>],
    lists: &[&CertRevocationList<'_>],
    now_ms: u64,
) -> Result<(), String> {
    let describe = |error: webpki::Error| format!("the certificate is not accepted: {error}");
    let anchors = authorities.iter().map(webpki::anchor_from_trusted_cert);
    let anchors: Vec<_> = anchors.collect::<Result<_, _>>().map_err(describe)?;
    let certificate = CertificateDer::from(certificate);
    let signer = EndEntityCert::try_from(&certificate).map_err(describe)?;
    // Without lists there are no options.
    let revocation = RevocationOptionsBuilder::new(lists).ok().map(|options| {
        options
            .with_depth(RevocationCheckDepth::EndEntity)
            .with_status_policy(UnknownStatusPolicy::Deny)
            .with_expiration_policy(ExpirationPolicy::Enforce)
            .build()
    });
    let now = UnixTime::since_unix_epoch(Duration::from_millis(now_ms));
    let algorithms = ALL_VERIFICATION_ALGS;
    signer
        .verify_for_usage(algorithms, &anchors, &[], now, AnyUsage, revocation, None)
        .map(|_path| ())
        .map_err(describe)
}

/// Accepts any extended key usage, because signer certificates vary.
struct AnyUsage;

impl ExtendedKeyUsageValidator for AnyUsage {
    fn validate(&self, _usages: KeyPurposeIdIter<'_, '_>) -> Result<(), webpki::Error> {
        Ok(())
    }
}
