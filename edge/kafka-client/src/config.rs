//! The brokers of a client, and how it connects to them.

use std::sync::Arc;

use tidegate_edge_transport::upstream::ClientTls;
use tidegate_kafka_codec::records::Compression;

use crate::login::Login;

/// How to reach a cluster. All workers share it.
#[derive(Debug)]
pub struct ClientConfig {
    /// The hosts and ports to ask for the cluster's brokers.
    pub bootstrap_servers: Vec<(String, u16)>,
    /// Present if the brokers use TLS.
    pub tls: Option<Arc<ClientTls>>,
    /// The login, which must not depend on a client.
    pub login: Login,
    /// The compression of produced batches.
    pub compression: Compression,
}
