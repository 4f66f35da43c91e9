//! Trust store and client certificate for broker connections. The files are re-read with each
//! metadata refresh, so that renewal needs no deployment.

use std::{fs, io, sync::Arc};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rustls::ClientConfig;
use tidegate_edge_core::compile::ApiRejection;
use tidegate_edge_transport::upstream::{plain_client_config, tls_options};
use tidegate_model::{
    Secret,
    api::{KeyStore, SslOptions, StoreSource},
};

/// The certificates of one endpoint.
#[derive(Debug)]
pub(super) struct Certificates {
    ssl: SslOptions,
    /// Path of the endpoint in the definition.
    path: Box<str>,
    /// Last contents of the files, valid or not.
    content: Mutex<Secret<Vec<Vec<u8>>>>,
    client_config: ArcSwap<ClientConfig>,
}

impl Certificates {
    /// Loads the files that the endpoint at `path` references.
    pub(super) fn load(ssl: &SslOptions, path: &str) -> Result<Self, ApiRejection> {
        Ok(Self {
            content: Mutex::new(Secret::new(read(ssl).unwrap_or_default())),
            client_config: ArcSwap::new(compile(ssl, path)?),
            ssl: ssl.clone(),
            path: path.into(),
        })
    }

    /// Returns the TLS configuration for new connections.
    pub(super) fn client_config(&self) -> Arc<ClientConfig> {
        self.client_config.load_full()
    }

    /// Reloads the files. Unusable files are ignored: a certificate may have been written before
    /// its key.
    pub(super) fn refresh(&self) {
        let Ok(content) = read(&self.ssl).map(Secret::new) else {
            return;
        };
        if content == *self.content.lock() {
            return;
        }
        match compile(&self.ssl, &self.path) {
            Ok(config) => {
                self.client_config.store(config);
                tracing::info!("broker TLS certificates reloaded");
            }
            Err(ApiRejection { path, message }) => {
                tracing::warn!(%path, error = %message, "new broker TLS certificates are invalid");
            }
        }
        *self.content.lock() = content;
    }
}

fn compile(ssl: &SslOptions, path: &str) -> Result<Arc<ClientConfig>, ApiRejection> {
    let invalid = |path: &str, message: String| ApiRejection {
        path: path.to_owned(),
        message,
    };
    let options = tls_options(ssl, path);
    let options = options.map_err(|error| invalid(error.path(), error.to_string()))?;
    plain_client_config(&options)
        .map_err(|error| invalid(&format!("{path}.ssl"), error.to_string()))
}

/// Reads the contents of all referenced files.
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
