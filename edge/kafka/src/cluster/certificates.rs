//! The certificates that the edge trusts and shows towards brokers. Their files are looked at again together with the cluster, so that
//! renewed ones need no deployment.

use std::{fs, io, sync::Arc};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rustls::ClientConfig;
use tidegate_edge_core::compile::RefusedApi;
use tidegate_edge_transport::upstream::{plain_client_config, tls_options};
use tidegate_model::{
    Secret,
    api::{KeyStore, SslOptions, StoreSource},
};

/// The certificates of one endpoint.
#[derive(Debug)]
pub(super) struct Certificates {
    ssl: SslOptions,
    /// Where the definition says so.
    path: Box<str>,
    /// What the files held last, be it of use or not.
    content: Mutex<Secret<Vec<Vec<u8>>>>,
    shown: ArcSwap<ClientConfig>,
}

impl Certificates {
    /// Reads what the endpoint at `path` names.
    pub(super) fn load(ssl: &SslOptions, path: &str) -> Result<Self, RefusedApi> {
        Ok(Self {
            content: Mutex::new(Secret::new(read(ssl).unwrap_or_default())),
            shown: ArcSwap::new(compile(ssl, path)?),
            ssl: ssl.clone(),
            path: path.into(),
        })
    }

    /// What new connections use.
    pub(super) fn shown(&self) -> Arc<ClientConfig> {
        self.shown.load_full()
    }

    /// Reads the files again. What cannot be used changes nothing: a certificate may have been written and its key not yet.
    pub(super) fn refresh(&self) {
        let Ok(content) = read(&self.ssl).map(Secret::new) else {
            return;
        };
        if content == *self.content.lock() {
            return;
        }
        match compile(&self.ssl, &self.path) {
            Ok(config) => {
                self.shown.store(config);
                tracing::info!("certificates towards a cluster replaced");
            }
            Err(RefusedApi { path, message }) => {
                tracing::warn!(%path, error = %message, "new certificates towards a cluster cannot be used");
            }
        }
        *self.content.lock() = content;
    }
}

fn compile(ssl: &SslOptions, path: &str) -> Result<Arc<ClientConfig>, RefusedApi> {
    let refused = |path: &str, message: String| RefusedApi {
        path: path.to_owned(),
        message,
    };
    let options = tls_options(ssl, path);
    let options = options.map_err(|error| refused(error.path(), error.to_string()))?;
    plain_client_config(&options)
        .map_err(|error| refused(&format!("{path}.ssl"), error.to_string()))
}

/// What the files hold that are named.
fn read(ssl: &SslOptions) -> io::Result<Vec<Vec<u8>>> {
    let trusted = ssl.trust_store.iter().map(|store| &store.source);
    let own = match &ssl.key_store {
        Some(KeyStore::Pem { certificate, key }) => vec![certificate, key],
        Some(KeyStore::Archive { source, .. }) => vec![source],
        None => Vec::new(),
    };
    let files = trusted.chain(own).filter_map(|source| match source {
        StoreSource::Path(file) => Some(file),
        StoreSource::Content(_) => None,
    });
    files.map(fs::read).collect()
}
