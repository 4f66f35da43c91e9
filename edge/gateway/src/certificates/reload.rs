//! Loads the certificate files, and reloads them when they change.

use std::{sync::Arc, time::Duration};

use rustls::{
    RootCertStore,
    server::{WebPkiClientVerifier, danger::ClientCertVerifier},
};
use tidegate_edge_core::tls::{ListenerTls, TlsMaterial};
use tidegate_edge_transport::tls::{CertificateResolver, PinnedCertificates};

use super::{
    error::CertificateError,
    key_pair::{KeyPair, PemFile},
};
use crate::config::{ClientAuth, Tls};

/// How often the files are looked at; they are small.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The certificates of an edge, as its listeners use them.
#[derive(Debug)]
pub(crate) struct Certificates {
    files: Tls,
    content: Content,
    pub(crate) listeners: ListenerTls,
}

/// What the files hold. Compared as a whole: times of files say little where they are links or restored.
#[derive(PartialEq, Eq)]
struct Content {
    default: KeyPair,
    others: Vec<KeyPair>,
    client_authorities: Option<PemFile>,
}

impl std::fmt::Debug for Content {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Content").finish_non_exhaustive()
    }
}

impl Certificates {
    /// Reads the files of `tls`. The `pinned` certificates are trusted too.
    pub(crate) fn load(
        tls: &Tls,
        pinned: Arc<PinnedCertificates>,
    ) -> Result<Self, CertificateError> {
        let content = Content::read(tls)?;
        let material = content.compile(tls)?;
        Ok(Self {
            files: tls.clone(),
            content,
            listeners: ListenerTls::new(material, pinned),
        })
    }

    /// Shows new connections what the files hold from now on. What cannot be used changes nothing: a certificate may
    /// have been written and its key not yet.
    pub(crate) async fn follow(mut self) {
        let mut refused = None;
        let mut is_unreadable = false;
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            let files = self.files.clone();
            let reading = tokio::task::spawn_blocking(move || Content::read(&files));
            let Ok(read) = reading.await else {
                continue;
            };
            let was_unreadable = std::mem::replace(&mut is_unreadable, read.is_err());
            let content = match read {
                Ok(content) => content,
                Err(_) if was_unreadable => continue,
                Err(error) => {
                    tracing::warn!(%error, "certificates cannot be read, the old ones stay");
                    continue;
                }
            };
            if content == self.content || refused.as_ref() == Some(&content) {
                continue;
            }
            match content.compile(&self.files) {
                Ok(material) => {
                    self.listeners.replace(material);
                    self.content = content;
                    refused = None;
                    tracing::info!("certificates replaced");
                }
                Err(error) => {
                    tracing::warn!(%error, "new certificates cannot be used, the old ones stay");
                    refused = Some(content);
                }
            }
        }
    }
}

impl Content {
    fn read(tls: &Tls) -> Result<Self, CertificateError> {
        let others = tls.directory.as_deref().map(KeyPair::read_directory);
        let authorities = tls
            .client_auth
            .authorities()
            .map(|path| PemFile::read(path));
        Ok(Self {
            default: KeyPair::read(&tls.certificate, &tls.key)?,
            others: others.transpose()?.unwrap_or_default(),
            client_authorities: authorities.transpose()?,
        })
    }

    fn compile(&self, tls: &Tls) -> Result<TlsMaterial, CertificateError> {
        let others: Result<_, _> = self.others.iter().map(KeyPair::parse).collect();
        let resolver = Arc::new(CertificateResolver::new(self.default.parse()?, others?));
        Ok(TlsMaterial {
            resolver,
            authorities: self.authorities(&tls.client_auth)?,
            requests_client_certificate: tls.client_auth != ClientAuth::None,
        })
    }

    /// The verifier of certificates that the authorities of clients have issued, if there are any.
    fn authorities(
        &self,
        client_auth: &ClientAuth,
    ) -> Result<Option<Arc<dyn ClientCertVerifier>>, CertificateError> {
        let Some(authorities) = &self.client_authorities else {
            return Ok(None);
        };
        let mut roots = RootCertStore::empty();
        for certificate in authorities.certificates()? {
            roots.add(certificate)?;
        }
        let builder = WebPkiClientVerifier::builder(Arc::new(roots));
        let builder = match client_auth {
            ClientAuth::Required(_) => builder,
            ClientAuth::None | ClientAuth::Request(_) => builder.allow_unauthenticated(),
        };
        Ok(Some(builder.build()?))
    }
}
