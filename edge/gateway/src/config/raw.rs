//! Unvalidated settings from flags, `TIDEGATE_…` variables and a TOML file, in that order of
//! precedence.
//!
//! A renamed setting is read under both names, and serialised under the released one.

use std::{collections::BTreeMap, path::PathBuf};

use serde::{Deserialize, Serialize};
use tidegate_edge_secrets::ProviderSettings;
use tidegate_input::variable_name;

/// All settings, each optional at this stage.
#[derive(Debug, Clone, Default, clap::Args, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub(crate) struct RawConfig {
    /// Directory for the cache and its key.
    #[arg(long, env = "TIDEGATE_DATA_DIR", value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Stable ID of this edge; by default generated once and stored in the data directory.
    #[arg(long, env = "TIDEGATE_EDGE_ID", value_name = "ID")]
    pub(crate) edge_id: Option<String>,
    /// Region of this edge, whose nodes it prefers; the join token may override it.
    #[arg(long, env = "TIDEGATE_REGION")]
    pub(crate) region: Option<String>,
    /// Sharding tags, comma-separated; `!tag` excludes.
    #[arg(long, env = "TIDEGATE_TAGS", allow_hyphen_values = true)]
    pub(crate) tags: Option<String>,
    /// Join bundle from `tidegate token create --kind edge`: a file, or its content. Required until
    /// this edge has joined.
    #[arg(
        long,
        env = "TIDEGATE_JOIN",
        value_name = "FILE|JSON",
        hide_env_values = true
    )]
    pub(crate) join: Option<String>,
    /// Control-plane nodes, comma-separated `https://host:port`; defaults to those in the join
    /// bundle.
    #[arg(long, env = "TIDEGATE_CONTROL", value_name = "URLS")]
    pub(crate) control: Option<String>,
    /// Relays to sync through, comma-separated `https://host:port`; falls back to the nodes if no
    /// relay responds.
    #[arg(long, env = "TIDEGATE_VIA", value_name = "URLS")]
    pub(crate) via: Option<String>,
    /// Address on which to relay the control plane to other edges; the join token must allow
    /// relaying.
    #[arg(long, env = "TIDEGATE_RELAY", value_name = "ADDR")]
    pub(crate) relay: Option<String>,
    /// Address for HTTP clients; `ID=ADDR` names the server for `servers` of listeners.
    #[arg(long, env = "TIDEGATE_HTTP", value_name = "[ID=]ADDR")]
    pub(crate) http: Option<String>,
    /// Address for HTTPS clients; needs `--tls-cert` and `--tls-key`.
    #[arg(long, env = "TIDEGATE_HTTPS", value_name = "[ID=]ADDR")]
    pub(crate) https: Option<String>,
    /// Addresses for TLS clients of TCP APIs, comma-separated; needs `--tls-cert` and `--tls-key`.
    #[arg(long, env = "TIDEGATE_TCP", value_name = "[ID=]ADDR,…")]
    pub(crate) tcp: Option<String>,
    /// Address for Kafka clients with TLS, routed to APIs by SNI; needs `--tls-cert` and
    /// `--tls-key`.
    #[arg(long, env = "TIDEGATE_KAFKA", value_name = "[ID=]ADDR")]
    pub(crate) kafka: Option<String>,
    /// Address for plaintext Kafka clients: each API uses the port of its listener, or this one,
    /// and broker n uses that port + n + 1. Port 0 assigns free ports to every API.
    #[arg(long, env = "TIDEGATE_KAFKA_PLAIN", value_name = "ADDR")]
    pub(crate) kafka_plain: Option<String>,
    /// Host advertised to plaintext Kafka clients; defaults to the address they connected to.
    #[arg(long, env = "TIDEGATE_KAFKA_PLAIN_HOST", value_name = "HOST")]
    pub(crate) kafka_plain_host: Option<String>,
    /// Domain of the Kafka host names: with `kafka.example.org` the API with the host `orders` is
    /// `orders.kafka.example.org`.
    #[arg(long, env = "TIDEGATE_KAFKA_DOMAIN", value_name = "DOMAIN")]
    pub(crate) kafka_domain: Option<String>,
    /// Host name pattern of a Kafka API; defaults to `{host}`.
    #[arg(long, env = "TIDEGATE_KAFKA_API_NAME", value_name = "PATTERN")]
    pub(crate) kafka_api_name: Option<String>,
    /// Host name pattern of a Kafka broker; defaults to `broker-{id}-{host}`.
    #[arg(long, env = "TIDEGATE_KAFKA_BROKER_NAME", value_name = "PATTERN")]
    pub(crate) kafka_broker_name: Option<String>,
    /// Time after which Kafka clients must re-authenticate, such as `1h`; by default, when their
    /// credential expires.
    #[arg(
        long,
        visible_alias = "kafka-session",
        env = variable_name("TIDEGATE_KAFKA_SESSION_LIFETIME", "TIDEGATE_KAFKA_SESSION"),
        value_name = "DURATION"
    )]
    #[serde(rename = "kafka-session", alias = "kafka-session-lifetime")]
    pub(crate) kafka_session_lifetime: Option<String>,
    /// Grace period for which Kafka connections keep their old configuration after a deployment,
    /// such as `1h`; by default they close once in-flight requests finish.
    #[arg(
        long,
        visible_alias = "kafka-keep",
        env = variable_name("TIDEGATE_KAFKA_CONFIG_GRACE_PERIOD", "TIDEGATE_KAFKA_KEEP"),
        value_name = "DURATION"
    )]
    #[serde(rename = "kafka-keep", alias = "kafka-config-grace-period")]
    pub(crate) kafka_config_grace_period: Option<String>,
    /// Maximum number of concurrent Kafka client connections; one API may use half of them.
    #[arg(long, env = "TIDEGATE_KAFKA_CONNECTIONS_MAX", value_name = "N")]
    pub(crate) kafka_connections_max: Option<usize>,
    /// Certificate chain for HTTPS, TCP and Kafka clients, PEM.
    #[arg(long, env = "TIDEGATE_TLS_CERT", value_name = "FILE")]
    pub(crate) tls_cert: Option<PathBuf>,
    /// Key of the certificate, PEM.
    #[arg(long, env = "TIDEGATE_TLS_KEY", value_name = "FILE")]
    pub(crate) tls_key: Option<PathBuf>,
    /// Directory of additional certificates, selected by SNI: each `NAME.key` with its `NAME.crt`
    /// or `NAME.pem`.
    #[arg(long, env = "TIDEGATE_TLS_CERT_DIR", value_name = "DIR")]
    pub(crate) tls_cert_dir: Option<PathBuf>,
    /// Client certificate mode for HTTPS: `none`, `request` or `required`.
    #[arg(long, env = "TIDEGATE_TLS_CLIENT_AUTH", value_name = "MODE")]
    pub(crate) tls_client_auth: Option<String>,
    /// Certificate authorities of HTTPS clients, PEM; needed for `required`. Certificates of subscriptions are trusted
    /// for those subscriptions without it.
    #[arg(long, env = "TIDEGATE_TLS_CLIENT_CA", value_name = "FILE")]
    pub(crate) tls_client_ca: Option<PathBuf>,
    /// Address of health, metrics and node information.
    #[arg(long, env = "TIDEGATE_TECHNICAL", value_name = "ADDR")]
    pub(crate) technical: Option<String>,
    /// Worker threads of the data plane.
    #[arg(long, env = "TIDEGATE_WORKERS", value_name = "N")]
    pub(crate) workers: Option<usize>,
    /// Tenant whose endpoints this edge uses.
    #[arg(long, env = "TIDEGATE_TENANT")]
    pub(crate) tenant: Option<String>,
    /// Lets policies call link-local addresses, where clouds serve the machine's credentials.
    #[arg(long, env = "TIDEGATE_ALLOW_LINK_LOCAL", value_name = "BOOL")]
    pub(crate) allow_link_local: Option<bool>,
    /// Private networks that webhooks may call, comma-separated, such as `10.1.0.0/16`.
    #[arg(
        long,
        env = "TIDEGATE_WEBHOOK_ALLOWED_NETWORKS",
        value_name = "NETWORKS"
    )]
    pub(crate) webhook_allowed_networks: Option<String>,
    /// Proxy for calls that use the system proxy: an `http`, `socks4` or `socks5` URL, with
    /// credentials if needed.
    #[arg(
        long,
        env = "TIDEGATE_SYSTEM_PROXY",
        value_name = "URL",
        hide_env_values = true
    )]
    pub(crate) system_proxy: Option<String>,
    /// URLs of Kubernetes API servers to which discovery may send a `tokenFile`, comma-separated, besides the edge's
    /// own cluster. If unset: any server, or none on an edge with secret providers.
    #[arg(long, env = "TIDEGATE_DISCOVERY_TOKEN_URLS", value_name = "URLS")]
    pub(crate) discovery_token_urls: Option<String>,
    /// Directories in which definitions may name key stores, certificates and token files, comma-separated. If unset:
    /// any, or none on an edge whose secret providers have access rules.
    #[arg(long, env = "TIDEGATE_STORE_DIRS", value_name = "DIRS")]
    pub(crate) store_dirs: Option<String>,
    /// Proxies whose `X-Forwarded-…` and `Forwarded` headers are trusted: addresses and networks,
    /// comma-separated, or empty to trust none. If unset, `X-Forwarded-For` is trusted from any
    /// client.
    #[arg(long, env = "TIDEGATE_TRUSTED_PROXIES", value_name = "NETWORKS")]
    pub(crate) trusted_proxies: Option<String>,
    /// IDs of servers, such as `https,kafka`, behind load balancers that use the PROXY protocol,
    /// version 1 or 2. Connections from `--trusted-proxies` must start with the PROXY header; it is
    /// not accepted from others.
    #[arg(long, env = "TIDEGATE_PROXY_PROTOCOL", value_name = "IDS")]
    pub(crate) proxy_protocol: Option<String>,
    /// Forwarding headers sent to endpoints, comma-separated: `x-forwarded-for`,
    /// `x-forwarded-proto`, `x-forwarded-host`, `x-forwarded-port`, `x-forwarded-prefix`,
    /// `forwarded`, `via`.
    #[arg(
        long,
        visible_alias = "forwarded-fields",
        env = variable_name("TIDEGATE_FORWARDED_HEADERS", "TIDEGATE_FORWARDED_FIELDS"),
        value_name = "NAMES"
    )]
    #[serde(rename = "forwarded-fields", alias = "forwarded-headers")]
    pub(crate) forwarded_headers: Option<String>,
    /// How to treat request and transaction IDs in endpoint responses: `override`, `merge` or
    /// `keep`.
    #[arg(long, env = "TIDEGATE_ENDPOINT_IDS", value_name = "MODE")]
    pub(crate) endpoint_ids: Option<String>,
    /// Timeout from a request to its response head, such as `30s`; `0s` for no limit.
    #[arg(long, env = "TIDEGATE_REQUEST_TIMEOUT", value_name = "DURATION")]
    pub(crate) request_timeout: Option<String>,
    /// Idle timeout of a client connection between requests, such as `60s`.
    #[arg(long, env = "TIDEGATE_IDLE_TIMEOUT", value_name = "DURATION")]
    pub(crate) idle_timeout: Option<String>,
    /// Maximum size of a request head: its target and all headers.
    #[arg(long, env = "TIDEGATE_HEAD_MAX", value_name = "BYTES")]
    pub(crate) head_max: Option<u32>,
    /// Maximum size of a request body; by default only the API limits it.
    #[arg(long, env = "TIDEGATE_BODY_MAX", value_name = "BYTES")]
    pub(crate) body_max: Option<u64>,
    /// Maximum size of a body buffered in memory for steps that read or change it.
    #[arg(long, env = "TIDEGATE_CONTENT_MAX", value_name = "BYTES")]
    pub(crate) content_max: Option<u64>,
    /// Maximum number of concurrent HTTP client connections.
    #[arg(long, env = "TIDEGATE_CONNECTIONS_MAX", value_name = "N")]
    pub(crate) connections_max: Option<usize>,
    /// Where limits are counted: `control-plane` for all edges together, `redis`, or `local` for each edge by itself.
    #[arg(long, env = "TIDEGATE_RATE_LIMIT_STORE", value_name = "STORE")]
    pub(crate) rate_limit_store: Option<String>,
    /// URL of Redis for the store `redis`, such as `rediss://user:password@host:6379/0` or, for sentinels,
    /// `redis+sentinel://:password@host:26379/name`.
    #[arg(
        long,
        env = "TIDEGATE_RATE_LIMIT_REDIS",
        value_name = "URL",
        hide_env_values = true
    )]
    pub(crate) rate_limit_redis: Option<String>,
    /// Maximum number of rate-limit counters shared with other edges; one API may use half of them.
    /// Further limits are counted locally, in up to four times as many counters.
    #[arg(long, env = "TIDEGATE_RATE_LIMIT_COUNTERS", value_name = "N")]
    pub(crate) rate_limit_counters: Option<usize>,
    /// Settings that policies read by name, such as `policy.jwt.issuer.<issuer>.<key id>`; in the file only.
    #[arg(skip)]
    pub(crate) policy_settings: Option<BTreeMap<String, String>>,
    /// Secret providers; only in a file.
    #[arg(skip)]
    pub(crate) secret_providers: Option<Vec<ProviderSettings>>,
    /// OpenTelemetry; only in a file, or by the standard `OTEL_*` variables.
    #[arg(skip)]
    pub(crate) opentelemetry: Option<tidegate_otlp::Settings>,
    /// Access log: a file, `-` for standard output, or `off`.
    #[arg(
        long,
        env = "TIDEGATE_ACCESS_LOG",
        value_name = "FILE|-|off",
        allow_hyphen_values = true
    )]
    pub(crate) access_log: Option<String>,
    /// Fraction of successful requests written to the access log, from 0 to 1.
    #[arg(
        long,
        visible_alias = "access-log-share",
        env = variable_name("TIDEGATE_ACCESS_LOG_SAMPLE_RATE", "TIDEGATE_ACCESS_LOG_SHARE"),
        value_name = "RATE"
    )]
    #[serde(rename = "access-log-share", alias = "access-log-sample-rate")]
    pub(crate) access_log_sample_rate: Option<f64>,
    /// Whether this edge counts and logs its traffic for the control plane.
    #[arg(long, env = "TIDEGATE_ANALYTICS", value_name = "BOOL")]
    pub(crate) analytics: Option<bool>,
    /// How often analytics are sent, from `10ms` to `10s`.
    #[arg(
        long,
        env = "TIDEGATE_ANALYTICS_FLUSH_INTERVAL",
        value_name = "DURATION"
    )]
    pub(crate) analytics_flush_interval: Option<String>,
    /// Log records per second, beyond which they are sampled; 0 for none. Errors, and records with content, each
    /// have as many again.
    #[arg(long, env = "TIDEGATE_ANALYTICS_RECORDS_PER_SECOND", value_name = "N")]
    pub(crate) analytics_records_per_second: Option<u32>,
    /// Memory for analytics that no node has acknowledged.
    #[arg(long, env = "TIDEGATE_ANALYTICS_BUFFER_SIZE", value_name = "BYTES")]
    pub(crate) analytics_buffer_size: Option<usize>,
    /// How long a stopping edge still accepts connections after it reports that it is not ready: the time that load balancers need
    /// to notice.
    #[arg(long, env = "TIDEGATE_DRAIN_DELAY", value_name = "DURATION")]
    pub(crate) drain_delay: Option<String>,
    /// Time that in-flight exchanges have to finish on shutdown, such as `30s`.
    #[arg(long, env = "TIDEGATE_DRAIN_TIMEOUT", value_name = "DURATION")]
    pub(crate) drain_timeout: Option<String>,
    /// Time a configuration must run without crashing the edge to count as stable; `0s` disables
    /// crash-loop protection.
    #[arg(
        long,
        visible_alias = "probation",
        env = variable_name("TIDEGATE_STABLE_AFTER", "TIDEGATE_PROBATION"),
        value_name = "DURATION"
    )]
    #[serde(rename = "probation", alias = "stable-after")]
    pub(crate) stable_after: Option<String>,
    /// `text` or `json`.
    #[arg(long, env = "TIDEGATE_LOG_FORMAT", value_name = "FORMAT")]
    pub(crate) log_format: Option<String>,
}

impl RawConfig {
    /// Fills unset values from `other`.
    pub(crate) fn or(self, other: Self) -> Self {
        Self {
            data_dir: self.data_dir.or(other.data_dir),
            edge_id: self.edge_id.or(other.edge_id),
            region: self.region.or(other.region),
            tags: self.tags.or(other.tags),
            join: self.join.or(other.join),
            control: self.control.or(other.control),
            via: self.via.or(other.via),
            relay: self.relay.or(other.relay),
            http: self.http.or(other.http),
            https: self.https.or(other.https),
            tcp: self.tcp.or(other.tcp),
            kafka: self.kafka.or(other.kafka),
            kafka_plain: self.kafka_plain.or(other.kafka_plain),
            kafka_plain_host: self.kafka_plain_host.or(other.kafka_plain_host),
            kafka_domain: self.kafka_domain.or(other.kafka_domain),
            kafka_api_name: self.kafka_api_name.or(other.kafka_api_name),
            kafka_broker_name: self.kafka_broker_name.or(other.kafka_broker_name),
            kafka_session_lifetime: self.kafka_session_lifetime.or(other.kafka_session_lifetime),
            kafka_config_grace_period: self
                .kafka_config_grace_period
                .or(other.kafka_config_grace_period),
            kafka_connections_max: self.kafka_connections_max.or(other.kafka_connections_max),
            tls_cert: self.tls_cert.or(other.tls_cert),
            tls_key: self.tls_key.or(other.tls_key),
            tls_cert_dir: self.tls_cert_dir.or(other.tls_cert_dir),
            tls_client_auth: self.tls_client_auth.or(other.tls_client_auth),
            tls_client_ca: self.tls_client_ca.or(other.tls_client_ca),
            technical: self.technical.or(other.technical),
            workers: self.workers.or(other.workers),
            tenant: self.tenant.or(other.tenant),
            webhook_allowed_networks: self
                .webhook_allowed_networks
                .or(other.webhook_allowed_networks),
            allow_link_local: self.allow_link_local.or(other.allow_link_local),
            system_proxy: self.system_proxy.or(other.system_proxy),
            discovery_token_urls: self.discovery_token_urls.or(other.discovery_token_urls),
            store_dirs: self.store_dirs.or(other.store_dirs),
            trusted_proxies: self.trusted_proxies.or(other.trusted_proxies),
            proxy_protocol: self.proxy_protocol.or(other.proxy_protocol),
            forwarded_headers: self.forwarded_headers.or(other.forwarded_headers),
            endpoint_ids: self.endpoint_ids.or(other.endpoint_ids),
            request_timeout: self.request_timeout.or(other.request_timeout),
            idle_timeout: self.idle_timeout.or(other.idle_timeout),
            head_max: self.head_max.or(other.head_max),
            body_max: self.body_max.or(other.body_max),
            content_max: self.content_max.or(other.content_max),
            connections_max: self.connections_max.or(other.connections_max),
            rate_limit_store: self.rate_limit_store.or(other.rate_limit_store),
            rate_limit_redis: self.rate_limit_redis.or(other.rate_limit_redis),
            rate_limit_counters: self.rate_limit_counters.or(other.rate_limit_counters),
            policy_settings: self.policy_settings.or(other.policy_settings),
            secret_providers: self.secret_providers.or(other.secret_providers),
            opentelemetry: self.opentelemetry.or(other.opentelemetry),
            access_log: self.access_log.or(other.access_log),
            access_log_sample_rate: self.access_log_sample_rate.or(other.access_log_sample_rate),
            analytics: self.analytics.or(other.analytics),
            analytics_flush_interval: self
                .analytics_flush_interval
                .or(other.analytics_flush_interval),
            analytics_records_per_second: self
                .analytics_records_per_second
                .or(other.analytics_records_per_second),
            analytics_buffer_size: self.analytics_buffer_size.or(other.analytics_buffer_size),
            drain_delay: self.drain_delay.or(other.drain_delay),
            drain_timeout: self.drain_timeout.or(other.drain_timeout),
            stable_after: self.stable_after.or(other.stable_after),
            log_format: self.log_format.or(other.log_format),
        }
    }
}
