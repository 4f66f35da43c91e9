//! Kafka data plane of an edge: a proxy that clients use as if it were their cluster.
//!
//! A connection is routed to its API by SNI or by port. The client authenticates against the plans
//! of the API, the edge logs in to the cluster with its own credentials, and then requests and
//! responses are forwarded, parsed only as far as policies require. Each client connection maps to
//! one broker connection: Kafka's ordering, fetch sessions and throttling depend on it.
#![warn(missing_docs)]

mod accepted;
mod advertised_brokers;
mod applications;
mod authentication;
mod close_reason;
mod cluster;
mod connection_limit;
mod data_plane;
mod fingerprint;
mod frames;
mod limits;
mod listen;
mod memory_budget;
mod metrics;
mod naming;
mod peer;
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
    limits::KafkaLimits,
    listen::{KafkaEdge, KafkaListen, KafkaParts, StartError},
    metrics::KafkaMetrics,
    naming::{HostPatterns, NamingError},
    routes::{AdvertisedListeners, KafkaApi, KafkaLive, KafkaRoutes, PlainPorts, compile},
    sessions::{KafkaSession, KafkaSessions},
};
