//! Resolves references, and checks their kinds and grants.

use tidegate_model::gateway::TlsCertificate;

use super::{
    cause::{Cause, Reason},
    settings::Settings,
};
use crate::objects::{Cluster, Key, ObjectKind, reference::Reference};

/// Returns the key of a permitted target. An error does not reveal whether the target exists.
pub(super) fn target(
    cluster: &Cluster,
    from: &Key,
    reference: &Reference,
    kind: ObjectKind,
    wrong_kind: Reason,
) -> Result<Key, Cause> {
    let Some(key) = reference.key(kind, from) else {
        let (name, kind) = (&reference.name, kind.kind());
        return Err(wrong_kind.because(format!("{name} must be a {kind} of the core group")));
    };
    if !cluster.permits(from, &key) {
        let mut message = format!("no ReferenceGrant permits {from} to use {key}");
        if cluster.has_unreadable_grant(&key.namespace) {
            message.push_str("; one in that namespace cannot be read");
        }
        return Err(Reason::RefNotPermitted.because(message));
    }
    Ok(key)
}

/// Returns the key pair of a Secret. Every error but a missing grant has the reason `invalid`.
pub(super) fn certificate(
    cluster: &Cluster,
    settings: &Settings,
    from: &Key,
    reference: &Reference,
    invalid: Reason,
) -> Result<TlsCertificate, Cause> {
    let key = target(cluster, from, reference, ObjectKind::Secret, invalid)?;
    let message = match cluster.secrets.get(&key).map(Box::as_ref) {
        Some(Ok(certificate)) => return Ok(certificate.clone()),
        Some(Err(expected)) => format!("{key} must contain {expected}"),
        None if !settings.reads_secrets_in(&key.namespace) => {
            format!("{key} is outside gatewayApi.secretNamespaces")
        }
        None => {
            format!("{key} does not exist, cannot be read, or its type is not kubernetes.io/tls")
        }
    };
    Err(invalid.because(message))
}

/// The result of a list of `caCertificateRefs`.
pub(super) struct CaBundle {
    /// The certificates of the valid references; an error if there are none.
    pub pem: Result<String, Cause>,
    /// The first invalid reference.
    pub unresolved: Option<Cause>,
}

pub(super) fn ca_bundle(
    cluster: &Cluster,
    from: &Key,
    references: &[Reference],
    wrong_kind: Reason,
) -> CaBundle {
    let (mut pem, mut unresolved) = (String::new(), None);
    for reference in references {
        let key = target(cluster, from, reference, ObjectKind::ConfigMap, wrong_kind);
        let found = key.and_then(|key| {
            cluster.ca_bundles.get(&key).ok_or_else(|| {
                let message = format!("{key} does not exist, or has no valid PEM in ca.crt");
                Reason::InvalidCACertificateRef.because(message)
            })
        });
        match found {
            Ok(certificates) => pem.push_str(certificates),
            Err(cause) => unresolved = unresolved.or(Some(cause)),
        }
    }
    let pem = if pem.is_empty() {
        Err(Reason::NoValidCACertificate.because("no entry of caCertificateRefs is valid"))
    } else {
        Ok(pem)
    };
    CaBundle { pem, unresolved }
}
