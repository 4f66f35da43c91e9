//! Websockets over a stream of HTTP/2 (RFC 8441): the endpoint sees the handshake of HTTP/1.

use std::io::{Read as _, Write as _};

use aws_lc_rs::digest;
use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use http::{Method, Request, Response, StatusCode};
use http_body_util::Empty;
use hyper::{body::Incoming, client::conn::http2::SendRequest, ext::Protocol};
use hyper_util::rt::{TokioExecutor, TokioIo};
use serde_json::json;
use tidegate_edge_testkit::definition::{api, key_plan};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

use crate::{edge::Edge, http2::run, upstream::Upstream};

/// A masked text frame "Hello" (RFC 6455 §5.7).
const FRAME: [u8; 11] = [
    0x81, 0x85, 0x37, 0xfa, 0x21, 0x3d, 0x7f, 0x9f, 0x4d, 0x51, 0x58,
];

async fn connect(edge: &Edge) -> SendRequest<Empty<Bytes>> {
    let stream = TcpStream::connect(edge.address).await.unwrap();
    let (mut sender, connection) =
        hyper::client::conn::http2::handshake(TokioExecutor::new(), TokioIo::new(stream))
            .await
            .unwrap();
    tokio::spawn(connection);
    sender.ready().await.unwrap();
    sender
}

async fn open(
    sender: &mut SendRequest<Empty<Bytes>>,
    protocol: &'static str,
) -> Response<Incoming> {
    let request = Request::builder()
        .method(Method::CONNECT)
        .uri("http://gateway.test/chat?room=1")
        .extension(Protocol::from_static(protocol))
        .header("sec-websocket-version", "13")
        .header("sec-websocket-protocol", "chat")
        .body(Empty::new())
        .unwrap();
    // The server's settings, which allow this, may not be here yet.
    loop {
        match sender.send_request(request.clone()).await {
            Ok(response) => return response,
            Err(error) if error.is_user() => tokio::task::yield_now().await,
            Err(error) => panic!("{error:?}"),
        }
    }
}

/// Computes `Sec-WebSocket-Accept` for a key (RFC 6455 §1.3).
fn accept(key: &str) -> String {
    let text = format!("{key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
    BASE64_STANDARD.encode(digest::digest(
        &digest::SHA1_FOR_LEGACY_USE_ONLY,
        text.as_bytes(),
    ))
}

/// Accepts the handshake with a correct or wrong accept key, and then echoes.
fn endpoint(is_right: bool) -> Upstream {
    Upstream::scripted(move |received, stream| {
        let head = received.head.to_ascii_lowercase();
        assert!(head.starts_with("get /chat?room=1 http/1.1\r\n"), "{head}");
        for expected in [
            "connection: upgrade\r\n",
            "upgrade: websocket\r\n",
            "sec-websocket-version: 13\r\n",
            "sec-websocket-protocol: chat\r\n",
        ] {
            assert!(head.contains(expected), "{expected:?} in {head}");
        }
        let key = received
            .head
            .lines()
            .find_map(|line| line.strip_prefix("sec-websocket-key: "));
        let key = if is_right { key.unwrap() } else { "another" };
        let response = format!(
            "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
             Sec-WebSocket-Accept: {}\r\nSec-WebSocket-Protocol: chat\r\n\r\n",
            accept(key)
        );
        stream.write_all(response.as_bytes()).unwrap();
        let mut piece = [0; 64];
        while let Ok(length @ 1..) = stream.read(&mut piece) {
            stream.write_all(&piece[..length]).unwrap();
        }
        false
    })
}

#[test]
fn an_extended_connect_opens_a_websocket_of_the_endpoint() {
    let upstream = endpoint(true);
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    run(async {
        let mut sender = connect(&edge).await;
        let response = open(&mut sender, "websocket").await;
        assert_eq!(response.status(), StatusCode::OK, "{response:?}");
        let fields = response.headers();
        assert_eq!(fields["sec-websocket-protocol"], "chat");
        for gone in ["connection", "upgrade", "sec-websocket-accept"] {
            assert!(!fields.contains_key(gone), "{fields:?}");
        }
        let stream = hyper::upgrade::on(response).await.unwrap();
        let mut stream = TokioIo::new(stream);
        stream.write_all(&FRAME).await.unwrap();
        let mut echoed = [0; FRAME.len()];
        stream.read_exact(&mut echoed).await.unwrap();
        assert_eq!(echoed, FRAME);
        // A half-close reaches the other side, and the connection stays open.
        stream.shutdown().await.unwrap();
        assert_eq!(stream.read(&mut echoed).await.unwrap(), 0);
        let again = open(&mut sender, "websocket").await;
        assert_eq!(again.status(), StatusCode::OK);
    });
    edge.wait_for("tidegate_edge_http_connections 0");
    edge.wait_for("tidegate_edge_upstream_connections 0");
    upstream.wait_until_disconnected();
}

#[test]
fn websocket_needs_valid_endpoint_handshake() {
    let lying = endpoint(false);
    let plain = Upstream::echo("plain");
    let mut closed = api("closed", "/chat", &[&plain.url()]);
    for (upstream, protocol, status) in [
        (&lying, "websocket", StatusCode::BAD_GATEWAY),
        // Over HTTP/2 a plain 200 would mean that the websocket is open.
        (&plain, "websocket", StatusCode::BAD_GATEWAY),
        (&plain, "other", StatusCode::NOT_IMPLEMENTED),
    ] {
        let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
        run(async {
            let mut sender = connect(&edge).await;
            assert_eq!(open(&mut sender, protocol).await.status(), status);
        });
    }
    // Plans hold as for every request.
    closed["plans"] = json!([key_plan("gold")]);
    let edge = Edge::serving(vec![closed]);
    run(async {
        let mut sender = connect(&edge).await;
        let response = open(&mut sender, "websocket").await;
        assert_eq!(response.status(), StatusCode::UNAUTHORIZED);
    });
    assert_eq!(plain.served(), 1);
}
