//! The size of a cluster, and the hosts and ports of its members.

use std::net::Ipv4Addr;

use crate::network::Host;

pub(super) const CLUSTER_ID: &str = "chaos";

pub(super) const GRPC_PORT: u16 = 7400;
pub(super) const RAFT_PORT: u16 = 7401;
pub(super) const REST_PORT: u16 = 8083;
pub(super) const HTTP_PORT: u16 = 8082;
pub(super) const TECHNICAL_PORT: u16 = 18082;

/// Initial cluster configuration of a scenario.
#[derive(Debug, Clone, Copy)]
pub struct ClusterSpec {
    /// Voters.
    pub nodes: u64,
    /// Edges.
    pub edges: u64,
    /// Extra arguments for every node.
    pub settings: &'static [&'static str],
    /// Size of the disk of each node, in MiB; the disk of this machine if `None`.
    pub disk_mib: Option<u64>,
    /// Whether nodes and edges begin with the programs of an earlier release.
    pub uses_previous_release: bool,
}

/// Three voters and two edges.
pub const DEFAULT_CLUSTER: ClusterSpec = ClusterSpec {
    nodes: 3,
    edges: 2,
    settings: &[],
    disk_mib: None,
    uses_previous_release: false,
};

/// The host of a control-plane node.
pub(super) fn node_host(id: u64) -> anyhow::Result<Host> {
    Ok(Host {
        name: format!("control-{id}"),
        address: Ipv4Addr::new(10, 77, 0, 10 + u8::try_from(id)?),
    })
}

pub(super) fn edge_host(number: u64) -> anyhow::Result<Host> {
    Ok(Host {
        name: format!("edge-{number}"),
        address: Ipv4Addr::new(10, 77, 0, 100 + u8::try_from(number)?),
    })
}
