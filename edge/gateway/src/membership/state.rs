//! The stored membership of this edge: its key, certificate and trust anchors.

use std::sync::OnceLock;

use bytes::Bytes;
use rcgen::KeyPair;
use tidegate_identity::JoinBundle;
use tidegate_model::Secret;
use tidegate_view::RootPin;
use tonic::transport::{Certificate, ClientTlsConfig, Identity};

use super::{
    credentials::{Credentials, Shown},
    store::{self, Kept, StoreError},
};

/// A member, or one to be.
pub(crate) struct Membership {
    pub(super) store: store::Store,
    pub(super) kept: Kept,
    pub(super) key: KeyPair,
    /// A token that was not needed yet.
    pub(super) token: Option<String>,
    /// What came with the last certificate, until somebody keeps it.
    pub(super) secrets: Option<Secrets>,
}

/// Secrets of the environment, which no view holds. An edge that follows through a relay has them from here.
pub(crate) struct Secrets {
    /// Key of API-key hashes.
    pub(crate) pepper: Bytes,
    /// Key of encrypted properties.
    pub(crate) property_key: Bytes,
}

impl std::fmt::Debug for Membership {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Membership")
            .field("kept", &self.kept)
            .finish_non_exhaustive()
    }
}

impl Membership {
    /// Finds what this edge keeps in `directory`, or begins with a join bundle.
    ///
    /// # Errors
    /// Fails if there is neither, or if the edge has joined under another name than `name`, or for another environment.
    pub(crate) fn open(
        directory: &std::path::Path,
        bundle: Option<JoinBundle>,
        name: &str,
    ) -> Result<Self, StoreError> {
        let store = store::Store::new(directory);
        let kept = match (store.read()?, &bundle) {
            (Some(mut kept), bundle) if kept.has_joined() => {
                kept.check(name, bundle.as_ref())?;
                // The control plane may have moved since this edge has joined.
                kept.learn(bundle.iter().flat_map(|bundle| &bundle.control));
                kept
            }
            (_, Some(bundle)) => Kept::of(bundle, name)?,
            (Some(kept), None) => kept,
            (None, None) => return Err(StoreError::NoBundle),
        };
        let key = store.key()?;
        Ok(Self {
            store,
            kept,
            key,
            token: bundle.map(|bundle| bundle.token),
            secrets: None,
        })
    }

    /// Pin of the roots that vouch for views.
    pub(crate) fn pin(&self) -> RootPin {
        self.kept.trust
    }

    /// Environment this edge serves.
    pub(crate) fn environment(&self) -> &str {
        &self.kept.environment
    }

    /// Region its token granted; empty if it may choose.
    pub(crate) fn region(&self) -> &str {
        &self.kept.region
    }

    /// Control-plane nodes.
    pub(crate) fn control(&self) -> Vec<String> {
        self.kept.nodes()
    }

    /// Uses other addresses than those of the bundle.
    pub(crate) fn set_control(&mut self, urls: Vec<String>) {
        self.kept.control = urls;
    }

    /// The certificate with its key; `None` before there is one.
    pub(super) fn credentials(&self) -> Option<Credentials> {
        let certificate = self.kept.certificate()?;
        let key = self.key.serialize_pem();
        let identity = Identity::from_pem(&self.kept.chain, &key);
        Some(Credentials {
            tls: self.trusting().identity(identity),
            not_after: certificate.not_after,
            tags: certificate.tags,
            server: OnceLock::new(),
            shown: Shown {
                chain: self.kept.chain.clone(),
                key: Secret::new(key),
                authorities: self.kept.authorities.clone(),
            },
        })
    }

    /// The authorities of the cluster, without showing anything.
    pub(super) fn trusting(&self) -> ClientTlsConfig {
        ClientTlsConfig::new()
            .ca_certificate(Certificate::from_pem(&self.kept.authorities))
            .domain_name(tidegate_identity::NODE_HOST)
    }
}
