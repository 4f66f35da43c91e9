//! Kafka data plane of an edge: a proxy that clients use as if it were their cluster.
//!
//! A connection is routed to its API by SNI or by port. The client authenticates against the plans
//! of the API, the edge logs in to the cluster with its own credentials, and then requests and
//! responses are forwarded, parsed only as far as policies require. Each client connection maps to
//! one broker connection: Kafka's ordering, fetch sessions and throttling depend on it.
#![warn(missing_docs)]

mod advertised_brokers;
mod applications;
mod authentication;
mod cluster;
mod connection_limit;
mod data_plane;
mod fingerprint;
mod frames;
mod listen;
mod live;
mod memory_budget;
mod metrics;
mod naming;
mod peer;
mod port_claims;
mod ports;
mod record;
mod routes;
mod session;
mod sessions;
mod splice;
mod steps;
mod streams;
mod throttle;
mod usage;

pub use self::{
    data_plane::{KafkaDataPlane, KafkaSettings},
    listen::{KafkaEdge, KafkaLimits, KafkaListen, KafkaParts, StartError},
    live::KafkaLive,
    metrics::KafkaMetrics,
    naming::{HostPatterns, NamingError},
    ports::PlainPorts,
    routes::{AdvertisedListeners, KafkaApi, KafkaRoutes, compile},
    sessions::{KafkaSession, KafkaSessions},
};
