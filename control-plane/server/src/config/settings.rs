//! The validated settings of a node.

use std::{net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use tidegate_control_admin_apply::domains::RestrictedDomains;
use tidegate_control_distribution::dynamic_values::EgressConfig;
use tidegate_control_peers::Hardening;
use tidegate_proto::sync::v1::UnsafeSetting;
use tidegate_rest::Origins;
use tidegate_telemetry::LogFormat;

use super::{access::Access, join::JoinSource, peers::Peer, portal::Portal};

/// Timing profile of the consensus protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Timing {
    Lan,
    Wan,
    Dev,
}

/// Paths of a node's secrets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeyFiles {
    /// Secrets shared by all nodes.
    pub cluster_key: PathBuf,
    /// Private key of the trust root, created at bootstrap and taken offline by the operator.
    pub root_key: PathBuf,
    /// Exists while the root key is online elsewhere.
    pub root_key_marker: Option<PathBuf>,
    pub admin_token: PathBuf,
    /// The transaction of a seed, until it has created the cluster.
    pub first_transaction: PathBuf,
}

/// Certificate settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Certificates {
    /// File that the CA certificates are written to.
    pub ca_file: PathBuf,
    /// Additional names and addresses of this node, which it cannot discover itself.
    pub hosts: Vec<String>,
    pub lifetime: Duration,
}

/// Cluster membership settings of this node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MembershipConfig {
    /// 0 until a joining node has been assigned its ID.
    pub node_id: u64,
    /// `None` for a standalone node, which generates one, and for a joining node, which stores it
    /// in the data directory.
    pub cluster_id: Option<String>,
    /// All members, including this node; empty for a standalone node.
    pub peers: Vec<Peer>,
    /// Advertised host of a standalone node, if different from its listen address. An IPv6 address
    /// includes brackets.
    pub advertise: Option<String>,
    pub bootstrap: bool,
    /// Join bundle for joining a running cluster, unless already a member.
    pub join: Option<JoinSource>,
    /// File that may come to hold a seed.
    pub seed: Option<PathBuf>,
    pub replaces_lost_nodes: bool,
    /// Region label, may be empty.
    pub region: String,
    pub timing: Timing,
}

/// The port of the REST API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RestPort {
    pub address: SocketAddr,
    /// Whether the operator set the address, in which case there is no fallback port.
    pub is_explicit: bool,
    /// Origins that browsers may call it from.
    pub origins: Option<Origins>,
    /// Address that serves the same without TLS, for development.
    pub plain: Option<SocketAddr>,
    /// Replaces the embedded console.
    pub console_dir: Option<PathBuf>,
}

/// Validated settings of a node.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Config {
    pub data_dir: PathBuf,
    pub grpc: SocketAddr,
    pub raft: SocketAddr,
    pub rest: RestPort,
    pub membership: MembershipConfig,
    pub certificates: Certificates,
    pub keys: KeyFiles,
    pub log_format: LogFormat,
    /// Outbound HTTP settings for dynamic value providers.
    pub egress: EgressConfig,
    /// Where notifications may be sent.
    pub notifications: tidegate_control_notify::Settings,
    /// Domains that API hosts are restricted to.
    pub restricted_domains: Option<Arc<RestrictedDomains>>,
    pub access: Access,
    pub portal: Portal,
    /// `None` if they are off.
    pub analytics: Option<tidegate_control_analytics::Settings>,
    /// Free space below which writes are rejected.
    pub disk_reserve_mib: u64,
    /// Maximum number of edges served at a time.
    pub edges_max: usize,
    /// `None` without a collector.
    pub opentelemetry: Option<tidegate_otlp::Config>,
}

impl Config {
    /// Returns what the advice of `doctor` needs to know of this node.
    pub(crate) fn hardening(&self) -> Hardening {
        let is_console_exposed = self.rest.plain.is_some_and(|at| !at.ip().is_loopback());
        let unsafe_settings = [
            is_console_exposed.then_some(UnsafeSetting::PlainConsole),
            self.egress
                .allows_link_local
                .then_some(UnsafeSetting::LinkLocal),
            self.portal
                .address
                .is_none()
                .then_some(UnsafeSetting::NoPortalPort),
        ];
        Hardening {
            unsafe_settings: unsafe_settings.into_iter().flatten().collect(),
            admin_token: self.keys.admin_token.clone(),
            root_key: self.keys.root_key.clone(),
            root_key_marker: self.keys.root_key_marker.clone(),
            backup_marker: self.data_dir.join("last-backup"),
        }
    }
}
