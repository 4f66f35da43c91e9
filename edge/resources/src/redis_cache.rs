//! `cache-redis`: values in Redis, shared by all edges.
//!
//! One multiplexed connection carries the commands of all workers, and another those of their slow
//! lanes. Each is opened lazily and reopened after a failure; concurrent callers wait for the same
//! attempt. While Redis is down, one command at a time retries after a backoff and all others fail
//! immediately: a cache must never cost more than it saves.

use std::fmt;
use std::future::Future;
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::Mutex as ShortMutex;
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Client, IntoConnectionInfo as _, RedisError};
use tidegate_net::AddressRule;
use tidegate_policies::resources::{RedisCacheConfig, RedisSentinel};
use tidegate_policy::{
    BoxFuture, Cache, ConfigError, Outage, ResourceError, Services,
    budget::{ApiShares, Permit, Resource},
};
use tokio::sync::Mutex;

use crate::redis_addresses::AllowedAddresses;
use crate::redis_servers::{SentinelSettings, Servers, address};

const DEFAULT_HOST: &str = "localhost";
const DEFAULT_PORT: u16 = 6379;
const DEFAULT_TIMEOUT_MS: u64 = 2000;

/// Longest timeout that can be configured.
const TIMEOUT_MS_MAX: u64 = 60_000;

/// Backoff after a failed connection attempt.
const RECONNECT_BACKOFF: Duration = Duration::from_secs(1);

/// A connection, if there is one.
type Connection = Mutex<Option<(MultiplexedConnection, Permit)>>;

/// One cache.
pub(crate) struct RedisCache {
    servers: Mutex<Servers>,
    /// Hosts and ports of the sentinels, if there are any.
    sentinels: Vec<(String, u16)>,
    worker_connection: Connection,
    /// A separate connection, because the thread that opens one also drives it, and slow lanes
    /// compute for long.
    lane_connection: Connection,
    /// When the last attempt to connect failed, if it did.
    failed_at: ShortMutex<Option<Instant>>,
    /// Present from a failed command until a successful one.
    outage: ShortMutex<Option<Outage>>,
    name: String,
    timeout: Duration,
    ttl: Option<Duration>,
    /// Prefix of every key: caches of other APIs may share the same Redis.
    prefix: String,
}

impl RedisCache {
    pub(crate) fn new(
        api: &str,
        name: &str,
        config: &RedisCacheConfig,
    ) -> Result<Self, ConfigError> {
        let timeout = config.timeout.unwrap_or(DEFAULT_TIMEOUT_MS);
        let ttl = config.time_to_live_seconds.filter(|seconds| *seconds > 0);
        let servers = match config.enabled_sentinel() {
            Some(sentinel) => sentinel_servers(&sentinel, config),
            None => standalone_client(config).map(Servers::Standalone),
        };
        let servers = servers.map_err(|error| {
            // The library's message may quote the configuration, including a password.
            let kind = format!("{:?}", error.kind());
            ConfigError::new("", kind, "the address of a Redis server")
        })?;
        Ok(Self {
            servers: Mutex::new(servers),
            sentinels: config
                .enabled_sentinel()
                .map(|sentinel| nodes(&sentinel))
                .unwrap_or_default(),
            worker_connection: Mutex::new(None),
            lane_connection: Mutex::new(None),
            failed_at: ShortMutex::new(None),
            outage: ShortMutex::new(None),
            name: name.to_owned(),
            timeout: Duration::from_millis(timeout.clamp(1, TIMEOUT_MS_MAX)),
            ttl: ttl.map(Duration::from_secs),
            prefix: format!("tidegate:{api}:{name}:"),
        })
    }

    async fn connect(
        &self,
        slot: &Connection,
        shares: &ApiShares,
    ) -> Result<MultiplexedConnection, ResourceError> {
        let unreachable_error = || ResourceError::Unavailable("cannot reach Redis".to_owned());
        let since_failure = || self.failed_at.lock().map(|at| at.elapsed());
        let mut current = match since_failure() {
            None => self.with_timeout(async { Ok(slot.lock().await) }).await?,
            Some(passed) if passed < RECONNECT_BACKOFF => return Err(unreachable_error()),
            Some(_) => slot.try_lock().map_err(|_busy| unreachable_error())?,
        };
        if let Some((connection, _)) = &*current {
            return Ok(connection.clone());
        }
        // The previous lock holder may just have failed.
        if since_failure().is_some_and(|passed| passed < RECONNECT_BACKOFF) {
            return Err(unreachable_error());
        }
        let connected = self.with_timeout(self.open()).await;
        *self.failed_at.lock() = connected.is_err().then(Instant::now);
        *current = connected.as_ref().ok().map(|connection| {
            // Never rejected: a cache has two at most, and saves calls to endpoints.
            (
                connection.clone(),
                shares.charge(Resource::UpstreamConnections, 1),
            )
        });
        connected
    }

    async fn open(&self) -> Result<MultiplexedConnection, RedisError> {
        let addresses = AllowedAddresses(AddressRule::for_endpoints());
        addresses.check_sentinels(&self.sentinels).await?;
        let config = AsyncConnectionConfig::new()
            .set_dns_resolver(addresses)
            .set_connection_timeout(Some(self.timeout))
            .set_response_timeout(Some(self.timeout));
        self.servers.lock().await.connect(&config).await
    }

    async fn with_timeout<T>(
        &self,
        operation: impl Future<Output = Result<T, RedisError>>,
    ) -> Result<T, ResourceError> {
        match tokio::time::timeout(self.timeout, operation).await {
            Ok(Ok(response)) => Ok(response),
            // The library's message may quote a key or a password.
            Ok(Err(error)) => Err(ResourceError::Unavailable(match error.code() {
                Some(code) => code.to_owned(),
                None => format!("{:?}", error.kind()),
            })),
            Err(_elapsed) => Err(ResourceError::Unavailable("Redis timed out".to_owned())),
        }
    }

    /// Runs a command, and keeps the API's health in step with its result.
    async fn run<T: redis::FromRedisValue>(
        &self,
        command: &redis::Cmd,
        services: &Services,
    ) -> Result<T, ResourceError> {
        let response = self.send(command, services).await;
        let mut outage = self.outage.lock();
        match &response {
            Ok(_) => *outage = None,
            // Later errors may only say that the backoff is not over.
            Err(error) if outage.is_none() => {
                let message = format!("the cache {} fails: {error}", self.name);
                *outage = Some(services.report_outage(message));
            }
            Err(_) => {}
        }
        response
    }

    async fn send<T: redis::FromRedisValue>(
        &self,
        command: &redis::Cmd,
        services: &Services,
    ) -> Result<T, ResourceError> {
        // A lane has no lane of its own.
        let slot = match services.slow_lane {
            Some(_) => &self.worker_connection,
            None => &self.lane_connection,
        };
        let mut connection = self.connect(slot, &services.shares).await?;
        let response = self
            .with_timeout(command.query_async(&mut connection))
            .await;
        if response.is_err() {
            // Drop the connection after any error; the next command reconnects.
            *slot.lock().await = None;
        }
        response
    }

    fn key(&self, key: &str) -> String {
        format!("{}{key}", self.prefix)
    }
}

impl fmt::Debug for RedisCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RedisCache")
            .field("prefix", &self.prefix)
            .finish_non_exhaustive()
    }
}

fn standalone_client(config: &RedisCacheConfig) -> Result<Client, RedisError> {
    let server = config.standalone.clone().unwrap_or_default();
    let host = server.host.unwrap_or_else(|| DEFAULT_HOST.to_owned());
    let port = server.port.unwrap_or(DEFAULT_PORT);
    let address = address(host, port, is_encrypted(config));
    let info = address.into_connection_info()?;
    let settings = info.redis_settings().clone();
    let settings = match config.username.as_deref() {
        None | Some("") => settings,
        Some(user) => settings.set_username(user),
    };
    let settings = match config.password.expose().as_str() {
        "" => settings,
        password => settings.set_password(password),
    };
    Client::open(info.set_redis_settings(settings))
}

fn sentinel_servers(
    sentinel: &RedisSentinel,
    config: &RedisCacheConfig,
) -> Result<Servers, RedisError> {
    Servers::with_sentinels(&SentinelSettings {
        sentinels: nodes(sentinel),
        name: sentinel.master_id.as_deref().unwrap_or_default(),
        is_encrypted: is_encrypted(config),
        user: config.username.as_deref().unwrap_or_default(),
        password: config.password.expose(),
        sentinel_password: sentinel.password.expose(),
        database: 0,
    })
}

fn nodes(sentinel: &RedisSentinel) -> Vec<(String, u16)> {
    let nodes = sentinel.nodes.iter().flatten();
    nodes.map(|node| (node.host.clone(), node.port)).collect()
}

fn is_encrypted(config: &RedisCacheConfig) -> bool {
    config.use_ssl != Some(false)
}

impl Cache for RedisCache {
    fn get<'a>(
        &'a self,
        key: &'a str,
        services: &'a Services,
    ) -> BoxFuture<'a, Result<Option<Bytes>, ResourceError>> {
        Box::pin(async move {
            let mut command = redis::cmd("GET");
            command.arg(self.key(key));
            let found: Option<Vec<u8>> = self.run(&command, services).await?;
            Ok(found.map(|value| {
                let mut value = Bytes::from(value);
                services.shares.charge_bytes(&mut value);
                value
            }))
        })
    }

    fn put<'a>(
        &'a self,
        key: &'a str,
        value: Bytes,
        time_to_live: Option<Duration>,
        services: &'a Services,
    ) -> BoxFuture<'a, Result<(), ResourceError>> {
        Box::pin(async move {
            let ttl = match (time_to_live, self.ttl) {
                (Some(requested), Some(configured)) => Some(requested.min(configured)),
                (requested, configured) => requested.or(configured),
            };
            // The command and its encoding each copy the value.
            let _memory = services.shares.acquire(Resource::Memory, 2 * value.len())?;
            let mut command = redis::cmd("SET");
            command.arg(self.key(key)).arg(&value[..]);
            if let Some(ttl) = ttl {
                let millis = u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX);
                // Redis takes whole milliseconds, at least one, within its own clock.
                command
                    .arg("PX")
                    .arg(millis.clamp(1, u64::from(u32::MAX) * 1000));
            }
            self.run(&command, services).await
        })
    }

    fn evict<'a>(
        &'a self,
        key: &'a str,
        services: &'a Services,
    ) -> BoxFuture<'a, Result<(), ResourceError>> {
        Box::pin(async move {
            let mut command = redis::cmd("DEL");
            command.arg(self.key(key));
            self.run(&command, services).await
        })
    }
}
