//! The validated settings.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

use tidegate_edge_core::{
    access_log::{AccessLogTarget, Share},
    outbound::OutboundSettings,
    plan::KeyPlace,
};
use tidegate_edge_http::forwarding::Forwarding;
use tidegate_edge_transport::trusted_proxies::TrustedProxies;
use tidegate_identity::{JoinBundle, PeerKind};
use tidegate_model::Secret;
use tidegate_telemetry::LogFormat;

use super::{error::ConfigError, listen::Listen, load::read};

/// Checked settings.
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
    /// Where clients put API keys.
    pub(crate) keys: KeyPlace,
    pub(crate) forwarding: Forwarding,
    pub(crate) outbound: OutboundSettings,
    pub(crate) access_log: Option<AccessLogTarget>,
    pub(crate) access_log_share: Share,
    pub(crate) limits: HttpLimits,
    /// Time at a stop in which the edge is not ready any more but still accepts connections.
    pub(crate) drain_delay: Duration,
    pub(crate) drain_timeout: Duration,
    /// Time after which a configuration is proven; zero when nothing is.
    pub(crate) probation: Duration,
    pub(crate) log_format: LogFormat,
}

impl Config {
    /// The load balancers that use the PROXY protocol for a server, if it is behind some.
    pub(crate) fn balancers(&self, server: &str) -> Option<TrustedProxies> {
        let has_some = self.listen.behind_balancers.contains(server);
        self.forwarding.trusted.clone().filter(|_| has_some)
    }
}

/// How limits are counted.
#[derive(Debug, Clone)]
pub(crate) struct Counters {
    pub(crate) store: CounterStore,
    /// Most that this edge shares with others at a time.
    pub(crate) shared_max: usize,
}

impl Counters {
    /// Most that this edge keeps for itself. They take a quarter of the memory.
    pub(crate) fn alone_max(&self) -> usize {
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

/// What HTTP clients may cost. Absent ones are those of the data plane.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct HttpLimits {
    /// Time to the response head; `Some(None)` for no limit.
    pub(crate) request_timeout: Option<Option<Duration>>,
    pub(crate) idle_timeout: Option<Duration>,
    pub(crate) head_bytes_max: Option<u32>,
    pub(crate) body_bytes_max: Option<u64>,
    pub(crate) content_bytes_max: Option<u64>,
    /// Of the whole edge.
    pub(crate) connections_max: Option<usize>,
}

/// What this edge is.
#[derive(Debug, Clone)]
pub(crate) struct Identity {
    /// Absent until one is made.
    pub(crate) edge_id: Option<String>,
    /// Empty unless the token fixes it.
    pub(crate) region: String,
    pub(crate) tags: Vec<String>,
    pub(crate) tenant: Option<String>,
}

/// How this edge gets into its cluster, and where that is.
#[derive(Debug, Clone)]
pub(crate) struct Control {
    pub(crate) join: Option<JoinSource>,
    /// Empty for those of the join bundle.
    pub(crate) urls: Vec<String>,
    /// Relays to follow it through.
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

/// Whether `--join` is a bundle itself, not a file with one.
pub(super) fn is_bundle(text: &str) -> bool {
    text.trim_start().starts_with('{')
}
