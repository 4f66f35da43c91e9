//! The upstream side: keeps connections to backends and exchanges requests for responses over them.
//!
//! Nothing here chooses an endpoint: the target is given.

mod address_rule;
mod client;
mod connect;
mod error;
mod http1;
mod http2;
mod limit;
mod metrics;
mod pool;
mod proxy;
mod renewal;
mod reply;
mod resolve;
mod stores;
mod target;
mod tls;
mod uri;
#[cfg(test)]
mod uri_tests;

pub(crate) use self::http2::Stream;
pub use self::{
    address_rule::AddressRule,
    client::UpstreamPools,
    error::{TimeoutPhase, UpstreamError},
    http1::UpstreamBody,
    metrics::PoolMetrics,
    proxy::{ProxyError, ProxyOptions, ProxyProtocol, ProxyUser, tunnel},
    renewal::{ClientTls, StoreFiles},
    reply::{UpgradedIo, UpstreamReply},
    resolve::Resolver,
    stores::{TlsStoreError, tls_options},
    target::{Http2Options, TargetError, TargetOptions, UpstreamTarget, UpstreamVersion, retarget},
    tls::{ClientIdentity, TlsError, TlsOptions, Verification, plain_client_config},
    uri::{TargetPath, upstream_target, upstream_uri},
};
