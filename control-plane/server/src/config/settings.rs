//! The validated settings of a node.

use std::{net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use tidegate_control_admin::RestrictedDomains;
use tidegate_control_distribution::dynamic_values::Reach;
use tidegate_rest::Origins;
use tidegate_telemetry::LogFormat;

use super::{join::JoinSource, peers::Peer};

/// The pace of the consensus protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Timing {
    Lan,
    Wan,
    Dev,
}

/// Where the secrets of a node live.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeyFiles {
    /// What nodes share.
    pub cluster_key: PathBuf,
    /// Private key of the trust root; made at bootstrap and taken offline by the operator.
    pub root_key: PathBuf,
    pub admin_token: PathBuf,
}

/// What certificates say, beside who they are for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Certificates {
    /// Where the authorities are written.
    pub ca_file: PathBuf,
    /// Names and addresses of this node that it cannot know itself.
    pub hosts: Vec<String>,
    pub life: Duration,
}

/// This node's place in its cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Placement {
    /// 0 before a node that joins has got its number.
    pub node_id: u64,
    /// `None` for a lone node, which makes one up, and for one that joins: then the data directory knows.
    pub cluster_id: Option<String>,
    /// All members, this node included; empty for a lone node.
    pub peers: Vec<Peer>,
    /// Where others reach a lone node, if not where it listens; an IPv6 address has its brackets.
    pub advertise: Option<String>,
    pub bootstrap: bool,
    /// How this node gets into a running cluster, if it is not in one.
    pub join: Option<JoinSource>,
    /// Region label, may be empty.
    pub region: String,
    pub timing: Timing,
}

/// The port of the REST API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RestPort {
    pub address: SocketAddr,
    /// True if the operator named the address: then no other will do.
    pub is_given: bool,
    /// Origins that browsers may call it from.
    pub origins: Option<Origins>,
}

/// Validated settings of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Config {
    pub data_dir: PathBuf,
    pub grpc: SocketAddr,
    pub raft: SocketAddr,
    pub rest: RestPort,
    pub placement: Placement,
    pub certificates: Certificates,
    pub keys: KeyFiles,
    pub log_format: LogFormat,
    /// How providers of entries are called.
    pub reach: Reach,
    /// What the hosts of APIs are held to.
    pub restricted_domains: Option<Arc<RestrictedDomains>>,
    /// Free space below which writes are refused.
    pub disk_reserve_mib: u64,
    /// Edges served at a time.
    pub edges_max: usize,
}
