//! TCP APIs over real sockets and real TLS.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a test fails by panicking"
)]

mod analytics;
mod balancer;
mod discovery;
mod health;
mod shares;
mod stores;

use std::{
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use arc_swap::ArcSwap;
use rustls::{ClientConfig, RootCertStore, ServerConfig, crypto::CryptoProvider};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use serde_json::{Value, json};
use tidegate_edge_analytics::testing::Received;
use tidegate_edge_core::{
    access_log::{AccessLog, AccessLogTarget, AccessLogWriter},
    node::{NodeInfo, ServerIds},
    watch::EndpointWatcher,
};
use tidegate_edge_tcp::{
    LiveTcpConfig, Routes, TcpEdge, TcpLimits, TcpListenerConfig, TcpMetrics, TcpParts, compile,
};
use tidegate_model::{
    ApiId, ApiObject, ConfigSnapshot, Epoch, Revision, Secret, SharedObjects, TagSelector,
};
use tidegate_policy::budget::Budgets;
use tidegate_testkit::TEST_TIMEOUT;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpSocket, TcpStream},
};
use tokio_rustls::{TlsAcceptor, TlsConnector, client::TlsStream};

const BRIGHT: &str = "bright.side.force";
const DARK: &str = "dark.side.force";

struct Identity {
    certificate: CertificateDer<'static>,
    pem: String,
    server: ServerConfig,
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

fn identity(names: &[&str]) -> Identity {
    let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let made = rcgen::generate_simple_self_signed(names).unwrap();
    let certificate = made.cert.der().clone();
    let key = PrivateKeyDer::try_from(made.signing_key.serialize_der()).unwrap();
    let server = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certificate.clone()], key)
        .unwrap();
    Identity {
        certificate,
        pem: made.cert.pem(),
        server,
    }
}

fn api(id: &str, hosts: &[&str], target: &Value, shared: &Value) -> Value {
    json!({
        "id": id, "name": id, "apiVersion": "1.0", "definitionVersion": "4.0.0", "type": "proxy",
        "listeners": [{"type": "tcp", "hosts": hosts,
                       "entrypoints": [{"type": "tcp-proxy", "configuration": {}}]}],
        "endpointGroups": [{"name": "default-group", "type": "tcp-proxy", "sharedConfiguration": shared,
            "endpoints": [{"name": "default", "type": "tcp-proxy", "inheritConfiguration": true,
                           "configuration": {"target": target}}]}],
        "plans": [{"id": format!("{id}-open"), "name": "open", "status": "published",
                   "security": {"type": "key-less"}}]
    })
}

fn target(address: SocketAddr) -> Value {
    json!({"host": address.ip().to_string(), "port": address.port()})
}

fn compiled(definitions: Vec<Value>, previous: &Routes) -> (Routes, Vec<String>) {
    compiled_objects(definitions.into_iter().map(object).collect(), previous)
}

fn object(definition: Value) -> Arc<ApiObject> {
    Arc::new(ApiObject {
        id: ApiId::parse(definition["id"].as_str().unwrap()).unwrap(),
        environment: "default".to_owned(),
        definition: definition.into(),
        owner_group: None,
        messaging: None,
        groups: Default::default(),
        started: true,
        deployment_number: 1,
        deployed_ms: 0,
    })
}

fn compiled_objects(apis: Vec<Arc<ApiObject>>, previous: &Routes) -> (Routes, Vec<String>) {
    let snapshot = ConfigSnapshot {
        environment: "default".to_owned(),
        epoch: Epoch(1),
        revision: Revision(1),
        root: [0; 32],
        apis,
        subscriptions: Vec::new(),
        shared: SharedObjects::default(),
        api_key_pepper: Secret::new(Vec::new()),
    };
    let node = NodeInfo {
        id: "edge-1".to_owned(),
        tags: TagSelector::parse::<&str>(&[]).unwrap(),
        tenant: None,
        region: None,
        version: "test".to_owned(),
        system_proxy: None,
        token_rule: Default::default(),
        servers: ServerIds::default(),
        keys: Default::default(),
    };
    let (routes, rejected) = compile(&snapshot, previous, &node);
    let rejected = rejected
        .into_iter()
        .map(|rejected| format!("{} {}", rejected.path, rejected.message));
    (routes, rejected.collect())
}

struct Rig {
    edge: Option<TcpEdge>,
    /// The server `tcp`.
    address: SocketAddr,
    /// The server `internal`.
    internal: SocketAddr,
    live: Arc<LiveTcpConfig>,
    metrics: TcpMetrics,
    certificate: CertificateDer<'static>,
    log: Option<(tempfile::TempDir, AccessLogWriter)>,
    analytics: Received,
    _watch: EndpointWatcher,
}

impl Rig {
    fn start(definitions: Vec<Value>) -> Self {
        Self::behind(None, definitions)
    }

    /// Starts an edge behind load balancers that use the PROXY protocol.
    fn behind(balancers: Option<&str>, definitions: Vec<Value>) -> Self {
        Self::with(balancers, Budgets::default(), definitions)
    }

    fn with(balancers: Option<&str>, budgets: Budgets, definitions: Vec<Value>) -> Self {
        let Identity {
            certificate,
            server,
            ..
        } = identity(&[BRIGHT, DARK, "other.test"]);
        let (metrics, live) = (TcpMetrics::new(), Arc::new(LiveTcpConfig::new()));
        let tls = Arc::new(ArcSwap::from_pointee(server));
        let directory = tempfile::tempdir().unwrap();
        let target = AccessLogTarget::File(directory.path().join("access.log"));
        let (log, writer) = AccessLog::start(target).unwrap();
        let listeners = ["tcp", "internal"].map(|id| TcpListenerConfig {
            id: id.to_owned(),
            address: "127.0.0.1:0".parse().unwrap(),
            tls: Arc::clone(&tls),
            balancers: balancers.map(|balancers| balancers.parse().unwrap()),
        });
        let analytics = Received::default();
        let edge = TcpEdge::start(TcpParts {
            listeners: listeners.into(),
            live: Arc::clone(&live),
            metrics: metrics.clone(),
            access_log: Some(log),
            analytics: Some(analytics.collector()),
            edge_id: "edge-1".to_owned(),
            budgets,
            limits: TcpLimits {
                // Rejected connections are closed sooner.
                handshake_timeout: 2 * TEST_TIMEOUT,
                drain_timeout: TEST_TIMEOUT,
                retire_grace: Duration::from_millis(100),
                ..TcpLimits::default()
            },
            threads: 1,
        });
        let edge = edge.unwrap();
        let rig = Self {
            address: edge.addresses()[0].1,
            internal: edge.addresses()[1].1,
            edge: Some(edge),
            _watch: EndpointWatcher::start(vec![Arc::clone(&live) as Arc<_>]).unwrap(),
            live,
            metrics,
            certificate,
            analytics,
            log: Some((directory, writer)),
        };
        rig.swap(definitions);
        rig
    }

    /// Activates another configuration.
    fn swap(&self, definitions: Vec<Value>) {
        let (routes, rejected) = compiled(definitions, &self.live.load());
        assert_eq!(rejected, Vec::<String>::new());
        self.live.store(Arc::new(routes));
    }

    /// Stops the edge and reads what it wrote about connections.
    fn records(mut self) -> Vec<Value> {
        let (directory, writer) = self.log.take().unwrap();
        drop(self);
        std::thread::spawn(move || writer.join()).join().unwrap();
        let text = std::fs::read_to_string(directory.path().join("access.log")).unwrap();
        let lines = text.lines().map(|line| serde_json::from_str(line).unwrap());
        lines.collect()
    }

    async fn connect(&self, name: &'static str) -> std::io::Result<TlsStream<TcpStream>> {
        self.connect_to(self.address, name).await
    }

    async fn connect_to(
        &self,
        address: SocketAddr,
        name: &'static str,
    ) -> std::io::Result<TlsStream<TcpStream>> {
        self.handshake(TcpStream::connect(address).await?, name)
            .await
    }

    async fn handshake(
        &self,
        stream: TcpStream,
        name: &'static str,
    ) -> std::io::Result<TlsStream<TcpStream>> {
        let mut roots = RootCertStore::empty();
        roots.add(self.certificate.clone()).unwrap();
        let config = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        let connector = TlsConnector::from(Arc::new(config));
        connector
            .connect(ServerName::try_from(name).unwrap(), stream)
            .await
    }

    /// Waits until nothing is open: a connection that stays is a leak.
    async fn wait_until_closed(&self) {
        let deadline = Instant::now() + TEST_TIMEOUT;
        while self.metrics.open() > 0 {
            assert!(
                Instant::now() < deadline,
                "{} connections leaked",
                self.metrics.open()
            );
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
}

impl Drop for Rig {
    fn drop(&mut self) {
        if let Some(edge) = self.edge.take() {
            std::thread::spawn(move || edge.drain()).join().unwrap();
        }
    }
}

/// Reads a connection to its end, then responds with its name and what it read.
async fn upstream(name: &'static str, tls: Option<ServerConfig>) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let acceptor = tls.map(|config| TlsAcceptor::from(Arc::new(config)));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let acceptor = acceptor.clone();
            tokio::spawn(async move {
                match acceptor {
                    Some(acceptor) => {
                        if let Ok(stream) = acceptor.accept(stream).await {
                            respond(name, stream).await;
                        }
                    }
                    None => respond(name, stream).await,
                }
            });
        }
    });
    address
}

async fn respond(
    name: &str,
    mut stream: impl tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin,
) {
    let mut requested = String::new();
    if stream.read_to_string(&mut requested).await.is_ok() {
        let _ = stream
            .write_all(format!("{name}: {requested}").as_bytes())
            .await;
        let _ = stream.shutdown().await;
    }
}

async fn round_trip(rig: &Rig, name: &'static str, text: &str) -> String {
    send_and_read(rig.connect(name).await.unwrap(), text).await
}

/// Sends `text` and reads the reply.
async fn send_and_read(mut client: TlsStream<TcpStream>, text: &str) -> String {
    client.write_all(text.as_bytes()).await.unwrap();
    client.shutdown().await.unwrap();
    let mut reply = String::new();
    let read = tokio::time::timeout(TEST_TIMEOUT, client.read_to_string(&mut reply)).await;
    read.unwrap().unwrap();
    reply
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn routes_by_sni() {
    let (one, two) = (upstream("one", None).await, upstream("two", None).await);
    let rig = Rig::start(vec![
        api(
            "one",
            &[BRIGHT, "Dark.Side.Force"],
            &target(one),
            &json!({}),
        ),
        api("two", &["other.test"], &target(two), &json!({})),
    ]);
    assert_eq!(round_trip(&rig, BRIGHT, "hello").await, "one: hello");
    assert_eq!(round_trip(&rig, DARK, "hello").await, "one: hello");
    let long = "x".repeat(300_000);
    assert_eq!(
        round_trip(&rig, "other.test", &long).await,
        format!("two: {long}")
    );
    rig.wait_until_closed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn zero_timeout_means_none() {
    let one = upstream("one", None).await;
    let limits = json!({"tcp": {"connectTimeout": 0, "idleTimeout": 0}});
    let rig = Rig::start(vec![api("one", &[BRIGHT], &target(one), &limits)]);
    assert_eq!(round_trip(&rig, BRIGHT, "hello").await, "one: hello");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unknown_sni_gets_no_handshake() {
    let one = upstream("one", None).await;
    let rig = Rig::start(vec![api("one", &[BRIGHT], &target(one), &json!({}))]);
    assert!(rig.connect(DARK).await.is_err());
    let mut clear = TcpStream::connect(rig.address).await.unwrap();
    clear.write_all(b"GET / HTTP/1.1\r\n\r\n").await.unwrap();
    let mut received = Vec::new();
    let read = tokio::time::timeout(TEST_TIMEOUT, clear.read_to_end(&mut received)).await;
    assert!(read.is_ok(), "the edge closes the connection");
    rig.wait_until_closed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_secured_endpoint_is_checked_and_spoken_to_in_tls() {
    let Identity { pem, server, .. } = identity(&["localhost"]);
    let secure = upstream("secure", Some(server)).await;
    let target = json!({"host": "localhost", "port": secure.port(), "secured": true});
    let trusting = json!({"ssl": {"trustStore": {"type": "PEM", "content": pem}}});
    let quick = json!({"tcp": {"reconnectAttempts": 0}});
    let rig = Rig::start(vec![
        api("trusting", &[BRIGHT], &target, &trusting),
        api("doubting", &[DARK], &target, &quick),
    ]);
    assert_eq!(round_trip(&rig, BRIGHT, "hello").await, "secure: hello");
    let mut client = rig.connect(DARK).await.unwrap();
    let mut received = Vec::new();
    let read = tokio::time::timeout(TEST_TIMEOUT, client.read_to_end(&mut received)).await;
    assert!(
        read.is_ok() && received.is_empty(),
        "an unknown certificate gets nothing"
    );
    rig.wait_until_closed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_endpoint_that_comes_back_is_tried_again() {
    let (socket, address) = unused_address();
    let patient = json!({"tcp": {"reconnectAttempts": 20, "reconnectInterval": 500}});
    let rig = Rig::start(vec![api("one", &[BRIGHT], &target(address), &patient)]);
    let mut client = rig.connect(BRIGHT).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    let listener = socket.listen(16).unwrap();
    let (mut stream, _) = tokio::time::timeout(TEST_TIMEOUT, listener.accept())
        .await
        .unwrap()
        .unwrap();
    client.write_all(b"late").await.unwrap();
    let mut requested = [0; 4];
    stream.read_exact(&mut requested).await.unwrap();
    assert_eq!(&requested, b"late");
    drop((client, stream));
    rig.wait_until_closed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_connection_ends_at_its_limit_and_a_stop_waits_for_the_others() {
    let one = upstream("one", None).await;
    let idle = json!({"tcp": {"idleTimeout": 100}});
    let mut rig = Rig::start(vec![
        api("idle", &[BRIGHT], &target(one), &idle),
        api("calm", &[DARK], &target(one), &json!({})),
    ]);
    let mut client = rig.connect(BRIGHT).await.unwrap();
    let read = tokio::time::timeout(TEST_TIMEOUT, client.read_to_end(&mut Vec::new())).await;
    assert!(read.is_ok(), "idle connections end");
    let mut calm = rig.connect(DARK).await.unwrap();
    let edge = rig.edge.take().unwrap();
    let drained = std::thread::spawn(move || edge.drain());
    // Soon nothing new is taken.
    while rig.connect(DARK).await.is_ok() {}
    calm.write_all(b"last").await.unwrap();
    calm.shutdown().await.unwrap();
    let mut reply = String::new();
    calm.read_to_string(&mut reply).await.unwrap();
    assert_eq!(reply, "one: last");
    assert!(drained.join().unwrap(), "in time");
}

#[test]
fn rejects_only_the_invalid_api_with_path() {
    let address = json!({"host": "127.0.0.1", "port": 1});
    let proxied = json!({"proxy": {"enabled": true, "useSystemProxy": true}});
    let mut stopped_plan = api("staging", &["staging.test"], &address, &json!({}));
    stopped_plan["plans"][0]["status"] = json!("staging");
    let definitions = vec![
        api("good", &[BRIGHT], &address, &json!({})),
        api("same", &[BRIGHT], &address, &json!({})),
        api(
            "bad-host",
            &["a.test"],
            &json!({"host": "a b", "port": 1}),
            &json!({}),
        ),
        api("no-port", &["b.test"], &json!({"host": "a"}), &json!({})),
        api("proxied", &["c.test"], &address, &proxied),
        stopped_plan,
    ];
    let (routes, rejected) = compiled(definitions, &Routes::default());
    assert_eq!(
        routes.find("tcp", "BRIGHT.side.force").unwrap().id.as_str(),
        "good"
    );
    for name in ["a.test", "b.test", "c.test", "staging.test"] {
        assert!(routes.find("tcp", name).is_none(), "{name}");
    }
    assert_eq!(rejected.len(), 4, "{rejected:?}");
    assert!(rejected[0].contains("belongs to API good"), "{rejected:?}");
    assert!(
        rejected[2].starts_with("endpointGroups[0].endpoints[0].configuration.target.port"),
        "{rejected:?}"
    );
}

#[test]
fn an_api_that_did_not_change_is_kept_and_gets_back_a_name_that_is_free_again() {
    let address = json!({"host": "127.0.0.1", "port": 1});
    let holder = object(api("a-holder", &[BRIGHT], &address, &json!({})));
    let waiting = object(api("waiting", &[BRIGHT, DARK], &address, &json!({})));
    let both = vec![holder, Arc::clone(&waiting)];
    let (first, rejected) = compiled_objects(both, &Routes::default());
    assert_eq!(rejected.len(), 1, "{rejected:?}");
    let (second, rejected) = compiled_objects(vec![waiting], &first);
    assert_eq!(rejected, Vec::<String>::new());
    let kept = first.api("waiting").unwrap();
    for name in [BRIGHT, DARK] {
        let found = second.find("tcp", name).unwrap();
        assert!(Arc::ptr_eq(found, kept), "{name}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_name_belongs_to_an_api_on_its_servers_only() {
    let (one, two) = (upstream("one", None).await, upstream("two", None).await);
    let on = |id: &str, server: &str, address| {
        let mut api = api(id, &[BRIGHT], &target(address), &json!({}));
        api["listeners"][0]["servers"] = json!([server]);
        api
    };
    let rig = Rig::start(vec![on("one", "tcp", one), on("two", "internal", two)]);
    assert_eq!(round_trip(&rig, BRIGHT, "hello").await, "one: hello");
    let mut client = rig.connect_to(rig.internal, BRIGHT).await.unwrap();
    client.write_all(b"hello").await.unwrap();
    client.shutdown().await.unwrap();
    let mut reply = String::new();
    client.read_to_string(&mut reply).await.unwrap();
    assert_eq!(reply, "two: hello");
}

/// Returns an address that refuses connections and stays reserved while the socket is held.
fn unused_address() -> (TcpSocket, SocketAddr) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = socket.local_addr().unwrap();
    (socket, address)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_endpoint_takes_over_for_one_that_is_gone() {
    let ((_socket, gone), spare) = (unused_address(), upstream("spare", None).await);
    let quick = json!({"tcp": {"reconnectAttempts": 0}});
    let mut failing = api("one", &[BRIGHT], &target(gone), &quick);
    let mut second = failing["endpointGroups"][0]["endpoints"][0].clone();
    second["name"] = json!("spare");
    second["secondary"] = json!(true);
    second["configuration"]["target"] = target(spare);
    failing["endpointGroups"][0]["endpoints"]
        .as_array_mut()
        .unwrap()
        .push(second);
    let rig = Rig::start(vec![failing]);
    for _ in 0..3 {
        assert_eq!(round_trip(&rig, BRIGHT, "hello").await, "spare: hello");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_version_keeps_connections_and_an_undeployment_ends_them_after_a_grace() {
    let one = upstream("one", None).await;
    let definition = || api("one", &[BRIGHT], &target(one), &json!({}));
    let rig = Rig::start(vec![definition()]);
    let mut kept = rig.connect(BRIGHT).await.unwrap();
    rig.swap(vec![definition()]);
    tokio::time::sleep(Duration::from_millis(300)).await;
    kept.write_all(b"still here").await.unwrap();
    kept.shutdown().await.unwrap();
    let mut reply = String::new();
    kept.read_to_string(&mut reply).await.unwrap();
    assert_eq!(reply, "one: still here");
    let mut open = rig.connect(BRIGHT).await.unwrap();
    open.write_all(b"half a question").await.unwrap();
    rig.swap(Vec::new());
    assert!(rig.connect(BRIGHT).await.is_err(), "nothing new is taken");
    let read = tokio::time::timeout(TEST_TIMEOUT, open.read_to_end(&mut Vec::new())).await;
    assert!(read.is_ok(), "the connection ends");
    rig.wait_until_closed().await;
    let records = rig.records();
    let logged: Vec<(&str, u64, u64)> = records
        .iter()
        .map(|record| {
            let number = |name: &str| record[name].as_u64().unwrap();
            let key = record["error-key"].as_str().unwrap_or_default();
            (
                key,
                number("request-content-length"),
                number("response-content-length"),
            )
        })
        .collect();
    assert_eq!(logged, [("", 10, 15), ("TCP_API_UNDEPLOYED", 15, 0)]);
    let first = &records[0];
    assert_eq!(first["endpoint"], json!(format!("tcp://{one}")));
    assert_eq!(
        (&first["host"], &first["api-id"]),
        (&json!(BRIGHT), &json!("one"))
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connects_through_configured_socks_proxy() {
    let one = upstream("one", None).await;
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = proxy.local_addr().unwrap();
    // SOCKS 5 without authentication (RFC 1928), one connection.
    let served = tokio::spawn(async move {
        let (mut client, _) = proxy.accept().await.unwrap();
        let mut greeting = [0; 2];
        client.read_exact(&mut greeting).await.unwrap();
        let mut methods = vec![0; greeting[1].into()];
        client.read_exact(&mut methods).await.unwrap();
        client.write_all(&[5, 0]).await.unwrap();
        let mut request = [0; 10];
        client.read_exact(&mut request).await.unwrap();
        let port = u16::from_be_bytes([request[8], request[9]]);
        let mut endpoint = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        client
            .write_all(&[5, 0, 0, 1, 0, 0, 0, 0, 0, 0])
            .await
            .unwrap();
        let _ = tokio::io::copy_bidirectional(&mut client, &mut endpoint).await;
        request[..4].to_vec()
    });
    let shared = json!({"proxy": {"enabled": true, "type": "SOCKS5",
                                  "host": "127.0.0.1", "port": address.port()}});
    let rig = Rig::start(vec![api("one", &[BRIGHT], &target(one), &shared)]);
    assert_eq!(round_trip(&rig, BRIGHT, "hello").await, "one: hello");
    assert_eq!(
        served.await.unwrap(),
        [5, 1, 0, 1],
        "CONNECT to an IPv4 address"
    );
}
