//! Settings of one node.

use std::{path::PathBuf, time::Duration};

use crate::node_registry::Incarnation;

/// A member of the cluster, as others reach it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// Node ID, never reused.
    pub id: u64,
    /// `host:port` of the raft port.
    pub raft_address: String,
    /// `host:port` of the operator API.
    pub grpc_address: String,
}

/// A node's certificate for its peers and the CAs it trusts, in PEM.
#[derive(Clone)]
pub struct PeerTls {
    /// The cluster's CA certificates.
    pub ca_pem: String,
    /// Certificate chain of this node.
    pub cert_pem: String,
    /// Private key of this node.
    pub key_pem: String,
    /// Host name that the certificates of all nodes are valid for, whatever their addresses.
    pub server_name: String,
}

impl std::fmt::Debug for PeerTls {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("PeerTls").finish_non_exhaustive()
    }
}

/// Raft timeouts.
///
/// Followers ignore candidates until their leader has been silent for `election_max`. Each then
/// waits a random time between the two bounds before it campaigns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// Interval between heartbeats of a leader.
    pub heartbeat: Duration,
    /// Minimum time between the expiry of a leader's lease and an election.
    pub election_min: Duration,
    /// Maximum of that time; also the duration of a leader's lease.
    pub election_max: Duration,
}

impl Timing {
    /// For nodes in one region with dedicated disks. An unresponsive leader is replaced after 0.9
    /// to 1.2 seconds.
    #[must_use]
    pub const fn lan() -> Self {
        Self {
            heartbeat: Duration::from_millis(100),
            election_min: Duration::from_millis(300),
            election_max: Duration::from_millis(600),
        }
    }

    /// For voters in several regions, up to 200 ms apart. An unresponsive leader is replaced after
    /// 3 to 4 seconds.
    ///
    /// A leader must get a quorum ack between two heartbeats, even when latency doubles.
    #[must_use]
    pub const fn wan() -> Self {
        Self {
            heartbeat: Duration::from_millis(400),
            election_min: Duration::from_millis(1_000),
            election_max: Duration::from_millis(2_000),
        }
    }

    /// For nodes that share one busy machine. Tolerates short CPU starvation.
    #[must_use]
    pub const fn dev() -> Self {
        Self {
            heartbeat: Duration::from_millis(100),
            election_min: Duration::from_millis(500),
            election_max: Duration::from_millis(1_000),
        }
    }
}

/// Settings of one node.
#[derive(Debug, Clone)]
pub struct Options {
    /// ID of this node in the cluster.
    pub node_id: u64,
    /// Generated with the data directory. Distinguishes a wiped node from its former self.
    pub incarnation: Incarnation,
    /// Cluster ID. Messages from other clusters are rejected.
    pub cluster_id: String,
    /// Directory that holds `log/`, `state/` and `snapshots/`.
    pub data_dir: PathBuf,
    /// `host:port` under which peers reach this node.
    pub raft_address: String,
    /// `host:port` under which clients reach this node.
    pub grpc_address: String,
    /// Initial certificates for the Raft port.
    pub tls: PeerTls,
    /// Raft timeouts.
    pub timing: Timing,
    /// Addresses that override those in the membership, so that a cluster can restart elsewhere.
    pub peers: Vec<Member>,
    /// Free disk space below which the leader rejects writes.
    pub reserve_bytes: u64,
}
