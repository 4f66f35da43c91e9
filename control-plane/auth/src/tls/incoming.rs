//! Connections of a port, after their handshake with the certificates of that moment.
//!
//! After an outage thousands of edges connect at once, and each gives up after some seconds. All connections are accepted at
//! once, but only some handshakes run at a time: so the first edges are served early, where otherwise all would time out.

use std::{io, sync::Arc, time::Duration};

use futures::{Stream, StreamExt as _};
use tidegate_identity::{Certificate, PeerKind};
use tidegate_telemetry::{open_files, tasks::spawn};
use tokio::{
    io::Interest,
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    time::{Instant, timeout},
};
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tokio_util::task::AbortOnDropHandle;
use tonic::transport::server::TcpIncoming;

use super::{certificates::Tls, connection::Connection};

/// Most connections whose handshake is not finished; others wait in the backlog.
const WAITING_MAX: usize = 16 * 1024;
/// Most handshakes at a time. They mostly wait for clients, which may be far away.
const HANDSHAKES_MAX: usize = 1024;
/// Time for the first bytes of a client, and then for its handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause after the system gave no connection, for want of files perhaps.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// Idle time before TCP keepalive probes. HTTP/2 has pings of its own, but only after the client has sent its preface.
const KEEPALIVE_TIME: Duration = Duration::from_secs(60);
/// Shortest time between two warnings that the limit on connections is reached.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// Who may connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Port {
    /// Anybody; edges show a certificate.
    Clients,
    /// Nodes of this cluster.
    Nodes,
}

/// Accepts connections and performs their handshakes. Failed ones are left out.
pub fn incoming(
    listener: TcpListener,
    port: Port,
    tls: Tls,
) -> impl Stream<Item = io::Result<TlsStream<Connection>>> + Send {
    let connections = TcpIncoming::from(listener)
        // An answer must not wait for the next packet (Nagle's algorithm).
        .with_nodelay(Some(true))
        .with_keepalive(Some(KEEPALIVE_TIME));
    let turns = Arc::new(Semaphore::new(HANDSHAKES_MAX));
    let permits = Arc::new(Semaphore::new(port.connections_max(open_files::limit())));
    let mut warned: Option<Instant> = None;
    connections
        .filter_map(move |socket| {
            let is_full = permits.available_permits() == 0;
            if is_full && warned.is_none_or(|warned| warned.elapsed() >= WARN_EVERY) {
                tracing::warn!(?port, "connections have to wait, the limit is reached");
                warned = Some(Instant::now());
            }
            accepted(socket, Arc::clone(&permits))
        })
        .map(move |stream| {
            let (tls, turns) = (tls.clone(), Arc::clone(&turns));
            // One task each, so that they run on all cores.
            let shaken = spawn(async move { shake(stream, port, &tls, &turns).await });
            AbortOnDropHandle::new(shaken)
        })
        .buffer_unordered(WAITING_MAX)
        .filter_map(|shaken| std::future::ready(shaken.ok().flatten().map(Ok)))
}

async fn accepted(socket: io::Result<TcpStream>, permits: Arc<Semaphore>) -> Option<Connection> {
    match socket {
        Ok(socket) => Connection::admit(socket, permits).await,
        Err(error) => {
            tracing::warn!(%error, "no connection accepted");
            tokio::time::sleep(ACCEPT_PAUSE).await;
            None
        }
    }
}

async fn shake(
    connection: Connection,
    port: Port,
    tls: &Tls,
    turns: &Semaphore,
) -> Option<TlsStream<Connection>> {
    // The client speaks first. Until it does, it does not count as a running handshake.
    // Looking at a byte is certain, whereas a socket can be called readable while there is nothing to read.
    let socket = connection.socket();
    let spoken = timeout(HANDSHAKE_TIMEOUT, socket.peek(&mut [0])).await;
    spoken.ok()?.ok().filter(|bytes| *bytes > 0)?;
    let _turn = turns.acquire().await.ok()?;
    let ready = socket.ready(Interest::READABLE).await.ok()?;
    if ready.is_read_closed() {
        // The client has given up while it waited.
        return None;
    }
    let material = tls.current();
    let config = match port {
        Port::Clients => &material.clients,
        Port::Nodes => &material.nodes,
    };
    let shaken = TlsAcceptor::from(Arc::clone(config)).accept(connection);
    let stream = match timeout(HANDSHAKE_TIMEOUT, shaken).await {
        Ok(Ok(stream)) => stream,
        Ok(Err(error)) => {
            tracing::debug!(%error, ?port, "handshake failed");
            return None;
        }
        Err(_elapsed) => return None,
    };
    if port == Port::Nodes && !is_node(&stream, tls) {
        tracing::warn!("a connection to the port between nodes was refused: not by a node");
        return None;
    }
    Some(stream)
}

/// Edges have certificates of the same authority, and no business here.
fn is_node(stream: &TlsStream<Connection>, tls: &Tls) -> bool {
    let certificates = stream.get_ref().1.peer_certificates();
    let certificate = certificates.and_then(|chain| Certificate::read(chain.first()?).ok());
    certificate.is_some_and(|certificate| {
        certificate.peer.kind == PeerKind::Node && tls.is_ours(&certificate)
    })
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::poll;
    use rustls::{
        ClientConfig, RootCertStore,
        pki_types::{CertificateDer, ServerName, pem::PemObject as _},
    };
    use time::OffsetDateTime;
    use tokio_rustls::TlsConnector;

    use super::*;
    use crate::tls::certificates::tests::tls_since;

    #[tokio::test]
    async fn a_client_that_says_nothing_takes_nobodys_turn() {
        let tls = tls_since(OffsetDateTime::now_utc() - time::Duration::DAY);
        let mut roots = RootCertStore::empty();
        let authorities = tls.current().authorities.clone();
        for authority in CertificateDer::pem_slice_iter(authorities.as_bytes()) {
            roots.add(authority.unwrap()).unwrap();
        }
        let config = ClientConfig::builder().with_root_certificates(roots);
        let connector = TlsConnector::from(Arc::new(config.with_no_client_auth()));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();

        let _silent = TcpStream::connect(address).await.unwrap();
        let (silent, _) = listener.accept().await.unwrap();
        let client = TcpStream::connect(address).await.unwrap();
        let (speaking, _) = listener.accept().await.unwrap();
        let host = ServerName::try_from(tidegate_identity::NODE_HOST).unwrap();
        let places = Arc::new(Semaphore::new(2));
        let silent = Connection::admit(silent, Arc::clone(&places)).await;
        let speaking = Connection::admit(speaking, places).await.unwrap();
        let turns = Semaphore::new(1);
        let mut waiting = pin!(shake(silent.unwrap(), Port::Clients, &tls, &turns));
        assert!(poll!(&mut waiting).is_pending(), "nothing was said");
        assert_eq!(turns.available_permits(), 1);
        let (client, server) = tokio::join!(
            connector.connect(host, client),
            shake(speaking, Port::Clients, &tls, &turns)
        );
        assert!(client.is_ok() && server.is_some());
    }
}
