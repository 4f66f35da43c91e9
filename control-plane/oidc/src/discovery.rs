//! The cache of the provider's discovery document and signing keys.

use std::{sync::Arc, time::Duration};

use openidconnect::{IssuerUrl, core::CoreProviderMetadata};
use tokio::{sync::Mutex, time::Instant};

use crate::{
    error::{OidcError, with_sources},
    http_client::HttpClient,
};

/// How long a key that the provider has withdrawn is still trusted.
const METADATA_TTL: Duration = Duration::from_secs(300);
/// A failure is cached too, so that callers cannot flood a provider that is in trouble.
const FAILURE_TTL: Duration = Duration::from_secs(2);

type Fetched = Result<Arc<CoreProviderMetadata>, OidcError>;

#[derive(Debug)]
struct Entry {
    result: Fetched,
    requested: Instant,
    expires: Instant,
}

#[derive(Debug)]
pub(crate) struct Discovery {
    issuer: IssuerUrl,
    http: HttpClient,
    /// Locked during a fetch, so that concurrent callers share it.
    entry: Arc<Mutex<Option<Entry>>>,
}

impl Discovery {
    pub(crate) fn new(issuer: IssuerUrl, http: HttpClient) -> Self {
        Self {
            issuer,
            http,
            entry: Arc::default(),
        }
    }

    /// Returns the cached metadata, and fetches it if it has expired.
    pub(crate) async fn metadata(&self) -> Fetched {
        self.cached_if(|entry| Instant::now() < entry.expires).await
    }

    /// Returns metadata that was requested after this call began.
    pub(crate) async fn refresh(&self) -> Fetched {
        let now = Instant::now();
        self.cached_if(|entry| entry.requested >= now).await
    }

    async fn cached_if(&self, is_fresh: impl FnOnce(&Entry) -> bool) -> Fetched {
        let mut entry = Arc::clone(&self.entry).lock_owned().await;
        if let Some(entry) = entry.as_ref().filter(|entry| is_fresh(entry)) {
            return entry.result.clone();
        }
        let (issuer, http) = (self.issuer.clone(), self.http.clone());
        // A task of its own fills the cache even if the caller disconnects.
        let task = tokio::spawn(async move {
            let requested = Instant::now();
            let result = fetch(issuer, &http).await;
            let ttl = result.as_ref().map_or(FAILURE_TTL, |_| METADATA_TTL);
            *entry = Some(Entry {
                result: result.clone(),
                requested,
                expires: Instant::now() + ttl,
            });
            result
        });
        task.await.map_err(|error| unavailable(&error))?
    }
}

async fn fetch(issuer: IssuerUrl, http: &HttpClient) -> Fetched {
    let metadata = CoreProviderMetadata::discover_async(issuer, http)
        .await
        .map_err(|error| unavailable(&error))?;
    // The client checks the endpoints that it calls, but a browser opens this one.
    http.check_endpoint(metadata.authorization_endpoint().url())
        .map_err(|error| unavailable(&error))?;
    Ok(Arc::new(metadata))
}

fn unavailable(error: &(dyn std::error::Error + 'static)) -> OidcError {
    OidcError::Unavailable(format!("discovery: {}", with_sources(error)))
}
