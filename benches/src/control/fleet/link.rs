//! A minimal gRPC client for the stream of one edge: HTTP/2 over mutual TLS, without a task of its own.

use std::net::SocketAddr;

use anyhow::{Context as _, bail, ensure};
use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use h2::{
    RecvStream, SendStream,
    client::{Connection, SendRequest},
};
use http::{Request, StatusCode, header};
use prost::Message as _;
use rustls::pki_types::ServerName;
use tidegate_identity::NODE_HOST;
use tidegate_proto::sync::v1::{
    EdgeMessage, NodeMessage, edge_message, node_message, sync_service_server::SERVICE_NAME,
};
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, client::TlsStream};

/// HTTP/2 window: as much as a node sends before it waits for credit.
const WINDOW_BYTES: u32 = tidegate_sync::limits::CREDIT_BYTES;
/// Length of the gRPC prefix of a message: a flag for compression, and the message length.
const PREFIX_BYTES: usize = 5;

/// Connects an edge to its node.
pub(super) struct Dialer {
    pub(super) address: SocketAddr,
    /// With the certificate of the edge.
    pub(super) tls: TlsConnector,
}

/// The connection, which makes progress only while it is polled.
pub(super) type Driver = Connection<TlsStream<TcpStream>, Bytes>;

/// Both directions of a stream.
pub(super) struct Stream {
    outbox: SendStream<Bytes>,
    inbound: RecvStream,
    /// Received bytes of an incomplete message.
    unread: BytesMut,
}

impl Dialer {
    /// Connects.
    pub(super) async fn connect(&self) -> anyhow::Result<(SendRequest<Bytes>, Driver)> {
        let stream = TcpStream::connect(self.address).await?;
        stream.set_nodelay(true)?;
        let host = ServerName::try_from(NODE_HOST)?;
        let stream = self.tls.connect(host, stream).await?;
        let mut http = h2::client::Builder::new();
        http.initial_window_size(WINDOW_BYTES)
            .initial_connection_window_size(WINDOW_BYTES)
            .enable_push(false);
        Ok(http.handshake(stream).await?)
    }
}

impl Stream {
    /// Opens the stream with the first message of the edge.
    pub(super) async fn open(
        requests: SendRequest<Bytes>,
        hello: edge_message::Kind,
    ) -> anyhow::Result<Self> {
        let request = Request::post(format!("https://{NODE_HOST}/{SERVICE_NAME}/Stream"))
            .header(header::CONTENT_TYPE, "application/grpc")
            .header(header::TE, "trailers")
            .body(())?;
        let (response, mut outbox) = requests.ready().await?.send_request(request, false)?;
        outbox.send_data(encode(hello), false)?;
        let response = response.await?;
        ensure!(response.status() == StatusCode::OK, "{response:?}");
        Ok(Self {
            outbox,
            inbound: response.into_body(),
            unread: BytesMut::new(),
        })
    }

    /// Sends a message. All of them are small, so flow control is ignored.
    pub(super) fn send(&mut self, message: edge_message::Kind) -> anyhow::Result<()> {
        Ok(self.outbox.send_data(encode(message), false)?)
    }

    /// Waits for the next message and returns it with its length. Cancel safe.
    pub(super) async fn next(&mut self) -> anyhow::Result<(node_message::Kind, usize)> {
        loop {
            if let Some((head, rest)) = self.unread.split_first_chunk::<PREFIX_BYTES>() {
                let [_, length @ ..] = *head;
                let length = usize::try_from(u32::from_be_bytes(length))?;
                if rest.len() >= length {
                    self.unread.advance(PREFIX_BYTES);
                    let message = NodeMessage::decode(self.unread.split_to(length).freeze())?;
                    return Ok((message.kind.context("an empty message")?, length));
                }
            }
            let Some(data) = self.inbound.data().await else {
                bail!("the node ended the stream");
            };
            let data = data?;
            self.inbound.flow_control().release_capacity(data.len())?;
            self.unread.extend_from_slice(&data);
        }
    }
}

fn encode(message: edge_message::Kind) -> Bytes {
    let message = EdgeMessage {
        kind: Some(message),
    };
    let mut bytes = BytesMut::with_capacity(PREFIX_BYTES + message.encoded_len());
    // Not compressed.
    bytes.put_u8(0);
    bytes.put_u32(u32::try_from(message.encoded_len()).unwrap_or(u32::MAX));
    // The buffer has room for it.
    let _ = message.encode(&mut bytes);
    bytes.freeze()
}
