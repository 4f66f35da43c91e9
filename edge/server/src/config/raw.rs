//! Declares each setting once: its flag, its `TIDEGATE_…` variable and its key in a TOML file, in that order of precedence,
//! its default, and the rules that need no other setting.

use std::{collections::BTreeMap, path::PathBuf, thread::available_parallelism, time::Duration};

use serde::{Deserialize, Serialize};
use tidegate_edge_analytics::OutboxSettings;
use tidegate_edge_http::WorkerSettings;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_edge_secrets::ProviderSettings;
use tidegate_edge_transport::server::Limits;
use tidegate_identity::is_edge_name;
use tidegate_input::{
    Rule::{List, Require, Secret},
    settings,
};

use super::settings::is_bundle;

settings! {
    /// All settings, each optional at this stage.
    #[derive(Debug, Clone, Default, clap::Args, Deserialize, Serialize)]
    #[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
    struct RawConfig as raw {
        /// Directory for the cache and its key.
        #[arg(long, env = "TIDEGATE_DATA_DIR", value_name = "DIR")]
        data_dir: PathBuf = "tidegate-edge".into();
        /// Stable ID of this edge; by default generated once and stored in the data directory.
        #[arg(long, env = "TIDEGATE_EDGE_ID", value_name = "ID")]
        edge_id: String => [Require(|id| is_edge_name(id), "1 to 128 letters, digits, '.', '_' or '-'")];
        /// Region of this edge, whose nodes it prefers; the join token may override it.
        #[arg(long, env = "TIDEGATE_REGION")]
        region: String;
        /// Sharding tags, comma-separated; `!tag` excludes, and `*` includes everything. By default the edge gets only what has no tags.
        #[arg(long, env = "TIDEGATE_TAGS", allow_hyphen_values = true)]
        tags: String => [List];
        /// Join bundle from `tidegate token create --kind edge`: a file, or its content. Required until
        /// this edge has joined.
        #[arg(long, env = "TIDEGATE_JOIN", value_name = "FILE|JSON", hide_env_values = true)]
        join: String => [Secret(|join| is_bundle(join))];
        /// Control-plane nodes, comma-separated `https://host:port`; defaults to those in the join
        /// bundle.
        #[arg(long, env = "TIDEGATE_CONTROL", value_name = "URLS")]
        control: String => [List];
        /// Relays to sync through, comma-separated `https://host:port`; falls back to the nodes if no
        /// relay responds.
        #[arg(long, env = "TIDEGATE_VIA", value_name = "URLS")]
        via: String => [List];
        /// Address on which to relay the control plane to other edges; the join token must allow
        /// relaying.
        #[arg(long, env = "TIDEGATE_RELAY", value_name = "ADDR")]
        relay: String;
        /// Address for HTTP clients; `ID=ADDR` names the server for `servers` of listeners.
        #[arg(long, env = "TIDEGATE_HTTP", value_name = "[ID=]ADDR")]
        http: String = "0.0.0.0:8082".into();
        /// Address for HTTPS clients.
        #[arg(long, env = "TIDEGATE_HTTPS", value_name = "[ID=]ADDR")]
        https: String;
        /// Redirects plaintext requests to HTTPS on this port, as clients see it, such as `443`.
        #[arg(long, env = "TIDEGATE_HTTPS_REDIRECT_PORT", value_name = "PORT")]
        https_redirect_port: u16 => [Require(|port| *port > 0, "1 to 65535")];
        /// Addresses for TLS clients of TCP APIs, comma-separated.
        #[arg(long, env = "TIDEGATE_TCP", value_name = "[ID=]ADDR,…")]
        tcp: String => [List];
        /// Address for Kafka clients with TLS, routed to APIs by SNI.
        #[arg(long, env = "TIDEGATE_KAFKA", value_name = "[ID=]ADDR")]
        kafka: String;
        /// Address for plaintext Kafka clients: each API uses the port of its listener, or this one,
        /// and broker n uses that port + n + 1. Port 0 assigns free ports to every API.
        #[arg(long, env = "TIDEGATE_KAFKA_PLAIN", value_name = "ADDR")]
        kafka_plain: String;
        /// Whether the `port` of a Kafka API is only its own plaintext port. TLS clients then stay on the port of `--kafka`.
        #[arg(long, env = "TIDEGATE_KAFKA_UNIQUE_PORTS", value_name = "BOOL")]
        kafka_unique_ports: bool = false;
        /// Host advertised to plaintext Kafka clients; defaults to the address they connected to.
        #[arg(long, env = "TIDEGATE_KAFKA_PLAIN_HOST", value_name = "HOST")]
        kafka_plain_host: String;
        /// Domain of the Kafka host names: with `kafka.example.org` the API with the host `orders` is
        /// `orders.kafka.example.org`.
        #[arg(long, env = "TIDEGATE_KAFKA_DOMAIN", value_name = "DOMAIN")]
        kafka_domain: String;
        /// Host name pattern of a Kafka API; defaults to `{host}`.
        #[arg(long, env = "TIDEGATE_KAFKA_API_NAME", value_name = "PATTERN")]
        kafka_api_name: String = "{host}".into();
        /// Host name pattern of a Kafka broker; defaults to `broker-{id}-{host}`.
        #[arg(long, env = "TIDEGATE_KAFKA_BROKER_NAME", value_name = "PATTERN")]
        kafka_broker_name: String = "broker-{id}-{host}".into();
        /// Time after which Kafka clients must re-authenticate, such as `1h`; by default, when their
        /// credential expires.
        #[arg(long, env = "TIDEGATE_KAFKA_SESSION_LIFETIME", value_name = "DURATION")]
        kafka_session_lifetime: String;
        /// Grace period for which Kafka connections keep their old configuration after a deployment,
        /// such as `1h`; by default they close once in-flight requests finish.
        #[arg(long, env = "TIDEGATE_KAFKA_CONFIG_GRACE_PERIOD", value_name = "DURATION")]
        kafka_config_grace_period: String;
        /// Maximum number of concurrent Kafka client connections; one API may use half of them.
        #[arg(long, env = "TIDEGATE_KAFKA_CONNECTIONS_MAX", value_name = "N")]
        kafka_connections_max: usize = KafkaLimits::default().connections_max => [Require(|n| *n > 0, "at least 1")];
        /// Certificate chain for HTTPS, TCP and Kafka clients, PEM. It serves the names that have no other certificate.
        #[arg(long, env = "TIDEGATE_TLS_CERT", value_name = "FILE")]
        tls_cert: PathBuf;
        /// Key of the certificate, PEM.
        #[arg(long, env = "TIDEGATE_TLS_KEY", value_name = "FILE")]
        tls_key: PathBuf;
        /// Directory of additional certificates, selected by SNI: each `NAME.key` with its `NAME.crt`
        /// or `NAME.pem`.
        #[arg(long, env = "TIDEGATE_TLS_CERT_DIR", value_name = "DIR")]
        tls_cert_dir: PathBuf;
        /// Client certificate mode for HTTPS: `none`, `request` or `required`.
        #[arg(long, env = "TIDEGATE_TLS_CLIENT_AUTH", value_name = "MODE")]
        tls_client_auth: String = "none".into();
        /// Certificate authorities of HTTPS clients, PEM; needed for `required`. Certificates of subscriptions are trusted
        /// for those subscriptions without it.
        #[arg(long, env = "TIDEGATE_TLS_CLIENT_CA", value_name = "FILE")]
        tls_client_ca: PathBuf;
        /// Address of health, metrics and node information.
        #[arg(long, env = "TIDEGATE_TECHNICAL", value_name = "ADDR")]
        technical: String = "127.0.0.1:18082".into();
        /// Worker threads of the data plane. It also limits the threads for transformations, and the processes for scripts.
        #[arg(long, env = "TIDEGATE_WORKERS", value_name = "N")]
        workers: usize = available_parallelism().map_or(1, usize::from)
            => [Require(|n| (1..=1024).contains(n), "1 to 1024")];
        /// Tenant whose endpoints this edge uses.
        #[arg(long, env = "TIDEGATE_TENANT")]
        tenant: String;
        /// Lets API definitions use link-local addresses, where clouds serve the machine's credentials.
        #[arg(long, env = "TIDEGATE_ALLOW_LINK_LOCAL", value_name = "BOOL")]
        allow_link_local: bool = false;
        /// Private networks that webhooks may call, comma-separated, such as `10.1.0.0/16`.
        #[arg(long, env = "TIDEGATE_WEBHOOK_ALLOWED_NETWORKS", value_name = "NETWORKS")]
        webhook_allowed_networks: String => [List];
        /// Proxy for calls that use the system proxy: an `http`, `socks4` or `socks5` URL, with
        /// credentials if needed.
        #[arg(long, env = "TIDEGATE_SYSTEM_PROXY", value_name = "URL", hide_env_values = true)]
        system_proxy: String => [Secret(|url| url.contains('@'))];
        /// URLs of Kubernetes API servers to which discovery may send a `tokenFile`, comma-separated, besides the edge's
        /// own cluster.
        #[arg(long, env = "TIDEGATE_DISCOVERY_TOKEN_URLS", value_name = "URLS")]
        discovery_token_urls: String => [List];
        /// Directories in which definitions may name key stores, certificates and token files, comma-separated. If unset, none.
        #[arg(long, env = "TIDEGATE_STORE_DIRS", value_name = "DIRS")]
        store_dirs: String => [List];
        /// Country or city database in MaxMind's format, for the policy `geoip-filtering`. It is read again when it changes.
        #[arg(long, env = "TIDEGATE_GEOIP_DATABASE", value_name = "FILE")]
        geoip_database: PathBuf;
        /// Proxies whose `X-Forwarded-…` and `Forwarded` headers are trusted: addresses and networks,
        /// comma-separated. If unset or empty, no peer is trusted.
        #[arg(long, env = "TIDEGATE_TRUSTED_PROXIES", value_name = "NETWORKS")]
        trusted_proxies: String => [List];
        /// IDs of servers, such as `https,kafka`, behind load balancers that use the PROXY protocol,
        /// version 1 or 2. Connections from `--trusted-proxies` must start with the PROXY header; it is
        /// not accepted from others.
        #[arg(long, env = "TIDEGATE_PROXY_PROTOCOL", value_name = "IDS")]
        proxy_protocol: String => [List];
        /// Forwarding headers sent to endpoints, comma-separated: `x-forwarded-for`,
        /// `x-forwarded-proto`, `x-forwarded-host`, `x-forwarded-port`, `x-forwarded-prefix`,
        /// `forwarded`, `via`.
        #[arg(long, env = "TIDEGATE_FORWARDED_HEADERS", value_name = "NAMES")]
        forwarded_headers: String => [List];
        /// How to treat request and transaction IDs in endpoint responses: `override`, `merge` or
        /// `keep`.
        #[arg(long, env = "TIDEGATE_ENDPOINT_IDS", value_name = "MODE")]
        endpoint_ids: String = "override".into();
        /// IDs of the APIs whose endpoint is the console or the portal, comma-separated. No other API gets their cookies.
        #[arg(long, env = "TIDEGATE_CONSOLE_APIS", value_name = "IDS")]
        console_apis: String => [List];
        /// Longest time from the arrival of a request to its response head, including the upload, such as `5m`. If unset,
        /// only each API's own timeout applies; message APIs get 30 s. `0s` lifts that too.
        #[arg(long, env = "TIDEGATE_REQUEST_TIMEOUT", value_name = "DURATION")]
        request_timeout: String;
        /// How long a client may be idle between requests. It may pause an upload or a download as long, and at least 30 s.
        #[arg(long, env = "TIDEGATE_IDLE_TIMEOUT", value_name = "DURATION")]
        idle_timeout: String = time(Limits::default().idle_timeout);
        /// Maximum size of a request head: its target and all headers.
        #[arg(long, env = "TIDEGATE_HEAD_MAX", value_name = "BYTES")]
        // The requests of browsers would not fit in less.
        head_max: u32 = Limits::default().head_bytes_max.try_into().unwrap_or(u32::MAX)
            => [Require(|bytes| *bytes >= 1024, "at least 1024")];
        /// Maximum size of a request body; by default only the API limits it.
        #[arg(long, env = "TIDEGATE_BODY_MAX", value_name = "BYTES")]
        body_max: u64;
        /// Maximum size of a body buffered in memory for steps that read or change it.
        #[arg(long, env = "TIDEGATE_CONTENT_MAX", value_name = "BYTES")]
        content_max: u64 = WorkerSettings::default().content_bytes_max;
        /// Memory for the bodies and caches of all APIs; by default half of the cgroup's limit or of the machine's memory.
        #[arg(long, env = "TIDEGATE_MEMORY_BUDGET_MIB", value_name = "N")]
        memory_budget_mib: u64 = super::machine_memory::default_budget_mib()
            => [Require(|n| (16..=1 << 24).contains(n), "from 16 to 16777216")];
        /// Maximum number of concurrent HTTP client connections; by default 16,384 for each worker.
        #[arg(long, env = "TIDEGATE_CONNECTIONS_MAX", value_name = "N")]
        connections_max: usize = Limits::default().connections_max.saturating_mul(raw.workers())
            => [Require(|n| *n > 0, "at least 1")];
        /// Where limits are counted: `control-plane` for all edges together, `redis`, or `local` for each edge by itself.
        #[arg(long, env = "TIDEGATE_RATE_LIMIT_STORE", value_name = "STORE")]
        rate_limit_store: String = "control-plane".into();
        /// URL of Redis for the store `redis`, such as `rediss://user:password@host:6379/0` or, for sentinels,
        /// `redis+sentinel://:password@host:26379/name`.
        #[arg(long, env = "TIDEGATE_RATE_LIMIT_REDIS", value_name = "URL", hide_env_values = true)]
        rate_limit_redis: String => [Secret(|url| url.contains('@'))];
        /// Maximum number of rate-limit counters shared with other edges; one API may use half of them.
        /// Further limits are counted locally, in up to four times as many counters.
        #[arg(long, env = "TIDEGATE_RATE_LIMIT_COUNTERS", value_name = "N")]
        // The maximum may need 20 GB.
        rate_limit_counters: usize = 262_144 => [Require(|n| (1024..=16_777_216).contains(n), "1024 to 16777216")];
        /// Settings that policies read by name, such as `policy.jwt.issuer.<issuer>.<key id>`; in the file only.
        #[arg(skip)]
        policy_settings: BTreeMap<String, String>;
        /// Secret providers; only in a file.
        #[arg(skip)]
        secret_providers: Vec<ProviderSettings>;
        /// OpenTelemetry; only in a file, or by the standard `OTEL_*` variables.
        #[arg(skip)]
        opentelemetry: tidegate_otlp::Settings;
        /// Access log: a file, `-` for standard output, or `off`.
        #[arg(long, env = "TIDEGATE_ACCESS_LOG", value_name = "FILE|-|off", allow_hyphen_values = true)]
        access_log: String = "off".into();
        /// Fraction of successful requests written to the access log, from 0 to 1.
        #[arg(long, env = "TIDEGATE_ACCESS_LOG_SAMPLE_RATE", value_name = "RATE")]
        access_log_sample_rate: f64 = 1.0;
        /// Whether this edge counts and logs its traffic for the control plane.
        #[arg(long, env = "TIDEGATE_ANALYTICS", value_name = "BOOL")]
        analytics: bool = true;
        /// How often analytics are sent, from `10ms` to `10s`.
        #[arg(long, env = "TIDEGATE_ANALYTICS_FLUSH_INTERVAL", value_name = "DURATION")]
        analytics_flush_interval: String = "2s".into();
        /// Log records per second, beyond which they are sampled; 0 for none. Errors, and records with content, each
        /// have as many again.
        #[arg(long, env = "TIDEGATE_ANALYTICS_RECORDS_PER_SECOND", value_name = "N")]
        analytics_records_per_second: u32 = OutboxSettings::default().records_per_second
            => [Require(|n| *n <= 100_000, "0 to 100000")];
        /// Memory for analytics that no node has acknowledged.
        #[arg(long, env = "TIDEGATE_ANALYTICS_BUFFER_SIZE", value_name = "BYTES")]
        // The minimum has room for the batches in flight, and as much again.
        analytics_buffer_size: usize = OutboxSettings::default().buffer_bytes
            => [Require(|bytes| *bytes >= 4 << 20, "at least 4194304")];
        /// How long a stopping edge still accepts connections after it reports that it is not ready: the time that load balancers need
        /// to notice.
        #[arg(long, env = "TIDEGATE_DRAIN_DELAY", value_name = "DURATION")]
        drain_delay: String = "0s".into();
        /// Time that in-flight exchanges have to finish on shutdown, such as `30s`.
        #[arg(long, env = "TIDEGATE_DRAIN_TIMEOUT", value_name = "DURATION")]
        // Anything longer than the default request timeout would delay deployments.
        drain_timeout: String = "30s".into();
        /// Time a configuration must run without crashing the edge to count as stable; `0s` disables
        /// crash-loop protection.
        #[arg(long, env = "TIDEGATE_STABLE_AFTER", value_name = "DURATION")]
        // A configuration that crashes the process does so when it is compiled, or on its first requests.
        stable_after: String = "1m".into();
        /// `text` or `json`.
        #[arg(long, env = "TIDEGATE_LOG_FORMAT", value_name = "FORMAT")]
        log_format: String = "text".into();
    }
}

fn time(time: Duration) -> String {
    humantime::format_duration(time).to_string()
}
