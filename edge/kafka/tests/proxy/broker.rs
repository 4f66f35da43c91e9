//! A scripted broker, so that tests see every byte.

use std::{
    io,
    net::SocketAddr,
    sync::{Arc, Mutex},
};

use bytes::{BufMut as _, Bytes, BytesMut};
use tidegate_kafka_codec::{
    ApiKey, Direction, Frame, RequestHead, Struct, Value, layout, response, schema,
};
use tidegate_testkit::TEST_TIMEOUT;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::mpsc,
    task::JoinHandle,
};

/// A broker, by default alone in its cluster. It handles the edge's metadata requests itself, and
/// passes client connections to the test.
pub(crate) struct Broker {
    pub(crate) address: SocketAddr,
    pub(crate) about: Arc<Mutex<BrokerMetadata>>,
    connections: mpsc::UnboundedReceiver<FrameStream>,
    accepting: JoinHandle<()>,
}

/// Metadata that the broker reports.
#[derive(Clone)]
pub(crate) struct BrokerMetadata {
    pub(crate) brokers: Vec<(i64, SocketAddr)>,
    /// Highest supported version of any request.
    pub(crate) newest: i16,
    pub(crate) cluster_id: &'static str,
}

/// One end of a connection, frame by frame.
pub(crate) struct FrameStream(pub(crate) TcpStream);

impl FrameStream {
    pub(crate) async fn connect(address: SocketAddr) -> Self {
        Self(TcpStream::connect(address).await.unwrap())
    }

    pub(crate) async fn send(&mut self, content: &[u8]) {
        let mut frame = BytesMut::new();
        frame.put_u32(u32::try_from(content.len()).unwrap());
        frame.put_slice(content);
        self.0.write_all(&frame).await.unwrap();
    }

    /// The next frame; `None` if the peer has closed the connection.
    pub(crate) async fn receive(&mut self) -> Option<Bytes> {
        receive(&mut self.0).await
    }

    pub(crate) async fn send_frame(&mut self, frame: Frame) {
        self.send(&frame.content()).await;
    }
}

/// See [`FrameStream::receive`].
pub(crate) async fn receive(from: &mut (impl AsyncRead + Unpin)) -> Option<Bytes> {
    let receiving = async {
        let length = match from.read_u32().await {
            Ok(length) => length,
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return None,
            Err(error) if error.kind() == io::ErrorKind::ConnectionReset => return None,
            Err(error) => panic!("{error}"),
        };
        let mut content = vec![0; length.try_into().unwrap()];
        from.read_exact(&mut content).await.unwrap();
        Some(content.into())
    };
    let received = tokio::time::timeout(TEST_TIMEOUT, receiving).await;
    received.expect("a frame, or the end, in time")
}

impl Broker {
    pub(crate) async fn start() -> Self {
        Self::on(TcpListener::bind("127.0.0.1:0").await.unwrap())
    }

    /// One at an address that is known already.
    pub(crate) fn on(listener: TcpListener) -> Self {
        let address = listener.local_addr().unwrap();
        let about = Arc::new(Mutex::new(BrokerMetadata {
            brokers: vec![(7, address)],
            newest: i16::MAX,
            cluster_id: "scripted",
        }));
        let (sender, connections) = mpsc::unbounded_channel();
        let known = Arc::clone(&about);
        let accepting = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve_connection(
                    FrameStream(stream),
                    Arc::clone(&known),
                    sender.clone(),
                ));
            }
        });
        Self {
            address,
            about,
            connections,
            accepting,
        }
    }

    /// Closes its port.
    pub(crate) async fn stop(self) {
        self.accepting.abort();
        self.accepting.await.unwrap_err();
    }

    /// The next connection that an edge made for a client.
    pub(crate) async fn accept(&mut self) -> FrameStream {
        let next = tokio::time::timeout(TEST_TIMEOUT, self.connections.recv()).await;
        next.expect("a connection in time").unwrap()
    }
}

/// Serves the edge's metadata refresh. A connection that starts with anything else belongs to a
/// client.
async fn serve_connection(
    mut wire: FrameStream,
    about: Arc<Mutex<BrokerMetadata>>,
    clients: mpsc::UnboundedSender<FrameStream>,
) {
    let mut first = [0; 6];
    let Ok(6) = wire.0.peek(&mut first).await else {
        return;
    };
    if i16::from_be_bytes([first[4], first[5]]) != ApiKey::API_VERSIONS.0 {
        let _ = clients.send(wire);
        return;
    }
    while let Some(frame) = wire.receive().await {
        let head = RequestHead::read(&frame).unwrap();
        let about = about.lock().unwrap().clone();
        let body = match head.key {
            ApiKey::API_VERSIONS => versions(head.version, &about),
            ApiKey::METADATA => {
                let mut body = metadata_of(head.version, &about.brokers);
                body.set("ClusterId", Value::from(about.cluster_id.to_owned()));
                body
            }
            ApiKey::DESCRIBE_CONFIGS => configuration(head.version),
            other => panic!("unexpected request from the edge: {other}"),
        };
        wire.send_frame(response(head.key, head.version, head.correlation, &body))
            .await;
    }
}

/// An element for an array of a structure.
pub(crate) fn element(body: &Struct, list: &str) -> Struct {
    let layout = body.layout();
    let field = &layout.fields()[layout.position(list).unwrap()];
    Struct::blank(field.shape.layout().unwrap())
}

fn versions(version: i16, about: &BrokerMetadata) -> Struct {
    let layout = layout(Direction::Response, ApiKey::API_VERSIONS, version).unwrap();
    let mut body = Struct::blank(layout);
    let keys = schema::api_keys().map(|key| {
        let mut one = element(&body, "ApiKeys");
        let (first, last) = schema::versions(key).unwrap();
        // As brokers advertise it, though they support none before 3.
        let first = if key == ApiKey::PRODUCE { 0 } else { first };
        one.set("ApiKey", Value::Int(key.0.into()));
        one.set("MinVersion", Value::Int(first.into()));
        one.set(
            "MaxVersion",
            Value::Int(last.min(about.newest).max(first).into()),
        );
        Value::Struct(one)
    });
    let keys = keys.collect();
    body.set("ApiKeys", Value::List(keys));
    body
}

/// The configuration of a broker that auto-creates topics.
fn configuration(version: i16) -> Struct {
    let layout = layout(Direction::Response, ApiKey::DESCRIBE_CONFIGS, version).unwrap();
    let mut body = Struct::blank(layout);
    let mut result = element(&body, "Results");
    let mut setting = element(&result, "Configs");
    setting.set("Name", Value::from("auto.create.topics.enable".to_owned()));
    setting.set("Value", Value::from("true".to_owned()));
    result.set("Configs", Value::List(vec![Value::Struct(setting)]));
    body.set("Results", Value::List(vec![Value::Struct(result)]));
    body
}

/// Metadata of a cluster with one broker, number 7, and no topics.
pub(crate) fn metadata(version: i16, address: SocketAddr) -> Struct {
    metadata_of(version, &[(7, address)])
}

/// Returns a metadata response with the given brokers.
pub(crate) fn metadata_of(version: i16, brokers: &[(i64, SocketAddr)]) -> Struct {
    let layout = layout(Direction::Response, ApiKey::METADATA, version).unwrap();
    let mut body = Struct::blank(layout);
    let brokers = brokers.iter().map(|(node, address)| {
        let mut broker = element(&body, "Brokers");
        broker.set("NodeId", Value::Int(*node));
        broker.set("Host", Value::from(address.ip().to_string()));
        broker.set("Port", Value::Int(address.port().into()));
        Value::Struct(broker)
    });
    let brokers = brokers.collect();
    body.set("Brokers", Value::List(brokers));
    body.set("Topics", Value::List(Vec::new()));
    body.set("ControllerId", Value::Int(7));
    body.set("ClusterId", Value::from("scripted".to_owned()));
    body
}
