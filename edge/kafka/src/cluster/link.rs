//! One connection to a broker.

use std::{io, sync::Arc, time::Duration};

use bytes::Bytes;
use rustls_pki_types::ServerName;
use tidegate_edge_transport::io::{Io, long_lived};
use tidegate_kafka_codec::Frame;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::state::{Address, Cluster};
use crate::{
    frames::{FrameError, Frames, Outbox},
    login::Ask,
    streams::{Sink, Source, split},
};

/// Time for one attempt, the TLS handshake included.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for an answer to a question of the edge itself.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest frame of a broker: a response to Fetch is as long as the first batch in it, whatever limits say.
const RESPONSE_BYTES_MAX: usize = i32::MAX as usize;

/// A connection to a broker.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) address: Address,
    pub(crate) responses: Frames<Source>,
    pub(crate) requests: Sink,
}

/// A connection to a broker that is made when it is needed first.
#[derive(Debug)]
pub(crate) struct Dial<'c> {
    cluster: &'c Cluster,
    /// The broker; `None` for any.
    pub(crate) node: Option<i32>,
    link: Option<Link>,
}

/// Why a broker was not reached.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectError {
    #[error("no broker is known")]
    Unknown,
    #[error("no connection to {host}:{port}: {source}")]
    Io {
        host: Arc<str>,
        port: u16,
        #[source]
        source: io::Error,
    },
}

impl<'c> Dial<'c> {
    pub(crate) fn new(cluster: &'c Cluster, node: Option<i32>) -> Self {
        Self {
            cluster,
            node,
            link: None,
        }
    }

    /// The connection, which is made now if nobody has needed it.
    pub(crate) async fn link(self) -> Result<Link, ConnectError> {
        match self.link {
            Some(link) => Ok(link),
            None => Link::open(self.cluster, self.node).await,
        }
    }
}

impl Ask for Dial<'_> {
    async fn ask(&mut self, request: Frame) -> io::Result<Bytes> {
        let link = match self.link.take() {
            Some(link) => link,
            None => Link::open(self.cluster, self.node)
                .await
                .map_err(io::Error::other)?,
        };
        self.link.insert(link).ask(request).await
    }
}

impl Link {
    /// Connects to a broker, or to any one that answers.
    pub(crate) async fn open(cluster: &Cluster, node: Option<i32>) -> Result<Self, ConnectError> {
        let mut failure = ConnectError::Unknown;
        for address in cluster.addresses(node).await {
            match Self::reach(cluster, address).await {
                Ok(link) => {
                    if !cluster.brokers.lock().is_asked(&link.address) {
                        // It is new or was away, and may be another version now.
                        cluster.wanted.notify_one();
                    }
                    return Ok(link);
                }
                Err(error) => {
                    tracing::debug!(%error, "broker not reached");
                    failure = error;
                }
            }
        }
        // It may have moved.
        cluster.wanted.notify_one();
        Err(failure)
    }

    /// Connects to the broker at an address.
    pub(super) async fn reach(cluster: &Cluster, address: Address) -> Result<Self, ConnectError> {
        let connected = Self::connect(cluster, &address).await;
        let mut brokers = cluster.brokers.lock();
        match connected {
            Ok(stream) => {
                brokers.reached(&address);
                let (read, write) = split(stream);
                Ok(Self {
                    address,
                    responses: Frames::new(read, RESPONSE_BYTES_MAX),
                    requests: write,
                })
            }
            Err(source) => {
                let is_news = brokers.missed(&address);
                let (host, port) = address;
                if is_news {
                    // Often only those of the definition are reached, and not the brokers where they say that they are.
                    tracing::warn!(error = %source, %host, port, "a Kafka broker is not reached");
                }
                Err(ConnectError::Io { host, port, source })
            }
        }
    }

    async fn connect(cluster: &Cluster, address: &Address) -> io::Result<Io> {
        let connecting = async {
            let (host, port) = address;
            let stream = TcpStream::connect((&**host, *port)).await?;
            long_lived(&stream)?;
            let Some(certificates) = &cluster.certificates else {
                return Ok(Io::Clear(stream));
            };
            let name = ServerName::try_from(host.as_ref().to_owned());
            let name = name.map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
            let connector = TlsConnector::from(certificates.shown());
            let stream = connector.connect(name, stream).await?;
            Ok::<_, io::Error>(Io::Tls(Box::new(stream.into())))
        };
        let connected = tokio::time::timeout(CONNECT_TIMEOUT, connecting).await;
        connected.unwrap_or_else(|_elapsed| Err(io::ErrorKind::TimedOut.into()))
    }
}

impl Ask for Link {
    async fn ask(&mut self, request: Frame) -> io::Result<Bytes> {
        let asking = async {
            let mut outbox = Outbox::default();
            outbox.push(request);
            outbox.send(&mut self.requests, ANSWER_TIMEOUT).await?;
            let answer = self.responses.next().await.map_err(|error| match error {
                FrameError::Io(error) => error,
                other => io::Error::new(io::ErrorKind::InvalidData, other),
            })?;
            answer.ok_or_else(|| io::Error::from(io::ErrorKind::UnexpectedEof))
        };
        let answered = tokio::time::timeout(ANSWER_TIMEOUT, asking).await;
        answered.unwrap_or_else(|_elapsed| Err(io::ErrorKind::TimedOut.into()))
    }
}
