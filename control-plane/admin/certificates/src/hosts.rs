//! Relates the hosts of certificates to those of listeners.

use std::collections::BTreeSet;

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, paging};
use tidegate_model::{
    ListenerClaim,
    certificate::{CHALLENGE_PATH, covers},
    validate::without_port,
};
use tidegate_state::{Collection as _, DocumentRecord, EnvironmentId, StateReader, query};

use crate::{progress::digest, stored::CERTIFICATES};

/// Returns the secondary key for one host of a certificate. The hosts that a wildcard matches share a prefix.
pub(crate) fn host_key(host: &str, id: &Value) -> String {
    let (label, domain) = host.split_once('.').unwrap_or((host, ""));
    format!("{domain}/{label}/{}", digest(id))
}

/// Returns whether a listener names a host that a certificate for `name` serves.
pub(crate) fn is_named_by(claim: &ListenerClaim, name: &str) -> bool {
    claim
        .host
        .as_deref()
        .is_some_and(|host| covers(name, without_port(host)))
}

/// Returns the host of a listener without its port, unless clients can use any. Edges add a domain to Kafka's hosts.
pub(crate) fn host_of(claim: &ListenerClaim) -> Option<&str> {
    claim
        .host
        .as_deref()
        .filter(|_| !claim.has_brokers)
        .map(without_port)
}

/// Returns whether the path of a listener matches challenges `http-01`.
pub(crate) fn gets_challenges(claim: &ListenerClaim) -> bool {
    !claim.path.is_empty()
        && (CHALLENGE_PATH.starts_with(&claim.path) || claim.path.starts_with(CHALLENGE_PATH))
}

/// Returns the certificates that serve a server name which `host` matches.
pub(crate) fn overlapping(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    host: &str,
) -> Result<Vec<DocumentRecord>, AdminError> {
    let prefixes = match host.split_once('.').unwrap_or((host, "")) {
        ("*", domain) => vec![format!("{domain}/")],
        (label, domain) => vec![format!("{domain}/{label}/"), format!("{domain}/*/")],
    };
    let (mut ids, mut records) = (BTreeSet::new(), Vec::new());
    for prefix in prefixes {
        paging::for_each(
            |after| CERTIFICATES.keys_from(state, environment, &prefix, after, query::PAGE_MAX),
            |(_, id)| ids.extend([id]),
        )?;
    }
    for id in ids {
        records.extend(
            CERTIFICATES
                .get(state, environment, &id)?
                .map(|found| found.value),
        );
    }
    Ok(records)
}
