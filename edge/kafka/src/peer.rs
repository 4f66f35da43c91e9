//! Connection information about a client before authentication.

use std::{net::SocketAddr, sync::Arc};

use tidegate_expression::Text;
use tidegate_policy::{KafkaClient, TlsInfo};

/// The other end of a connection from a client.
#[derive(Clone, Debug)]
pub(crate) struct Peer {
    /// The ID of the connection in logs.
    pub(crate) id: Text,
    pub(crate) remote: SocketAddr,
    pub(crate) local: SocketAddr,
    /// `None` without TLS.
    pub(crate) tls: Option<Arc<TlsInfo>>,
    /// The client ID and software that the client reports.
    pub(crate) client: KafkaClient,
}
