//! Unvalidated settings: one optional field per flag, environment variable and file key.

use std::{net::SocketAddr, path::PathBuf};

use serde::Deserialize;
use tidegate_input::variable_name;

/// All settings of a node, each optional.
///
/// The same names serve as flags (`--data-dir`), variables (`TIDEGATE_DATA_DIR`) and keys of the
/// TOML file (`data-dir`). Unknown keys in the file are rejected.
#[derive(Debug, Clone, Default, PartialEq, clap::Args, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawConfig {
    /// Directory for this node's persistent data.
    #[arg(long, env = "TIDEGATE_DATA_DIR", value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Number of this node, unique in the cluster and never reused; defaults to the one in the data
    /// directory.
    #[arg(long, env = "TIDEGATE_NODE_ID", value_name = "N")]
    pub node_id: Option<u64>,
    /// Name shared by all nodes of the cluster; a standalone node generates one.
    #[arg(long, env = "TIDEGATE_CLUSTER_ID", value_name = "NAME")]
    pub cluster_id: Option<String>,
    /// Address of the gRPC port; port 0 picks a free one.
    #[arg(long, env = "TIDEGATE_GRPC", value_name = "ADDR", value_parser = address)]
    pub grpc: Option<SocketAddr>,
    /// Address for traffic between nodes; port 0 picks a free one.
    #[arg(long, env = "TIDEGATE_RAFT", value_name = "ADDR", value_parser = address)]
    pub raft: Option<SocketAddr>,
    /// Address of the REST API; port 0 picks a free one, as does the default if its port is in use.
    #[arg(long, env = "TIDEGATE_REST", value_name = "ADDR", value_parser = address)]
    pub rest: Option<SocketAddr>,
    /// Origins allowed to call the REST API from a browser, comma-separated; none by default.
    #[arg(long, env = "TIDEGATE_REST_ORIGINS", value_name = "ORIGINS")]
    pub rest_origins: Option<String>,
    /// All nodes of the cluster, this one included: `1=host:raftport/grpcport,2=…`.
    #[arg(long, env = "TIDEGATE_PEERS", value_name = "NODES")]
    pub peers: Option<String>,
    /// Name or address at which other nodes and edges reach this one, if it bootstraps a cluster
    /// and listens on all interfaces.
    #[arg(long, env = "TIDEGATE_ADVERTISE", value_name = "HOST")]
    pub advertise: Option<String>,
    /// Join bundle from `tidegate token create --kind node`: a file, or its content. Needed until
    /// this node has joined; then it waits for `tidegate cluster add HOST:PORT`.
    #[arg(
        long,
        env = "TIDEGATE_JOIN",
        value_name = "FILE|JSON",
        hide_env_values = true
    )]
    pub join: Option<String>,
    /// Region label of this node; edges prefer nodes of their own region.
    #[arg(long, env = "TIDEGATE_REGION")]
    pub region: Option<String>,
    /// Creates the cluster if it does not exist yet; set it on one node only.
    #[arg(long, env = "TIDEGATE_BOOTSTRAP", num_args = 0..=1, default_missing_value = "true")]
    pub bootstrap: Option<bool>,
    /// File with the secrets that all nodes share. The bootstrapping node creates it if it is
    /// missing; the others wait for it.
    #[arg(long, env = "TIDEGATE_CLUSTER_KEY", value_name = "FILE")]
    pub cluster_key: Option<PathBuf>,
    /// File that the cluster's CA certificates are written to, for clients.
    #[arg(long, env = "TIDEGATE_CA_FILE", value_name = "FILE")]
    pub ca_file: Option<PathBuf>,
    /// Additional names and addresses at which clients reach this node, comma-separated.
    #[arg(long, env = "TIDEGATE_HOSTS", value_name = "HOSTS")]
    pub hosts: Option<String>,
    /// Lifetime of edge and node certificates, such as `24h`. Use the same value on all nodes.
    #[arg(
        long,
        visible_alias = "certificate-life",
        env = variable_name("TIDEGATE_CERTIFICATE_LIFETIME", "TIDEGATE_CERTIFICATE_LIFE"),
        value_name = "TIME"
    )]
    #[serde(rename = "certificate-life", alias = "certificate-lifetime")]
    pub certificate_lifetime: Option<String>,
    /// File that the first admin token is written to at bootstrap.
    #[arg(long, env = "TIDEGATE_ADMIN_TOKEN_FILE", value_name = "FILE")]
    pub admin_token_file: Option<PathBuf>,
    /// Raft timing profile: `lan`, `wan` for voters in several regions, or `dev` for nodes that
    /// share one busy machine. Use the same value on all nodes.
    #[arg(long, env = "TIDEGATE_TIMING")]
    pub timing: Option<String>,
    /// Free disk space, in MiB, below which writes are rejected; reads and edges keep working.
    #[arg(long, env = "TIDEGATE_DISK_RESERVE_MIB", value_name = "MIB")]
    pub disk_reserve_mib: Option<u64>,
    /// Maximum number of edges that this node serves; further edges are sent to other nodes. 0
    /// serves none.
    #[arg(long, env = "TIDEGATE_EDGES_MAX", value_name = "N")]
    pub edges_max: Option<usize>,
    /// Allows fetching dynamic dictionaries and properties from link-local addresses, where clouds
    /// serve the machine's credentials.
    #[arg(long, env = "TIDEGATE_ALLOW_LINK_LOCAL", value_name = "BOOL")]
    pub allow_link_local: Option<bool>,
    /// Proxy for dynamic dictionaries and properties that use the system proxy:
    /// `http://[user:password@]host:port`.
    #[arg(
        long,
        env = "TIDEGATE_SYSTEM_PROXY",
        value_name = "URL",
        hide_env_values = true
    )]
    pub system_proxy: Option<String>,
    /// Private networks to which webhook notifiers may send, comma-separated, such as `10.1.0.0/16`.
    #[arg(
        long,
        env = "TIDEGATE_WEBHOOK_ALLOWED_NETWORKS",
        value_name = "NETWORKS"
    )]
    pub webhook_allowed_networks: Option<String>,
    /// Mail server for notifiers: `smtps://[user:password@]host[:port]`, `smtp://…` for STARTTLS, or
    /// `smtp://…?tls=none`. Use the same value on all nodes.
    #[arg(
        long,
        env = "TIDEGATE_SMTP_URL",
        value_name = "URL",
        hide_env_values = true
    )]
    pub smtp_url: Option<String>,
    /// Sender of e-mail; needed with `--smtp-url`.
    #[arg(long, env = "TIDEGATE_SMTP_FROM", value_name = "ADDRESS")]
    pub smtp_from: Option<String>,
    /// PEM file with authorities of the mail server, which are trusted besides the system's.
    #[arg(long, env = "TIDEGATE_SMTP_CA_FILE", value_name = "FILE")]
    pub smtp_ca_file: Option<PathBuf>,
    /// Domains that the hosts of HTTP APIs must belong to, comma-separated; paths without a host
    /// get the first. Use the same value on all nodes.
    #[arg(long, env = "TIDEGATE_RESTRICTED_DOMAINS", value_name = "DOMAINS")]
    pub restricted_domains: Option<String>,
    /// Loopback address at which the console and the REST API are also served over plain HTTP, for development.
    #[arg(long, env = "TIDEGATE_CONSOLE_HTTP", value_name = "ADDRESS", value_parser = address)]
    pub console_http: Option<SocketAddr>,
    /// Folder with a build of the console to serve instead of the embedded one, for its development.
    #[arg(long, env = "TIDEGATE_CONSOLE_DIR", value_name = "DIR")]
    pub console_dir: Option<PathBuf>,
    /// Address at which only the developer portal is served, with TLS; off by default.
    #[arg(long, env = "TIDEGATE_PORTAL", value_name = "ADDRESS", value_parser = address)]
    pub portal: Option<SocketAddr>,
    /// The gateways of portals that list none, in JSON or YAML, such as `[{url: "https://api.example.org"}]`.
    #[arg(long, env = "TIDEGATE_PORTAL_GATEWAYS", value_name = "LIST")]
    pub portal_gateways: Option<String>,
    /// Anonymous calls of the portal per second from one address; 100 by default, and `0` for no limit.
    #[arg(long, env = "TIDEGATE_PORTAL_RATE_LIMIT", value_name = "CALLS")]
    pub portal_rate_limit: Option<u32>,
    /// How long audit records are kept, such as `90d`; 365 days by default, and `0` turns the log off. Use the same
    /// value on all nodes.
    #[arg(long, env = "TIDEGATE_AUDIT_RETENTION", value_name = "DURATION")]
    pub audit_retention: Option<String>,
    /// Size of the audit log above which its oldest records are deleted earlier; 256 by default. Use the same value on
    /// all nodes.
    #[arg(long, env = "TIDEGATE_AUDIT_MAX_MIB", value_name = "MIB")]
    pub audit_max_mib: Option<u32>,
    /// Where analytics and logs are stored: `embedded` (the default), `off`, or the URL of OpenSearch or Elasticsearch,
    /// `http(s)://[user:password@]host:port`. Use the same value on all nodes.
    #[arg(
        long,
        env = "TIDEGATE_ANALYTICS_STORE",
        value_name = "STORE",
        hide_env_values = true
    )]
    pub analytics_store: Option<String>,
    /// How long counts are kept; `90d` by default.
    #[arg(long, env = "TIDEGATE_ANALYTICS_RETENTION", value_name = "DURATION")]
    pub analytics_retention: Option<String>,
    /// How long log records are kept; `7d` by default.
    #[arg(
        long,
        env = "TIDEGATE_ANALYTICS_LOG_RETENTION",
        value_name = "DURATION"
    )]
    pub analytics_log_retention: Option<String>,
    /// Size of the analytics store above which its oldest data is deleted earlier; by default 4096 for the embedded
    /// store, and no limit for a search engine.
    #[arg(long, env = "TIDEGATE_ANALYTICS_MAX_MIB", value_name = "MIB")]
    pub analytics_max_mib: Option<u64>,
    /// Start of the names of the search engine's indices; `tidegate` by default. Each cluster needs its own.
    #[arg(long, env = "TIDEGATE_ANALYTICS_INDEX_PREFIX", value_name = "NAME")]
    pub analytics_index_prefix: Option<String>,
    /// PEM file with authorities of the search engine, which are trusted besides the system's.
    #[arg(long, env = "TIDEGATE_ANALYTICS_CA_FILE", value_name = "FILE")]
    pub analytics_ca_file: Option<PathBuf>,
    /// Login attempts per minute for one user name from one address on this node; 10 by default. The name and the
    /// address each get ten times as many.
    #[arg(long, env = "TIDEGATE_LOGIN_RATE_LIMIT", value_name = "N")]
    pub login_rate_limit: Option<u32>,
    /// Whether users can log in to this node with a password; true by default. Tokens work either way.
    #[arg(long, env = "TIDEGATE_PASSWORD_LOGIN", value_name = "BOOL")]
    pub password_login: Option<bool>,
    /// Longest lifetime of a new token, other than a join token, such as `90d`; no limit by default, or with `0`.
    #[arg(long, env = "TIDEGATE_TOKEN_MAX_TTL", value_name = "DURATION")]
    pub token_max_ttl: Option<String>,
    /// Admin calls per second of one user or token on this node; no limit by default, or with `0`.
    #[arg(long, env = "TIDEGATE_ADMIN_RATE_LIMIT", value_name = "N")]
    pub admin_rate_limit: Option<u32>,
    /// The OpenID provider; only in a file.
    #[arg(skip)]
    pub oidc: Option<super::access::RawOidc>,
    /// Format of log lines on standard error: `text` or `json`.
    #[arg(long, env = "TIDEGATE_LOG_FORMAT", value_name = "FORMAT")]
    pub log_format: Option<String>,
    /// OpenTelemetry; only in a file, or by the standard `OTEL_*` variables.
    #[arg(skip)]
    pub opentelemetry: Option<tidegate_otlp::Settings>,
}

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    text.parse()
        .map_err(|_unparsable| "expected an address and a port, such as 127.0.0.1:7400")
}

impl RawConfig {
    /// Fills unset fields from `fallback`.
    pub(crate) fn or(self, fallback: Self) -> Self {
        Self {
            data_dir: self.data_dir.or(fallback.data_dir),
            node_id: self.node_id.or(fallback.node_id),
            cluster_id: self.cluster_id.or(fallback.cluster_id),
            grpc: self.grpc.or(fallback.grpc),
            raft: self.raft.or(fallback.raft),
            rest: self.rest.or(fallback.rest),
            rest_origins: self.rest_origins.or(fallback.rest_origins),
            peers: self.peers.or(fallback.peers),
            advertise: self.advertise.or(fallback.advertise),
            join: self.join.or(fallback.join),
            region: self.region.or(fallback.region),
            bootstrap: self.bootstrap.or(fallback.bootstrap),
            cluster_key: self.cluster_key.or(fallback.cluster_key),
            ca_file: self.ca_file.or(fallback.ca_file),
            hosts: self.hosts.or(fallback.hosts),
            certificate_lifetime: self.certificate_lifetime.or(fallback.certificate_lifetime),
            admin_token_file: self.admin_token_file.or(fallback.admin_token_file),
            timing: self.timing.or(fallback.timing),
            disk_reserve_mib: self.disk_reserve_mib.or(fallback.disk_reserve_mib),
            edges_max: self.edges_max.or(fallback.edges_max),
            allow_link_local: self.allow_link_local.or(fallback.allow_link_local),
            system_proxy: self.system_proxy.or(fallback.system_proxy),
            webhook_allowed_networks: self
                .webhook_allowed_networks
                .or(fallback.webhook_allowed_networks),
            smtp_url: self.smtp_url.or(fallback.smtp_url),
            smtp_from: self.smtp_from.or(fallback.smtp_from),
            smtp_ca_file: self.smtp_ca_file.or(fallback.smtp_ca_file),
            restricted_domains: self.restricted_domains.or(fallback.restricted_domains),
            console_http: self.console_http.or(fallback.console_http),
            console_dir: self.console_dir.or(fallback.console_dir),
            portal: self.portal.or(fallback.portal),
            portal_gateways: self.portal_gateways.or(fallback.portal_gateways),
            portal_rate_limit: self.portal_rate_limit.or(fallback.portal_rate_limit),
            audit_retention: self.audit_retention.or(fallback.audit_retention),
            audit_max_mib: self.audit_max_mib.or(fallback.audit_max_mib),
            analytics_store: self.analytics_store.or(fallback.analytics_store),
            analytics_retention: self.analytics_retention.or(fallback.analytics_retention),
            analytics_log_retention: self
                .analytics_log_retention
                .or(fallback.analytics_log_retention),
            analytics_max_mib: self.analytics_max_mib.or(fallback.analytics_max_mib),
            analytics_index_prefix: self
                .analytics_index_prefix
                .or(fallback.analytics_index_prefix),
            analytics_ca_file: self.analytics_ca_file.or(fallback.analytics_ca_file),
            login_rate_limit: self.login_rate_limit.or(fallback.login_rate_limit),
            password_login: self.password_login.or(fallback.password_login),
            token_max_ttl: self.token_max_ttl.or(fallback.token_max_ttl),
            admin_rate_limit: self.admin_rate_limit.or(fallback.admin_rate_limit),
            oidc: self.oidc.or(fallback.oidc),
            log_format: self.log_format.or(fallback.log_format),
            opentelemetry: self.opentelemetry.or(fallback.opentelemetry),
        }
    }
}
