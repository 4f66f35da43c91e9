//! The Kafka cluster behind an API: its cached metadata and connections to its brokers. All
//! connections of an API share it, so that metadata is fetched only once.

mod api_versions;
mod bootstrap;
mod brokers;
mod certificates;
mod connection;
mod controller_defaults;
mod discovery;
mod identity;
mod metadata_refresh;
mod monitor;
mod settings;
mod state;
mod topic_lookup;

pub(crate) use self::{
    api_versions::{ApiVersions, ClientInfo},
    connection::{BrokerConnection, ConnectError, LazyConnection},
    discovery::{BrokerDiscovery, DiscoveryRequest},
    metadata_refresh::{
        RefreshError, fetch_cluster_id, find_brokers, resolve_topic_ids, send_request,
    },
    monitor::monitor,
    state::Cluster,
    topic_lookup::{exceeds_limit, find_leader},
};
