//! Finding out which API and which broker a client means.

use std::{net::SocketAddr, sync::Arc};

use arc_swap::ArcSwap;
use rustls::server::Acceptor;
use tidegate_edge_transport::{
    io::Io,
    proxy_protocol::{self, Ends, HeaderError},
    tls::TlsFacts,
};
use tidegate_kafka_codec::Text;
use tidegate_policy::KafkaClient;
use tokio::{io::AsyncWriteExt as _, net::TcpStream};
use tokio_rustls::LazyConfigAcceptor;
use uuid::Uuid;

use super::server::Server;
use crate::{
    listen::Entrance,
    metrics::Refused,
    outside::{Outside, Way},
    peer::Peer,
};

/// First byte of a TLS client (RFC 8446 §5.1).
const HANDSHAKE: u8 = 22;
/// The fatal alert `unrecognized_name` (RFC 6066 §3): the client learns that it is the name that is wrong.
const UNRECOGNIZED_NAME: [u8; 7] = [21, 3, 3, 0, 2, 2, 112];

/// A client that has found its API.
#[derive(Debug)]
pub(super) struct Guest {
    pub(super) io: Io,
    pub(super) peer: Peer,
    /// What it sees of the cluster.
    pub(super) outside: Arc<Outside>,
    /// The broker it wants; `None` for any.
    pub(super) node: Option<i32>,
    /// The name it asked for; empty without TLS.
    pub(super) name: String,
}

impl Server {
    /// Greets a client as it expects where it came in.
    pub(super) async fn greet(
        &self,
        stream: std::net::TcpStream,
        remote: SocketAddr,
        entrance: &Entrance,
    ) -> Result<Guest, Refused> {
        let mut stream = TcpStream::from_std(stream).map_err(|_gone| Refused::Handshake)?;
        let ends = proxy_protocol::ends(&mut stream, remote, self.balancers.as_ref());
        let Ends { client, server } = ends.await.map_err(|error| match error {
            HeaderError::Io(_gone) => Refused::Handshake,
            HeaderError::Malformed => Refused::NoProxyHeader,
        })?;
        let peer = Peer {
            id: Uuid::new_v4().to_string().into(),
            remote: client,
            local: server,
            tls: None,
            client: KafkaClient::default(),
        };
        let (Entrance::Plain(place), Some(ports)) = (entrance, &self.ports) else {
            return self.shake(stream, peer).await;
        };
        let routes = self.live.load();
        let api = routes.api(place.api.as_str()).ok_or(Refused::UnknownName)?;
        let host = match &self.plain_host {
            Some(host) => host.clone(),
            None => Text::from_string(server.ip().to_canonical().to_string()),
        };
        let way = Way::Port {
            ports: Arc::clone(ports),
            host,
        };
        Ok(Guest {
            io: Io::Clear(stream),
            peer,
            outside: Arc::new(Outside {
                api: Arc::clone(api),
                way,
            }),
            node: place.node,
            name: String::new(),
        })
    }

    /// Reads the name the client asks for; only a known one gets a handshake.
    async fn shake(&self, stream: TcpStream, peer: Peer) -> Result<Guest, Refused> {
        let mut first = [0];
        let peeked = stream.peek(&mut first).await;
        if peeked.is_ok_and(|read| read == 1 && first != [HANDSHAKE]) {
            tracing::debug!(client = %peer.remote, "a Kafka client without TLS on the port with TLS");
            return Err(Refused::Clear);
        }
        let acceptor = LazyConfigAcceptor::new(Acceptor::default(), stream);
        let mut hello = acceptor.await.map_err(|_error| Refused::Handshake)?;
        let name = hello
            .client_hello()
            .server_name()
            .unwrap_or_default()
            .to_owned();
        let found = {
            let routes = self.live.load();
            let found = routes.find(&self.naming, &name);
            found.map(|(api, node)| (Arc::clone(api), node))
        };
        let Some((api, node)) = found else {
            tracing::debug!(client = %peer.remote, name, "no native API has this name");
            // The client may be gone already.
            let _ = hello.io.write_all(&UNRECOGNIZED_NAME).await;
            return Err(Refused::UnknownName);
        };
        let config = self.tls.as_ref().ok_or(Refused::Handshake)?.load_full();
        let stream = hello.into_stream(config).await;
        let stream = stream.map_err(|_error| Refused::Handshake)?;
        let verifier = self.client_verifier.as_deref().map(ArcSwap::load_full);
        let facts = TlsFacts::of(stream.get_ref().1, verifier.as_deref()).shared;
        if api.access.subscriptions.excludes(&facts) {
            return Err(Refused::Handshake);
        }
        Ok(Guest {
            io: Io::Tls(Box::new(stream.into())),
            peer: Peer {
                tls: Some(facts),
                ..peer
            },
            outside: Arc::new(Outside {
                api,
                way: Way::Name {
                    naming: Arc::clone(&self.naming),
                    port: self.port,
                },
            }),
            node,
            name,
        })
    }
}
