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
    /// Whether nodes and edges begin with the programs of the latest release.
    pub uses_previous_release: bool,
    /// Whether nodes and edges take turns in the [`REGIONS`].
    pub has_regions: bool,
}

/// Three voters and two edges.
pub const DEFAULT_CLUSTER: ClusterSpec = ClusterSpec {
    nodes: 3,
    edges: 2,
    settings: &[],
    disk_mib: None,
    uses_previous_release: false,
    has_regions: false,
};

/// The names of the regions.
pub const REGIONS: [&str; 3] = ["eu", "us", "ap"];

/// The round trips between them, in milliseconds.
pub(super) const ROUND_TRIPS_MS: [(&str, &str, u64); 3] =
    [("eu", "us", 90), ("us", "ap", 200), ("eu", "ap", 280)];

/// The most edges that a cluster with regions can have.
const EDGES_MAX: u64 = 30;

/// Returns the region of the node or edge with this number.
#[must_use]
pub fn region_of(number: u64) -> &'static str {
    match number % 3 {
        1 => REGIONS[0],
        2 => REGIONS[1],
        _ => REGIONS[2],
    }
}

/// Returns the hosts of a region, including those of edges that may join later.
///
/// # Errors
/// Fails if a number has no address.
pub fn region_hosts(region: &str) -> anyhow::Result<Vec<Host>> {
    let own = |last| (1..=last).filter(|number| region_of(*number) == region);
    own(3)
        .map(node_host)
        .chain(own(EDGES_MAX).map(edge_host))
        .collect()
}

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
