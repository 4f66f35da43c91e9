//! DNS discovery: records are queried again when their TTL expires.

use std::{
    net::{IpAddr, SocketAddr},
    time::{Duration, Instant},
};

use futures::future::LocalBoxFuture;
use hickory_resolver::{
    TokioResolver,
    config::{ConnectionConfig, NameServerConfig, ResolveHosts, ResolverConfig},
    lookup::Lookup,
    net::{DnsError, NetError, runtime::TokioRuntimeProvider},
    proto::{
        op::ResponseCode,
        rr::{RData, RecordType},
    },
};
use tidegate_model::api::DnsRecords;

use super::{
    INSTANCES_MAX, Instance,
    provider::{DiscoveryError, Provider},
};

/// Timeout of one query, including all attempts.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// Timeout of one attempt at one name server, before the next is tried.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);

/// Minimum interval between queries: a TTL of 0 must not flood a name server.
const TTL_MIN: Duration = Duration::from_secs(1);

/// Maximum interval between queries, so that an accidentally long TTL can be corrected within an
/// hour.
const TTL_MAX: Duration = Duration::from_secs(3600);

/// TTL of an empty result.
const NEGATIVE_TTL: Duration = Duration::from_secs(5);

/// Maximum SRV targets to resolve; the rest are omitted.
const NAMES_MAX: usize = 256;

/// Records of a name.
#[derive(Debug, Clone)]
pub(crate) struct DnsSource {
    /// Fully qualified, so that no search list is tried.
    pub(super) name: Box<str>,
    pub(super) records: DnsRecords,
    pub(super) port: Option<u16>,
    /// Name servers; empty uses the system's.
    pub(super) servers: Box<[SocketAddr]>,
}

/// Watches a name.
pub(super) struct Dns {
    source: DnsSource,
    resolver: Option<TokioResolver>,
    /// When the previous result expires.
    expires: Option<Instant>,
}

/// The records of one query, and their TTL.
#[derive(Debug, Default)]
struct RecordSet {
    records: Vec<RData>,
    ttl: Option<Duration>,
}

impl Dns {
    pub(super) fn new(source: DnsSource) -> Self {
        Self {
            source,
            resolver: None,
            expires: None,
        }
    }

    async fn refresh(&mut self) -> Result<Vec<Instance>, DiscoveryError> {
        if let Some(expires) = self.expires {
            tokio::time::sleep_until(expires.into()).await;
        }
        self.expires = None;
        let resolver = match self.resolver.take() {
            Some(resolver) => resolver,
            None => resolver(&self.source.servers)?,
        };
        let found = find(&resolver, &self.source).await;
        if found.is_ok() {
            self.resolver = Some(resolver);
        }
        // After a failure the system's resolver settings are read again: they change when a machine
        // changes networks.
        let (instances, ttl) = found?;
        self.expires = Some(Instant::now() + ttl.clamp(TTL_MIN, TTL_MAX));
        Ok(instances)
    }
}

impl Provider for Dns {
    fn next(&mut self) -> LocalBoxFuture<'_, Result<Vec<Instance>, DiscoveryError>> {
        Box::pin(self.refresh())
    }
}

fn resolver(servers: &[SocketAddr]) -> Result<TokioResolver, NetError> {
    let mut builder = if servers.is_empty() {
        TokioResolver::builder_tokio()?
    } else {
        let servers = servers.iter().map(|server| {
            let connections = [ConnectionConfig::udp(), ConnectionConfig::tcp()];
            let connections = connections.map(|mut connection| {
                connection.port = server.port();
                connection
            });
            NameServerConfig::new(server.ip(), true, connections.into())
        });
        let config = ResolverConfig::from_parts(None, Vec::new(), servers.collect());
        TokioResolver::builder_with_config(config, TokioRuntimeProvider::default())
    };
    let options = builder.options_mut();
    // Queries are made when the TTL expires; a second cache would only return the remainder of the
    // old result.
    options.cache_size = 0;
    options.timeout = ATTEMPT_TIMEOUT;
    options.use_hosts_file = ResolveHosts::Never;
    builder.build()
}

async fn find(
    resolver: &TokioResolver,
    source: &DnsSource,
) -> Result<(Vec<Instance>, Duration), DiscoveryError> {
    if source.records == DnsRecords::Srv {
        return find_services(resolver, &source.name).await;
    }
    let record_set = addresses(resolver, &source.name, source.records).await?;
    let port = source.port.unwrap_or_default();
    let name = source.name.trim_end_matches('.');
    let found = record_set.records.iter().filter_map(|record| {
        let address = address(record)?;
        Some(Instance {
            name: Some(name.into()),
            ..Instance::new(&format!("{address}-{port}"), &address.to_string(), port)
        })
    });
    Ok((found.collect(), record_set.ttl.unwrap_or(NEGATIVE_TTL)))
}

async fn addresses(
    resolver: &TokioResolver,
    name: &str,
    records: DnsRecords,
) -> Result<RecordSet, DiscoveryError> {
    let kinds: &[RecordType] = match records {
        DnsRecords::A => &[RecordType::A],
        DnsRecords::Aaaa => &[RecordType::AAAA],
        DnsRecords::Addresses | DnsRecords::Srv => &[RecordType::A, RecordType::AAAA],
    };
    let mut all = RecordSet::default();
    for kind in kinds {
        let RecordSet { records, ttl } = query(resolver, name, *kind).await?;
        all.records.extend(records);
        all.ttl = match (all.ttl, ttl) {
            (Some(one), Some(other)) => Some(one.min(other)),
            (one, other) => one.or(other),
        };
    }
    Ok(all)
}

/// SRV records and the addresses of the names in them. The lowest priority is the primary one.
async fn find_services(
    resolver: &TokioResolver,
    name: &str,
) -> Result<(Vec<Instance>, Duration), DiscoveryError> {
    let record_set = query(resolver, name, RecordType::SRV).await?;
    let mut ttl = record_set.ttl.unwrap_or(NEGATIVE_TTL);
    let services: Vec<_> = record_set
        .records
        .iter()
        .filter_map(|record| match record {
            // A target of "." means that the service is not available (RFC 2782).
            RData::SRV(service) if !service.target.is_root() => Some(service),
            _ => None,
        })
        .take(NAMES_MAX)
        .collect();
    let lowest = services.iter().map(|service| service.priority).min();
    let mut found = Vec::new();
    for service in services {
        let target = service.target.to_ascii();
        let addresses = addresses(resolver, &target, DnsRecords::Addresses).await?;
        ttl = ttl.min(addresses.ttl.unwrap_or(NEGATIVE_TTL));
        let (name, port) = (target.trim_end_matches('.'), service.port);
        for address in addresses.records.iter().filter_map(address) {
            let id = format!("{name}-{port}-{address}");
            found.push(Instance {
                name: Some(name.into()),
                weight: service.weight.into(),
                priority: service.priority - lowest.unwrap_or_default(),
                ..Instance::new(&id, &address.to_string(), port)
            });
        }
        if found.len() > INSTANCES_MAX {
            break;
        }
    }
    Ok((found, ttl))
}

fn address(record: &RData) -> Option<IpAddr> {
    match record {
        RData::A(address) => Some(IpAddr::V4(address.0)),
        RData::AAAA(address) => Some(IpAddr::V6(address.0)),
        _ => None,
    }
}

/// Runs one query. NXDOMAIN and NODATA are empty results, not errors.
async fn query(
    resolver: &TokioResolver,
    name: &str,
    kind: RecordType,
) -> Result<RecordSet, DiscoveryError> {
    let pending = tokio::time::timeout(QUERY_TIMEOUT, resolver.lookup(name, kind));
    let lookup = match pending.await {
        Err(_elapsed) => return Err(DiscoveryError::Timeout),
        Ok(Ok(lookup)) => lookup,
        Ok(Err(error)) if is_empty_result(&error) => return Ok(RecordSet::default()),
        Ok(Err(error)) => return Err(error.into()),
    };
    Ok(RecordSet {
        ttl: Some(remaining_ttl(&lookup)),
        records: lookup
            .answers()
            .iter()
            .map(|record| record.data.clone())
            .collect(),
    })
}

fn is_empty_result(error: &NetError) -> bool {
    let NetError::Dns(DnsError::NoRecordsFound(nothing)) = error else {
        return false;
    };
    matches!(
        nothing.response_code,
        ResponseCode::NXDomain | ResponseCode::NoError
    )
}

fn remaining_ttl(lookup: &Lookup) -> Duration {
    lookup
        .valid_until()
        .saturating_duration_since(Instant::now())
}
