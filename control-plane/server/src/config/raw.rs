//! Declares each setting once: its flag, variable and key, its default, and the rules that need no other setting.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
    time::Duration,
};

use serde::{Deserialize, Serialize};
use tidegate_input::{
    Rule::{List, Require, Secret},
    settings,
};

use super::join::JoinSource;

settings! {
    /// All settings of a node, each optional.
    ///
    /// The same names serve as flags (`--data-dir`), variables (`TIDEGATE_DATA_DIR`) and keys of the
    /// TOML file (`data-dir`). Unknown keys in the file are rejected.
    #[derive(Debug, Clone, Default, PartialEq, clap::Args, Deserialize, Serialize)]
    #[serde(deny_unknown_fields, rename_all = "kebab-case")]
    struct RawConfig as raw {
        /// Directory for this node's persistent data.
        #[arg(long, env = "TIDEGATE_DATA_DIR", value_name = "DIR")]
        // Relative, so that a trial run needs no root.
        data_dir: PathBuf = "tidegate-data/control".into();
        /// Number of this node, unique in the cluster and never reused; defaults to the one in the data
        /// directory.
        #[arg(long, env = "TIDEGATE_NODE_ID", value_name = "N")]
        node_id: u64;
        /// Name shared by all nodes of the cluster; a standalone node generates one.
        #[arg(long, env = "TIDEGATE_CLUSTER_ID", value_name = "NAME")]
        cluster_id: String => [Require(|id| is_cluster_id(id), "1 to 64 letters, digits, '-', '_' or '.'")];
        /// Address of the gRPC port; port 0 picks a free one.
        #[arg(long, env = "TIDEGATE_GRPC", value_name = "ADDR", value_parser = address)]
        grpc: SocketAddr = (Ipv4Addr::LOCALHOST, 7400).into();
        /// Address for traffic between nodes; port 0 picks a free one.
        #[arg(long, env = "TIDEGATE_RAFT", value_name = "ADDR", value_parser = address)]
        raft: SocketAddr = (Ipv4Addr::LOCALHOST, 7401).into();
        /// Address of the REST API; port 0 picks a free one, as does the default if its port is in use.
        #[arg(long, env = "TIDEGATE_REST", value_name = "ADDR", value_parser = address)]
        rest: SocketAddr = (Ipv4Addr::LOCALHOST, 8083).into();
        /// Origins allowed to call the REST API from a browser, comma-separated; none by default.
        #[arg(long, env = "TIDEGATE_REST_ORIGINS", value_name = "ORIGINS")]
        rest_origins: String => [List];
        /// All nodes of the cluster, this one included: `1=host:raftport/grpcport,2=…`.
        #[arg(long, env = "TIDEGATE_PEERS", value_name = "NODES")]
        peers: String => [List];
        /// Name or address at which other nodes and edges reach this one, if it bootstraps a cluster
        /// and listens on all interfaces.
        #[arg(long, env = "TIDEGATE_ADVERTISE", value_name = "HOST")]
        advertise: String;
        /// Join bundle from `tidegate token create --kind node`: a file, or its content. Needed until
        /// this node has joined; then it waits for `tidegate cluster add HOST:PORT`.
        #[arg(long, env = "TIDEGATE_JOIN", value_name = "FILE|JSON", hide_env_values = true)]
        join: String => [Secret(|join| JoinSource::is_text(join))];
        /// File in which `tidegate-control setup` provides a new cluster. An empty node waits until the file of `--join`
        /// exists, or until this one names its advertised host.
        #[arg(long, env = "TIDEGATE_SEED", value_name = "FILE")]
        seed: PathBuf;
        /// Replaces a member automatically when a new node has joined that advertises its address. Use the same value on all nodes.
        #[arg(long, env = "TIDEGATE_REPLACE_LOST_NODES", value_name = "BOOL")]
        replace_lost_nodes: bool = false;
        /// Region label of this node; edges prefer nodes of their own region.
        #[arg(long, env = "TIDEGATE_REGION")]
        region: String = String::new()
            => [Require(|region| is_region(region), "at most 64 bytes without control characters")];
        /// Creates the cluster if it does not exist yet; set it on one node only.
        #[arg(long, env = "TIDEGATE_BOOTSTRAP", num_args = 0..=1, default_missing_value = "true")]
        bootstrap: bool = false;
        /// File with the secrets that all nodes share. The bootstrapping node creates it if it is
        /// missing; the others wait for it.
        #[arg(long, env = "TIDEGATE_CLUSTER_KEY", value_name = "FILE")]
        cluster_key: PathBuf = raw.data_dir().join("cluster.key");
        /// File that the cluster's CA certificates are written to, for clients.
        #[arg(long, env = "TIDEGATE_CA_FILE", value_name = "FILE")]
        ca_file: PathBuf = raw.data_dir().join("ca.pem");
        /// Additional names and addresses at which clients reach this node, comma-separated.
        #[arg(long, env = "TIDEGATE_HOSTS", value_name = "HOSTS")]
        hosts: String = String::new() => [List];
        /// Lifetime of edge and node certificates, such as `24h`. Use the same value on all nodes.
        #[arg(long, env = "TIDEGATE_CERTIFICATE_LIFETIME", value_name = "TIME")]
        // Short enough to limit the use of a stolen one, and long enough for a day without a control plane.
        certificate_lifetime: String = "1day".into();
        /// File that the first admin token is written to at bootstrap.
        #[arg(long, env = "TIDEGATE_ADMIN_TOKEN_FILE", value_name = "FILE")]
        admin_token_file: PathBuf = raw.data_dir().join("admin-token");
        /// File that exists while `root.key` is online elsewhere, such as in a Kubernetes Secret. Its first line says where, for
        /// the advice of `doctor`.
        #[arg(long, env = "TIDEGATE_ROOT_KEY_MARKER", value_name = "FILE")]
        root_key_marker: PathBuf;
        /// Raft timing profile: `lan`, `wan` for voters in several regions, or `dev` for nodes that
        /// share one busy machine. Use the same value on all nodes.
        #[arg(long, env = "TIDEGATE_TIMING")]
        timing: String = "lan".into();
        /// Free disk space, in MiB, below which writes are rejected; reads, edges and withdrawals of access keep working.
        #[arg(long, env = "TIDEGATE_DISK_RESERVE_MIB", value_name = "MIB")]
        // Several times what RocksDB still writes in the background after writes stop.
        disk_reserve_mib: u64 = 256;
        /// Maximum number of edges that this node serves; further edges are sent to other nodes. 0
        /// serves none.
        #[arg(long, env = "TIDEGATE_EDGES_MAX", value_name = "N")]
        edges_max: usize = 20_000 => [Require(|n| *n <= 20_000, "at most 20000")];
        /// Allows fetching dynamic dictionaries and properties from link-local addresses, where clouds
        /// serve the machine's credentials.
        #[arg(long, env = "TIDEGATE_ALLOW_LINK_LOCAL", value_name = "BOOL")]
        allow_link_local: bool = false;
        /// Proxy for dynamic dictionaries and properties that use the system proxy:
        /// `http://[user:password@]host:port`.
        #[arg(long, env = "TIDEGATE_SYSTEM_PROXY", value_name = "URL", hide_env_values = true)]
        system_proxy: String => [Secret(|url| url.contains('@'))];
        /// Private networks that webhook notifiers and ACME orders may call, comma-separated, such as `10.1.0.0/16`.
        #[arg(long, env = "TIDEGATE_WEBHOOK_ALLOWED_NETWORKS", value_name = "NETWORKS")]
        webhook_allowed_networks: String => [List];
        /// Mail server for notifiers: `smtps://[user:password@]host[:port]`, `smtp://…` for STARTTLS, or
        /// `smtp://…?tls=none`. Use the same value on all nodes.
        #[arg(long, env = "TIDEGATE_SMTP_URL", value_name = "URL", hide_env_values = true)]
        smtp_url: String => [Secret(|_| true)];
        /// Sender of e-mail; needed with `--smtp-url`.
        #[arg(long, env = "TIDEGATE_SMTP_FROM", value_name = "ADDRESS")]
        smtp_from: String;
        /// PEM file with authorities of the mail server, which are trusted besides the system's.
        #[arg(long, env = "TIDEGATE_SMTP_CA_FILE", value_name = "FILE")]
        smtp_ca_file: PathBuf;
        /// Domains that the hosts of HTTP APIs must belong to, comma-separated; paths without a host
        /// get the first. Use the same value on all nodes.
        #[arg(long, env = "TIDEGATE_RESTRICTED_DOMAINS", value_name = "DOMAINS")]
        restricted_domains: String => [List];
        /// Loopback address at which the console and the REST API are also served over plain HTTP, for development.
        #[arg(long, env = "TIDEGATE_CONSOLE_HTTP", value_name = "ADDRESS", value_parser = address)]
        console_http: SocketAddr;
        /// Allows any address for `console-http`, for a container whose port is published on its host's loopback address only.
        #[arg(long, env = "TIDEGATE_CONSOLE_HTTP_INSECURE", value_name = "BOOL")]
        console_http_insecure: bool = false;
        /// Folder with a build of the console to serve instead of the embedded one, for its development.
        #[arg(long, env = "TIDEGATE_CONSOLE_DIR", value_name = "DIR")]
        console_dir: PathBuf;
        /// Address at which only the developer portal is served, with TLS; off by default.
        #[arg(long, env = "TIDEGATE_PORTAL", value_name = "ADDRESS", value_parser = address)]
        portal: SocketAddr;
        /// The gateways of portals that list none, in JSON or YAML, such as `[{url: "https://api.example.org"}]`.
        #[arg(long, env = "TIDEGATE_PORTAL_GATEWAYS", value_name = "LIST")]
        portal_gateways: String;
        /// Anonymous calls of the portal per second from one address; 100 by default, and `0` for no limit.
        #[arg(long, env = "TIDEGATE_PORTAL_RATE_LIMIT", value_name = "CALLS")]
        portal_rate_limit: u32 = 100;
        /// How long audit records are kept, such as `90d`; 365 days by default, and `0` turns the log off. Use the same
        /// value on all nodes.
        #[arg(long, env = "TIDEGATE_AUDIT_RETENTION", value_name = "DURATION")]
        audit_retention: String = humantime::format_duration(Duration::from_hours(365 * 24)).to_string();
        /// Size of the audit log above which its oldest records are deleted earlier; 256 by default. Use the same value on
        /// all nodes.
        #[arg(long, env = "TIDEGATE_AUDIT_MAX_MIB", value_name = "MIB")]
        audit_max_mib: u32 = 256 => [Require(|mib| *mib > 0, "at least 1")];
        /// Where analytics and logs are stored: `embedded` (the default), `off`, or the URL of OpenSearch or Elasticsearch,
        /// `http(s)://[user:password@]host:port`. Use the same value on all nodes.
        #[arg(long, env = "TIDEGATE_ANALYTICS_STORE", value_name = "STORE", hide_env_values = true)]
        analytics_store: String = "embedded".into() => [Secret(|store| store.contains('/'))];
        /// How long counts are kept; `90d` by default.
        #[arg(long, env = "TIDEGATE_ANALYTICS_RETENTION", value_name = "DURATION")]
        analytics_retention: String = "90d".into();
        /// How long log records are kept; `7d` by default.
        #[arg(long, env = "TIDEGATE_ANALYTICS_LOG_RETENTION", value_name = "DURATION")]
        analytics_log_retention: String = "7d".into();
        /// Size of the analytics store above which its oldest data is deleted earlier; by default 4096 for the embedded
        /// store, and no limit for a search engine.
        #[arg(long, env = "TIDEGATE_ANALYTICS_MAX_MIB", value_name = "MIB")]
        analytics_max_mib: u64;
        /// Start of the names of the search engine's indices; `tidegate` by default. Each cluster needs its own.
        #[arg(long, env = "TIDEGATE_ANALYTICS_INDEX_PREFIX", value_name = "NAME")]
        analytics_index_prefix: String = "tidegate".into();
        /// PEM file with authorities of the search engine, which are trusted besides the system's.
        #[arg(long, env = "TIDEGATE_ANALYTICS_CA_FILE", value_name = "FILE")]
        analytics_ca_file: PathBuf;
        /// Login attempts per minute for one user name from one address on this node; 10 by default. The name and the
        /// address each get ten times as many.
        #[arg(long, env = "TIDEGATE_LOGIN_RATE_LIMIT", value_name = "N")]
        login_rate_limit: u32 = 10 => [Require(|n| *n > 0, "at least 1")];
        /// E-mails per hour that one address can ask this node for, to register in a portal or to reset a password. The node sends
        /// at most 50 times as many.
        #[arg(long, env = "TIDEGATE_REGISTRATION_RATE_LIMIT", value_name = "N")]
        registration_rate_limit: u32 = 20 => [Require(|n| *n > 0, "at least 1")];
        /// Whether users can log in to this node with a password; true by default. Tokens work either way.
        #[arg(long, env = "TIDEGATE_PASSWORD_LOGIN", value_name = "BOOL")]
        password_login: bool = true;
        /// Longest lifetime of a new token, other than a join token, such as `90d`; no limit by default, or with `0`.
        #[arg(long, env = "TIDEGATE_TOKEN_MAX_TTL", value_name = "DURATION")]
        token_max_ttl: String = "0s".into();
        /// Admin calls per second of one user or token on this node; no limit by default, or with `0`.
        #[arg(long, env = "TIDEGATE_ADMIN_RATE_LIMIT", value_name = "N")]
        admin_rate_limit: u32 = 0;
        /// The OpenID provider; only in a file.
        #[arg(skip)]
        #[serde(skip_serializing)]
        oidc: super::access::RawOidc;
        /// Format of log lines on standard error: `text` or `json`.
        #[arg(long, env = "TIDEGATE_LOG_FORMAT", value_name = "FORMAT")]
        log_format: String = "text".into();
        /// OpenTelemetry; only in a file, or by the standard `OTEL_*` variables.
        #[arg(skip)]
        #[serde(skip_serializing)]
        opentelemetry: tidegate_otlp::Settings;
    }
}

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    text.parse()
        .map_err(|_unparsable| "expected an address and a port, such as 127.0.0.1:7400")
}

/// The ID is sent in every message between nodes.
fn is_cluster_id(id: &str) -> bool {
    (1..=64).contains(&id.len())
        && id
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.'))
}

/// The label is sent with every list of nodes.
fn is_region(region: &str) -> bool {
    region.len() <= 64 && !region.chars().any(char::is_control)
}
