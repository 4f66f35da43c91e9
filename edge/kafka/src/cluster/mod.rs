//! The Kafka cluster behind an API: what is known of it, and how its brokers are reached. All connections of an API share it,
//! so that nothing is asked twice.

mod brokers;
mod certificates;
mod discovery;
mod link;
mod look;
mod offer;
mod state;

pub(crate) use self::{
    discovery::{BrokerDiscovery, DiscoveryRequest},
    link::{ConnectError, Dial, Link},
    look::{find_brokers, keep_looking, resolve},
    offer::{Identity, Offer},
    state::Cluster,
};
