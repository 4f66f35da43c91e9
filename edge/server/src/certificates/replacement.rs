//! Decides what the listeners get when a certificate of the view changes. A chain that works outlasts one that does not.

use std::{ops::Range, sync::Arc};

use rustls::sign::CertifiedKey;
use rustls_pki_types::CertificateDer;
use tidegate_certificate::{CLOCK_SKEW_MS, Chain, ChainProblem, KeyPair};
use tidegate_edge_transport::tls::{HostEntries, HostEntry};
use tidegate_model::certificate::{CertificateObject, Material};

use super::object::{LoadError, Loaded};
use crate::certificate_expiry::Expiry;

/// Returns what replaces `previous`, and the error to report. `known` is the last chain that worked, if it is recorded.
pub(super) fn replace(
    object: &CertificateObject,
    previous: Loaded,
    known: &[CertificateDer<'static>],
    new: Result<(KeyPair, Option<Expiry>), LoadError>,
    now_ms: u64,
) -> (Loaded, Option<LoadError>) {
    let mut kept = still_claimed(object, &previous.entries);
    let (expiry, error) = match new {
        Err(error) => (previous.expiry, Some(error)),
        Ok((pair, expiry)) => {
            let chain = &pair.certified.cert;
            kept.retain(|(_, key, valid_ms)| valid_ms.contains(&now_ms) && key.cert != *chain);
            let replaced = kept.first().map_or(known, |(_, key, _)| &key.cert);
            let (mut valid_ms, problem) = check(object, chain, replaced, now_ms);
            // The shorter chain may work, so it takes over when the kept one ends.
            if let (Some(ChainProblem::MissingUpperIssuer), Some((_, _, kept_ms))) =
                (problem, kept.first())
            {
                valid_ms.start = kept_ms.end.saturating_sub(CLOCK_SKEW_MS);
            }
            if problem.is_none() {
                kept.clear();
            }
            let (expiry, cause) = if kept.is_empty() {
                // The control plane reports the chains that it can read.
                (
                    expiry,
                    problem
                        .filter(|_| is_secret(object))
                        .map(|problem| problem.to_string()),
                )
            } else {
                (
                    previous.expiry,
                    problem
                        .map(|problem| format!("{problem}; the previous certificate stays in use")),
                )
            };
            // While a certificate for further hosts is ordered, the previous one serves those that it can.
            let hosts: Vec<_> = object
                .all_hosts()
                .filter(|host| pair.covers(host))
                .collect();
            let key = Arc::new(pair.certified);
            kept.extend(
                hosts
                    .into_iter()
                    .map(|host| (host, Arc::clone(&key), valid_ms.clone())),
            );
            (
                expiry,
                cause.map(|cause| LoadError::invalid("certificate", &cause)),
            )
        }
    };
    let mut entries = challenge_apis(object);
    entries.extend(kept.into_iter().map(|(host, key, valid_ms)| {
        let is_fallback = object.fallback_hosts.contains(host);
        (
            host.clone(),
            Arc::new(HostEntry::Certificate {
                key,
                valid_ms,
                is_fallback,
            }),
        )
    }));
    (Loaded { entries, expiry }, error)
}

/// Returns the certificates of the hosts that the object still has. Another team may by now have the others.
fn still_claimed<'e>(
    object: &CertificateObject,
    entries: &'e [(String, Arc<HostEntry>)],
) -> Vec<(&'e String, Arc<CertifiedKey>, Range<u64>)> {
    entries
        .iter()
        .filter_map(|(host, entry)| match &**entry {
            HostEntry::Certificate { key, valid_ms, .. }
                if object.all_hosts().any(|own| own == host) =>
            {
                Some((host, Arc::clone(key), valid_ms.clone()))
            }
            _ => None,
        })
        .collect()
}

/// Returns when clients accept a chain, and why they do not now.
fn check(
    object: &CertificateObject,
    new: &[CertificateDer<'_>],
    replaced: &[CertificateDer<'_>],
    now_ms: u64,
) -> (Range<u64>, Option<ChainProblem>) {
    let Some(chain) = Chain::parse(new) else {
        return (Range::default(), None);
    };
    let replaced = Chain::parse(replaced);
    let (validity, problem) = (chain.validity(), chain.problem(replaced.as_ref(), now_ms));
    // A stored chain has passed that check at its upload, or its authority has shortened it.
    let fatal = problem.filter(|problem| {
        problem.is_fatal() && (is_secret(object) || *problem != ChainProblem::MissingUpperIssuer)
    });
    if let Some(problem) = problem.filter(|_| fatal.is_none() && is_secret(object)) {
        tracing::warn!(certificate = object.name, %problem, "clients may reject a certificate");
    }
    match fatal {
        None | Some(ChainProblem::NotYetValid | ChainProblem::MissingUpperIssuer) => (
            validity.starts_ms.saturating_sub(CLOCK_SKEW_MS)..validity.expires_ms,
            fatal,
        ),
        Some(_) => (Range::default(), fatal),
    }
}

/// These exist even if the secret does not, because the first challenge precedes it.
fn challenge_apis(object: &CertificateObject) -> HostEntries {
    // A stored object can lack its own API in the list.
    let own = object.api.iter().filter(|_| is_secret(object));
    let ids: Vec<_> = own
        .chain(&object.challenge_apis)
        .map(ToString::to_string)
        .collect();
    if ids.is_empty() {
        return Vec::new();
    }
    let entry = Arc::new(HostEntry::ChallengeApis(ids));
    object
        .all_hosts()
        .map(|host| (host.clone(), Arc::clone(&entry)))
        .collect()
}

pub(super) fn is_secret(object: &CertificateObject) -> bool {
    matches!(object.material, Material::Secret { .. })
}
