//! The cluster's network. The node routes between pods, and no route or interface leads out of the cluster.

use std::{
    net::Ipv4Addr,
    sync::atomic::{AtomicU32, Ordering},
};

use super::command::sh;
use crate::kubernetes::SERVICE_RANGE;

/// The address of the API server, of DNS and of the test itself.
pub(super) const NODE_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 2, 1);
/// The address of the Service `kubernetes`, which is the first of the range.
pub(super) const API_SERVICE_ADDRESS: &str = "10.0.0.1";
const LOAD_BALANCER_RANGE: &str = "10.0.1.0/24";
pub(super) const POD_NETWORK: Ipv4Addr = Ipv4Addr::new(10, 1, 0, 0);
/// Contains all of the above.
const CLUSTER_RANGE: &str = "10.0.0.0/15";

pub(super) fn create() -> anyhow::Result<()> {
    // kube-proxy translates the addresses of Services only after a route has been found for them. A connection that comes
    // before its rule is dropped, or its conntrack entry would keep a later one from the same port from being translated.
    sh(&format!(
        "ip link set lo up
         ip link add name node up type bridge
         ip address add {NODE_ADDRESS}/32 dev node
         ip route add {SERVICE_RANGE} dev node
         ip route add {LOAD_BALANCER_RANGE} dev node
         nft add table ip untranslated
         nft add chain ip untranslated output '{{ type filter hook output priority 10; }}'
         nft add rule ip untranslated output ip daddr {LOAD_BALANCER_RANGE} drop
         echo 1 > /proc/sys/net/ipv4/ip_forward"
    ))
}

pub(super) fn load_balancer_address(service: Ipv4Addr) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 1, service.octets()[3])
}

/// The network namespace of a pod. No address is used twice, so a replaced pod always has a new one.
pub(super) struct PodNetwork {
    pub(super) address: Ipv4Addr,
    /// The name of the namespace, and of the node's interface to it.
    pub(super) name: String,
}

impl PodNetwork {
    pub(super) fn create() -> anyhow::Result<Self> {
        static NEXT: AtomicU32 = AtomicU32::new(1);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let address = Ipv4Addr::from_bits(POD_NETWORK.to_bits() + number);
        let name = format!("pod{number}");
        sh(&format!(
            "ip netns add {name}
             ip link add name {name} up type veth peer name eth0 netns {name}
             ip route add {address} dev {name} src {NODE_ADDRESS}
             ip -netns {name} link set lo up
             ip -netns {name} link set eth0 up
             ip -netns {name} address add {address} peer {NODE_ADDRESS} dev eth0
             ip -netns {name} route add {CLUSTER_RANGE} via {NODE_ADDRESS}"
        ))?;
        Ok(Self { address, name })
    }
}

impl Drop for PodNetwork {
    fn drop(&mut self) {
        let _ = sh(&format!(
            "ip link delete {0}; ip netns delete {0}",
            self.name
        ));
    }
}
