//! Whether a signer's certificate has been revoked, by the lists of the authority that issued it (RFC 5280 §5).

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use http::Uri;
use rustls_pki_types::{CertificateDer, UnixTime};
use tidegate_policy::{CallOptions, Services};
use webpki::{
    ALL_VERIFICATION_ALGS, CertRevocationList, EndEntityCert, ExpirationPolicy,
    ExtendedKeyUsageValidator, KeyPurposeIdIter, OwnedCertRevocationList, RevocationCheckDepth,
    RevocationOptionsBuilder, UnknownStatusPolicy,
};
use x509_parser::extensions::{DistributionPointName, GeneralName, ParsedExtension};

use crate::access::fetched::{Recipe, Sources, absolute};

/// Setting of the node: certificates of the authorities that issue those of signers, PEM.
const AUTHORITIES: &str = "policy.jws.authorities";

/// After this time a list is fetched anew, while it goes on being used until its own end.
const FRESH_MS: u64 = 60 * 60 * 1000;

/// Longest list in bytes: that of an authority with some hundred thousand revocations.
const LIST_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// Most places of lists that a certificate may name.
const PLACES_MAX: usize = 4;

/// Asks authorities for their lists, and keeps these.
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
        let recipe = Recipe {
            options: Arc::new(options),
            accept: "application/pkix-crl",
            authorization: None,
            read: Box::new(|content| {
                let list = OwnedCertRevocationList::from_der(content);
                list.map(Into::into).map_err(|error| error.to_string())
            }),
        };
        Self {
            lists: Sources::new(Arc::new(recipe)),
            authorities: OnceLock::new(),
        }
    }

    /// Makes sure that a certificate in DER is good now. Without a valid list it is not.
    ///
    /// # Errors
    /// Says why it is not accepted.
    pub(super) async fn check(
        &self,
        certificate: &[u8],
        services: &Services,
    ) -> Result<(), String> {
        let authorities = self.authorities.get_or_init(|| authorities(services));
        let authorities = authorities.as_ref().map_err(Clone::clone)?;
        let now_ms = services.ambient.now_ms();
        // First without lists: where those are is only believed of a certificate that was issued.
        verify(certificate, authorities, &[], now_ms)?;
        let mut lists = Vec::new();
        for place in places(certificate)? {
            let source = self.lists.at(&place, now_ms);
            let source = source.ok_or("too many places of lists")?;
            let is_old = source
                .latest()
                .as_ref()
                .map(|list| list.is_older(FRESH_MS, now_ms));
            match is_old {
                None => source.refresh(services).await,
                Some(true) => source.refresh_beside(services),
                Some(false) => {}
            }
            let latest = source.latest();
            let missing = || {
                source
                    .cause()
                    .unwrap_or_else(|| "not fetched yet".to_owned())
            };
            let list = latest.as_ref().map(Arc::clone);
            lists.push(list.ok_or_else(|| format!("the list at {place}: {}", missing()))?);
        }
        let lists: Vec<&CertRevocationList<'_>> = lists.iter().map(|list| &list.value).collect();
        if lists.is_empty() {
            return Err("the certificate names no list of revocations".to_owned());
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

/// The places of lists that a certificate names and that can be asked.
fn places(certificate: &[u8]) -> Result<Vec<Uri>, String> {
    let (_, certificate) = x509_parser::parse_x509_certificate(certificate)
        .map_err(|_error| "an x5c that is no certificate")?;
    let mut places = Vec::new();
    for extension in certificate.extensions() {
        let ParsedExtension::CRLDistributionPoints(points) = extension.parsed_extension() else {
            continue;
        };
        let names = points.iter().filter_map(|point| {
            let Some(DistributionPointName::FullName(names)) = &point.distribution_point else {
                return None;
            };
            // All names of one place lead to the same list.
            names.iter().find_map(|name| match name {
                GeneralName::URI(url) => absolute(url),
                _ => None,
            })
        });
        places.extend(names);
    }
    places.truncate(PLACES_MAX);
    Ok(places)
}

/// Checks that an authority issued the certificate, its dates, and that `lists` say it is not revoked.
fn verify(
    certificate: &[u8],
    authorities: &[CertificateDer<'_>],
    lists: &[&CertRevocationList<'_>],
    now_ms: u64,
) -> Result<(), String> {
    let told = |error: webpki::Error| format!("the certificate is not accepted: {error}");
    let anchors = authorities.iter().map(webpki::anchor_from_trusted_cert);
    let anchors: Vec<_> = anchors.collect::<Result<_, _>>().map_err(told)?;
    let certificate = CertificateDer::from(certificate);
    let signer = EndEntityCert::try_from(&certificate).map_err(told)?;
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
        .map_err(told)
}

/// Signers of messages have certificates for all kinds of uses.
struct AnyUsage;

impl ExtendedKeyUsageValidator for AnyUsage {
    fn validate(&self, _usages: KeyPurposeIdIter<'_, '_>) -> Result<(), webpki::Error> {
        Ok(())
    }
}
