//! Selects the server certificate by SNI.

use std::{cmp::Reverse, collections::HashMap, sync::Arc};

use rustls::{
    pki_types::UnixTime,
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use x509_parser::extensions::GeneralName;

use super::{
    client_verifier::parse,
    managed::{ManagedCertificates, Rank},
};

/// Prefers a certificate with the exact name, then a wildcard certificate, then the default one. For each name, a certificate
/// of the control plane precedes those of files while it is valid, unless it is a fallback.
#[derive(Debug)]
pub struct CertificateResolver {
    default: Option<Arc<CertifiedKey>>,
    managed: Arc<ManagedCertificates>,
    /// By DNS name in lower case, `*.` included; the one that expires last comes first.
    by_name: HashMap<String, Vec<Arc<CertifiedKey>>>,
}

impl CertificateResolver {
    /// Indexes certificates by their subject alternative names.
    #[must_use]
    pub fn new(
        default: Option<CertifiedKey>,
        others: Vec<CertifiedKey>,
        managed: Arc<ManagedCertificates>,
    ) -> Self {
        let default = default.map(Arc::new);
        let all = others.into_iter().map(Arc::new).chain(default.clone());
        let mut named: Vec<_> = all
            .filter_map(|key| Some((expiry_and_names(&key)?, key)))
            .collect();
        named.sort_by_key(|((expiry, _), _)| Reverse(*expiry));
        let mut by_name: HashMap<_, Vec<_>> = HashMap::new();
        for ((_, names), key) in named {
            for name in names {
                by_name.entry(name).or_default().push(Arc::clone(&key));
            }
        }
        Self {
            default,
            managed,
            by_name,
        }
    }

    fn find(&self, hello: &ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let is_usable =
            |key: &CertifiedKey| key.key.choose_scheme(hello.signature_schemes()).is_some();
        let now_ms = self
            .managed
            .is_in_use()
            .then(|| UnixTime::now().as_secs() * 1000);
        let managed = |name: &str, rank| self.managed.find(name, rank, now_ms?, is_usable);
        let current = |name: &str| {
            managed(name, Rank::Valid).or_else(|| {
                self.by_name
                    .get(name)?
                    .iter()
                    .find(|key| is_usable(key))
                    .cloned()
            })
        };
        let name = hello.server_name()?.trim_end_matches('.');
        let wildcard = || Some(format!("*.{}", name.split_once('.')?.1));
        let ranked = |rank| managed(name, rank).or_else(|| managed(&wildcard()?, rank));
        current(name)
            .or_else(|| current(&wildcard()?))
            .or_else(|| ranked(Rank::Fallback))
            // With an invalid certificate the client reports the true cause.
            .or_else(|| ranked(Rank::Invalid))
    }
}

impl ResolvesServerCert for CertificateResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.find(&hello).or_else(|| self.default.clone())
    }
}

fn expiry_and_names(key: &CertifiedKey) -> Option<(i64, Vec<String>)> {
    let certificate = parse(key.cert.first()?).ok()?;
    let names = &certificate
        .subject_alternative_name()
        .ok()??
        .value
        .general_names;
    let names = names.iter().filter_map(|name| match name {
        GeneralName::DNSName(name) => Some(name.to_ascii_lowercase()),
        _ => None,
    });
    Some((
        certificate.validity().not_after.timestamp(),
        names.collect(),
    ))
}
