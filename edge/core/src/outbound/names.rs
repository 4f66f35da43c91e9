//! DNS lookups for policies.

use std::{net::IpAddr, rc::Rc, sync::Arc, time::Duration};

use tidegate_edge_transport::upstream::Resolver;
use tidegate_policy::{BoxFuture, CallError, NameResolver, budget::ApiShares};

/// Timeout of one lookup: the system's resolver would try for half a minute.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// Resolves names with the same resolver as endpoint connections.
#[derive(Debug)]
pub(super) struct SharedResolver {
    pub(super) resolver: Rc<Resolver>,
    pub(super) api: Arc<str>,
}

impl NameResolver for SharedResolver {
    fn for_api(&self, shares: &ApiShares) -> Option<Rc<dyn NameResolver>> {
        Some(Rc::new(Self {
            resolver: Rc::clone(&self.resolver),
            api: Arc::clone(shares.api()),
        }))
    }

    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, Result<Vec<IpAddr>, CallError>> {
        Box::pin(async move {
            let lookup =
                tokio::time::timeout(LOOKUP_TIMEOUT, self.resolver.addresses(&self.api, host, 0));
            match lookup.await {
                Err(_elapsed) => Err(CallError::Timeout),
                Ok(Err(_unknown)) => Err(CallError::UnknownHost(host.to_owned())),
                Ok(Ok(found)) => Ok(found.into_iter().map(|address| address.ip()).collect()),
            }
        })
    }
}
