//! Selects the server certificate by SNI.

use std::{cmp::Reverse, collections::HashMap, sync::Arc};

use rustls::{
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use x509_parser::extensions::GeneralName;

use super::client_verifier::parse;

/// Prefers a certificate with the exact name, then a wildcard certificate, then the default one.
#[derive(Debug)]
pub struct CertificateResolver {
    default: Arc<CertifiedKey>,
    /// By DNS name in lower case, `*.` included; the one that expires last comes first.
    by_name: HashMap<String, Vec<Arc<CertifiedKey>>>,
}

impl CertificateResolver {
    /// Indexes certificates by their subject alternative names.
    #[must_use]
    pub fn new(default: CertifiedKey, others: Vec<CertifiedKey>) -> Self {
        let default = Arc::new(default);
        let all = others
            .into_iter()
            .map(Arc::new)
            .chain([Arc::clone(&default)]);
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
        Self { default, by_name }
    }

    fn find(&self, hello: &ClientHello<'_>) -> Option<&Arc<CertifiedKey>> {
        let usable = |name: &str| {
            let mut keys = self.by_name.get(name)?.iter();
            keys.find(|key| key.key.choose_scheme(hello.signature_schemes()).is_some())
        };
        let name = hello.server_name()?.trim_end_matches('.');
        usable(name).or_else(|| usable(&format!("*.{}", name.split_once('.')?.1)))
    }
}

impl ResolvesServerCert for CertificateResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(Arc::clone(self.find(&hello).unwrap_or(&self.default)))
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
