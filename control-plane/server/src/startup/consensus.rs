//! Derives the Raft options and the initial members from the settings.

use std::net::SocketAddr;

use tidegate_consensus::{Member, Options, Timing};
use tidegate_control_auth::tls::Tls;

use crate::{
    config::{self, Config},
    ports::Addresses,
};

/// Settings of consensus; the caller says who the node is.
pub(crate) fn options(
    config: &Config,
    cluster_id: &str,
    addresses: &Addresses,
    tls: &Tls,
) -> Options {
    let me = member(config, addresses);
    Options {
        node_id: config.placement.node_id,
        cluster_id: cluster_id.to_owned(),
        data_dir: config.data_dir.clone(),
        raft_address: me.raft_address,
        grpc_address: me.grpc_address,
        tls: tls.client(),
        timing: match config.placement.timing {
            config::Timing::Lan => Timing::lan(),
            config::Timing::Wan => Timing::wan(),
            config::Timing::Dev => Timing::dev(),
        },
        peers: members(config, addresses),
        reserve_bytes: reserve_bytes(config),
        incarnation: [0; 16],
    }
}

pub(super) fn reserve_bytes(config: &Config) -> u64 {
    config.disk_reserve_mib.saturating_mul(1 << 20)
}

/// This node as others reach it: as the settings say, else where it listens.
pub(crate) fn member(config: &Config, addresses: &Addresses) -> Member {
    let placement = &config.placement;
    match placement
        .peers
        .iter()
        .find(|peer| peer.id == placement.node_id)
    {
        Some(peer) => Member {
            id: peer.id,
            raft_address: peer.raft_address(),
            grpc_address: peer.grpc_address(),
        },
        None => {
            let reached = |listens: SocketAddr| match &placement.advertise {
                Some(host) => format!("{host}:{}", listens.port()),
                None => listens.to_string(),
            };
            Member {
                id: placement.node_id,
                raft_address: reached(addresses.raft),
                grpc_address: reached(addresses.grpc),
            }
        }
    }
}

pub(super) fn members(config: &Config, addresses: &Addresses) -> Vec<Member> {
    let placement = &config.placement;
    if placement.peers.is_empty() {
        return vec![member(config, addresses)];
    }
    placement
        .peers
        .iter()
        .map(|peer| Member {
            id: peer.id,
            raft_address: peer.raft_address(),
            grpc_address: peer.grpc_address(),
        })
        .collect()
}
