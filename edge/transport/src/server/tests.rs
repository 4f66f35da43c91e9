//! Tests of a batched response on a connection whose buffers cannot hold it.

use std::{net::SocketAddr, rc::Rc, sync::Arc, time::Duration};

use arc_swap::ArcSwap;
use http::{HeaderValue, StatusCode, header::LINK};
use rustls::{ServerConfig, crypto::aws_lc_rs};
use tidegate_testkit::HANG_TIMEOUT;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpSocket, TcpStream},
    sync::Notify,
};
use tokio_rustls::TlsConnector;
use tokio_util::sync::CancellationToken;

use super::{ConnectionInfo, Handler, Limits, Listeners, Rejection, Reply, accept::Balancers, run};
use crate::{
    body::Body,
    message::{Request, Response},
    runtime::runtime,
    upstream::{TlsOptions, Verification, plain_client_config},
};

const REQUEST: &[u8] = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n";

/// Small enough for a batch, and more than the smallest buffers of two sockets hold.
const FIELD_BYTES: usize = 15 * 1024;

/// Handler with a large response header; notifies when the connection has closed.
struct LargeHeadHandler(Rc<Notify>);

impl Handler for LargeHeadHandler {
    async fn handle(&self, _: Request, _: &Rc<ConnectionInfo>) -> Reply {
        let mut response = Response::new(StatusCode::OK, Body::full("end"));
        let long = HeaderValue::from_bytes(&[b'a'; FIELD_BYTES]).unwrap();
        response.headers.set(LINK, long);
        Reply::Response(Box::new(response))
    }

    fn rejected(&self, _: Rejection) {}

    fn connection_changed(&self, opened: bool) {
        if !opened {
            self.0.notify_one();
        }
    }
}

/// A listener whose connections have the smallest buffer for sending.
fn narrow_listener() -> (TcpListener, SocketAddr) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_send_buffer_size(1).unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = socket.local_addr().unwrap();
    (socket.listen(1).unwrap(), address)
}

/// A client with the smallest buffer for receiving.
async fn narrow_client(address: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(1).unwrap();
    socket.connect(address).await.unwrap()
}

/// A client that has sent a request and has the first response byte waiting unread.
struct Stalled {
    client: TcpStream,
    closed: Rc<Notify>,
    drain: CancellationToken,
}

impl Stalled {
    async fn begin(limits: Limits) -> Stalled {
        let (server, address) = narrow_listener();
        let listeners = Listeners {
            dynamic: None,
            http: Some(server),
            https: None,
            balancers: Balancers::default(),
            client_verifier: None,
        };
        let (closed, drain) = (Rc::new(Notify::new()), CancellationToken::new());
        let handler = LargeHeadHandler(Rc::clone(&closed));
        tokio::task::spawn_local(run(handler, limits, listeners, drain.clone()));
        let mut client = narrow_client(address).await;
        client.write_all(REQUEST).await.unwrap();
        client.peek(&mut [0]).await.unwrap();
        Stalled {
            client,
            closed,
            drain,
        }
    }

    /// Counts the complete responses until the connection closes.
    async fn count_responses(mut self) -> usize {
        let mut text = String::new();
        self.client.read_to_string(&mut text).await.unwrap();
        text.matches("\r\n\r\nend").count()
    }
}

fn in_time(test: impl Future<Output = ()>) {
    let limited = async { tokio::time::timeout(HANG_TIMEOUT, test).await };
    runtime().unwrap().block_on(limited).unwrap();
}

#[test]
fn batched_response_completes_before_next() {
    in_time(async {
        let mut stalled = Stalled::begin(Limits::default()).await;
        let last = b"GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
        stalled.client.write_all(last).await.unwrap();
        assert_eq!(stalled.count_responses().await, 2);
    });
}

#[test]
fn batched_response_survives_half_close_and_drain() {
    in_time(async {
        let mut stalled = Stalled::begin(Limits::default()).await;
        stalled.client.shutdown().await.unwrap();
        assert_eq!(stalled.count_responses().await, 1);
        let stalled = Stalled::begin(Limits::default()).await;
        stalled.drain.cancel();
        assert_eq!(stalled.count_responses().await, 1);
    });
}

#[test]
fn stalled_client_hits_write_timeout() {
    in_time(async {
        let limits = Limits {
            write_timeout: Duration::from_millis(100),
            idle_timeout: 2 * HANG_TIMEOUT,
            ..Limits::default()
        };
        let stalled = Stalled::begin(limits).await;
        stalled.closed.notified().await;
        assert_eq!(stalled.count_responses().await, 0);
    });
}

/// TLS takes all of it at once, and keeps what the socket does not.
#[test]
fn batched_response_completes_over_tls() {
    in_time(async {
        let made = rcgen::generate_simple_self_signed(["a".to_owned()]).unwrap();
        let key = made.signing_key.serialize_der().try_into().unwrap();
        let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
        let config = config.with_safe_default_protocol_versions().unwrap();
        let config = config.with_no_client_auth();
        let config = config
            .with_single_cert(vec![made.cert.into()], key)
            .unwrap();
        let (server, address) = narrow_listener();
        let listeners = Listeners {
            dynamic: None,
            http: None,
            https: Some((server, Arc::new(ArcSwap::from_pointee(config)))),
            balancers: Balancers::default(),
            client_verifier: None,
        };
        let limits = Limits {
            idle_timeout: 2 * HANG_TIMEOUT,
            ..Limits::default()
        };
        let serving = run(
            LargeHeadHandler(Rc::default()),
            limits,
            listeners,
            CancellationToken::new(),
        );
        tokio::task::spawn_local(serving);

        let trusting = TlsOptions {
            verification: Verification::TrustAll,
            ..TlsOptions::default()
        };
        let connector = TlsConnector::from(plain_client_config(&trusting).unwrap());
        let client = connector.connect("a".try_into().unwrap(), narrow_client(address).await);
        let mut client = client.await.unwrap();
        client.write_all(REQUEST).await.unwrap();
        let mut response = Vec::new();
        while !response.ends_with(b"\r\n\r\nend") {
            assert_ne!(client.read_buf(&mut response).await.unwrap(), 0);
        }
    });
}
