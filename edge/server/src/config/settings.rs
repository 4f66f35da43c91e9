//! The validated settings.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

use tidegate_edge_core::{
    access_log::{AccessLogTarget, SampleRate},
    outbound::OutboundSettings,
    plan::ApiKeyLocation,
    token_rule::TokenRule,
};
use tidegate_edge_http::forwarded_headers::Forwarding;
use tidegate_edge_transport::trusted_proxies::TrustedProxies;
use tidegate_identity::{JoinBundle, PeerKind};
use tidegate_model::Secret;
use tidegate_net::AllowedNetworks;

use super::{
    analytics::AnalyticsSettings, changed_defaults::ChangedDefault, error::ConfigError,
    listen::Listen, load::read, secrets::SettingSecrets,
};

/// Validated settings.
#[derive(Debug, Clone)]
pub(crate) struct Config {
    pub(crate) data_dir: PathBuf,
    pub(crate) identity: Identity,
    pub(crate) control: Control,
    pub(crate) listen: Listen,
    pub(crate) workers: usize,
    pub(crate) counters: Counters,
    /// Settings that policies read by name; some are keys.
    pub(crate) policy_settings: Secret<Arc<BTreeMap<String, String>>>,
    /// Where clients send API keys.
    pub(crate) keys: ApiKeyLocation,
    pub(crate) forwarding: Forwarding,
    pub(crate) outbound: OutboundSettings,
    pub(crate) webhook_networks: AllowedNetworks,
    pub(crate) token_rule: TokenRule,
    /// The directories whose files definitions may name.
    pub(crate) store_dirs: Vec<PathBuf>,
    /// The settings that are not written, and allowed more in 0.4.0.
    pub(crate) changed_defaults: Vec<ChangedDefault>,
    pub(crate) geoip_database: Option<PathBuf>,
    pub(crate) access_log: Option<AccessLogTarget>,
    pub(crate) access_log_sample_rate: SampleRate,
    /// `None` if the edge collects no analytics.
    pub(crate) analytics: Option<AnalyticsSettings>,
    pub(crate) limits: HttpLimits,
    /// Time during shutdown in which the edge reports not ready but still accepts connections.
    pub(crate) drain_delay: Duration,
    pub(crate) drain_timeout: Duration,
    /// Time after which a configuration counts as stable; zero disables crash-loop protection.
    pub(crate) stable_after: Duration,
    pub(crate) opentelemetry: Option<OpenTelemetry>,
    /// The secrets that settings refer to.
    pub(crate) secrets: SettingSecrets,
}

impl Config {
    /// The load balancers that use the PROXY protocol for a server, if it is behind some.
    pub(crate) fn balancers(&self, server: &str) -> Option<TrustedProxies> {
        let is_behind_balancer = self.listen.behind_balancers.contains(server);
        is_behind_balancer.then(|| self.forwarding.trusted.clone())
    }

    /// Those of the TLS server and of the HTTPS ports of Gateways. Without that server, the ports also follow the plaintext one.
    pub(crate) fn https_balancers(&self) -> Option<TrustedProxies> {
        let server = self.listen.https.as_ref().unwrap_or(&self.listen.http);
        self.balancers(&server.id)
            .or_else(|| self.balancers(super::listen::GATEWAY_HTTPS))
    }
}

/// OpenTelemetry, on an edge that has a collector.
#[derive(Debug, Clone)]
pub(crate) struct OpenTelemetry {
    pub(crate) export: tidegate_otlp::Config,
    /// The only clients that decide whether their traces are sampled; `None` for all.
    pub(crate) trusted_clients: Option<TrustedProxies>,
}

/// Rate-limit counter settings.
#[derive(Debug, Clone)]
pub(crate) struct Counters {
    pub(crate) store: CounterStore,
    /// Maximum number of counters that this edge shares with others.
    pub(crate) shared_max: usize,
}

impl Counters {
    /// Returns the maximum number of local counters; each takes a quarter of the memory of a shared
    /// one.
    pub(crate) fn local_max(&self) -> usize {
        self.shared_max.saturating_mul(4)
    }
}

/// Where limits are counted.
#[derive(Debug, Clone)]
pub(crate) enum CounterStore {
    /// By the nodes of the control plane, for all edges together.
    ControlPlane,
    /// By each edge for itself.
    Local,
    /// In the Redis at a URL, which may hold a password.
    Redis(Secret<String>),
}

/// Limits on HTTP clients. Unset ones use the data plane's defaults.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct HttpLimits {
    /// Time to the response head.
    pub(crate) request_timeout: Option<Duration>,
    pub(crate) idle_timeout: Option<Duration>,
    pub(crate) head_bytes_max: Option<u32>,
    pub(crate) body_bytes_max: Option<u64>,
    pub(crate) content_bytes_max: Option<u64>,
    /// For all protocols.
    pub(crate) memory_budget_bytes: u64,
    /// Across all workers.
    pub(crate) connections_max: Option<usize>,
}

/// Identity of this edge.
#[derive(Debug, Clone)]
pub(crate) struct Identity {
    /// `None` if the ID is to be generated.
    pub(crate) edge_id: Option<String>,
    /// Empty unless the token fixes it.
    pub(crate) region: String,
    /// As written.
    pub(crate) tags: Vec<String>,
    /// What `tags` mean.
    pub(crate) selector: tidegate_model::TagSelector,
    pub(crate) tenant: Option<String>,
}

/// How this edge joins and reaches its control plane.
#[derive(Debug, Clone)]
pub(crate) struct Control {
    pub(crate) join: Option<JoinSource>,
    /// Control-plane URLs; empty to use those of the join bundle.
    pub(crate) urls: Vec<String>,
    /// URLs of relays to sync through.
    pub(crate) via: Vec<String>,
}

/// Where the join bundle is.
#[derive(Debug, Clone)]
pub(crate) enum JoinSource {
    File(PathBuf),
    Text(Secret<String>),
}

impl JoinSource {
    pub(super) fn new(text: String) -> Self {
        if is_bundle(&text) {
            Self::Text(Secret::new(text))
        } else {
            Self::File(PathBuf::from(text))
        }
    }

    /// Reads the bundle.
    pub(crate) fn read(&self) -> Result<JoinBundle, ConfigError> {
        let text = match self {
            Self::File(path) => &read("join", path)?,
            Self::Text(text) => text.expose(),
        };
        Ok(JoinBundle::parse(text, PeerKind::Edge)?)
    }
}

/// Returns true if `--join` is an inline bundle rather than a file path.
pub(super) fn is_bundle(text: &str) -> bool {
    text.trim_start().starts_with('{')
}
