//! What a node says about itself when a peer asks.

use std::{
    path::PathBuf,
    sync::atomic::{AtomicU64, Ordering},
};

use bytes::Bytes;
use tidegate_consensus::{Consensus, Incarnation};
use tidegate_control_auth::tls::Tls;
use tidegate_proto::raft::v1::NodeDescription;
use tidegate_state::level;
use tidegate_telemetry::clock::now_ms;

/// What is known of this node without asking anybody.
#[derive(Debug)]
pub struct Facts {
    pub node_id: u64,
    pub cluster_id: String,
    pub incarnation: Incarnation,
    pub region: String,
    pub data_dir: PathBuf,
    pub disk_reserve_bytes: u64,
    pub tls: Tls,
    pub grpc_port: u16,
    pub consensus: Consensus,
    /// What stands for this process while it can own counters of quotas; else 0.
    pub quota_life: AtomicU64,
}

impl Facts {
    /// The node as of now.
    pub fn describe(&self) -> NodeDescription {
        let status = self.consensus.status();
        NodeDescription {
            node_id: self.node_id,
            cluster_id: self.cluster_id.clone(),
            incarnation: Bytes::copy_from_slice(&self.incarnation),
            region: self.region.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            feature_level: level::SUPPORTED,
            initialized: self.consensus.is_initialized(),
            applied: status.applied,
            // A file system that does not tell has room, as far as anybody knows.
            disk_free_bytes: tidegate_storage::free_bytes(&self.data_dir).unwrap_or(u64::MAX),
            disk_reserve_bytes: self.disk_reserve_bytes,
            snapshot_bytes: self.consensus.snapshot_bytes(),
            time_ms: now_ms(),
            certificate_ends_ms: self.tls.ends_ms(),
            grpc_port: self.grpc_port.into(),
            quota_life: self.quota_life.load(Ordering::Relaxed),
        }
    }

    /// Whether this node can own counters of quotas.
    pub fn is_quota_candidate(&self) -> bool {
        self.quota_life.load(Ordering::Relaxed) != 0
    }

    /// Changes whether this node can own counters of quotas.
    pub fn announce_quotas(&self, life: u64) {
        self.quota_life.store(life, Ordering::Relaxed);
    }
}
