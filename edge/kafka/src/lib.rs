//! The Kafka data plane of an edge: clients speak to it as if it were their cluster.
//!
//! A connection is found its API by the name a TLS client asks for, or by the port it came to. The client says who it is by
//! the plans of the API, the edge logs in to the cluster in its own way, and then requests and responses pass, each looked
//! at as little as policies allow. One client connection is one connection to one broker: order, fetch sessions and
//! throttling of Kafka depend on it.
#![warn(missing_docs)]

mod applications;
mod authentication;
mod cluster;
mod conduit;
mod data_plane;
mod edition;
mod frames;
mod listen;
mod live;
mod login;
mod metrics;
mod naming;
mod outside;
mod peer;
mod port_claims;
mod ports;
mod record;
mod room;
mod routes;
mod seats;
mod session;
mod sessions;
mod steps;
mod streams;
mod throttle;
mod usage;

pub use self::{
    data_plane::{KafkaDataPlane, KafkaSettings},
    listen::{KafkaEdge, KafkaLimits, KafkaListen, KafkaParts, StartError},
    live::KafkaLive,
    metrics::KafkaMetrics,
    naming::{Naming, NamingError},
    ports::PlainPorts,
    routes::{Front, KafkaApi, KafkaRoutes, compile},
    sessions::{KafkaSession, KafkaSessions},
};
