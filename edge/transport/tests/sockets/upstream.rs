//! The upstream side alone: pools, retries, timeouts, TLS, against upstreams of a few lines.

use std::{
    cell::RefCell,
    future::Future,
    net::SocketAddr,
    rc::Rc,
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use futures::{StreamExt as _, future::join_all};
use http::{Method, Request};
use http_body::Frame;
use http_body_util::StreamBody;
use rustls::ServerConfig;
use rustls_pki_types::PrivateKeyDer;
use tidegate_edge_transport::{
    body::{Body, BodyError},
    upstream::{
        TargetOptions, TimeoutPhase, TlsOptions, UpstreamError, UpstreamPools, UpstreamTarget,
        UpstreamVersion, Verification,
    },
};
use tidegate_keystore::pem_certificates;
use tidegate_policy::budget::{Resource, Shed};
use tidegate_testkit::TEST_TIMEOUT;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::TcpListener,
};
use tokio_rustls::TlsAcceptor;

const OK: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

fn run<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build_local(Default::default())
        .unwrap()
        .block_on(future)
}

/// Starts an upstream whose connections are served by `serve`, which receives the connection's
/// index.
async fn upstream<F: Future<Output = ()> + 'static>(
    serve: impl Fn(usize, tokio::net::TcpStream) -> F + 'static,
) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::task::spawn_local(async move {
        for number in 0..=usize::MAX {
            let (stream, _) = listener.accept().await.unwrap();
            tokio::task::spawn_local(serve(number, stream));
        }
    });
    address
}

/// Reads one request without a body; false at the end of the connection.
async fn read_request(stream: &mut (impl AsyncRead + Unpin)) -> bool {
    let mut seen = Vec::new();
    while !seen.ends_with(b"\r\n\r\n") {
        match stream.read_u8().await {
            Ok(byte) => seen.push(byte),
            Err(_) => return false,
        }
    }
    true
}

async fn respond_to_all(stream: &mut (impl AsyncRead + AsyncWrite + Unpin)) {
    while read_request(stream).await && stream.write_all(OK).await.is_ok() {}
}

fn options(address: SocketAddr) -> TargetOptions {
    let mut options = TargetOptions::new(address.ip().to_string(), address.port());
    options.connect_timeout = Duration::from_secs(2);
    options.read_timeout = Duration::from_secs(2);
    options.idle_timeout = Duration::from_secs(2);
    options
}

fn request(method: Method) -> Request<Body> {
    Request::builder()
        .method(method)
        .uri("/")
        .body(Body::Empty)
        .unwrap()
}

async fn get(
    pools: &UpstreamPools,
    target: &Arc<UpstreamTarget>,
) -> Result<Vec<u8>, UpstreamError> {
    let reply = pools.send(target, request(Method::GET)).await?;
    Ok(reply.response.body.collect(1 << 20).await.unwrap().to_vec())
}

#[test]
fn a_busy_pool_makes_exchanges_wait_and_fail_in_time() {
    run(async {
        let address = upstream(|_, mut stream| async move {
            read_request(&mut stream).await;
            stream
                .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nhe")
                .await
                .unwrap();
            read_request(&mut stream).await;
        })
        .await;
        let mut options = options(address);
        options.connections_max = 1;
        let target = UpstreamTarget::intern(options).unwrap();
        let pools = UpstreamPools::new(1);
        let open = pools.send(&target, request(Method::GET)).await.unwrap();
        let started = Instant::now();
        let rejected = pools.send(&target, request(Method::GET)).await.unwrap_err();
        assert!(matches!(
            rejected,
            UpstreamError::Shed(Shed(Resource::EndpointConnections))
        ));
        assert!(started.elapsed() >= Duration::from_secs(2));
        let waiting = tokio::task::spawn_local({
            let (pools, target) = (pools.clone(), Arc::clone(&target));
            async move { pools.send(&target, request(Method::GET)).await.is_ok() }
        });
        tokio::time::sleep(Duration::from_millis(50)).await;
        drop(open);
        assert!(waiting.await.unwrap(), "the freed slot goes to the waiter");
    });
}

#[test]
fn worker_uses_spare_connection_capacity() {
    run(async {
        // Responds once four requests are in flight.
        let together = Rc::new(tokio::sync::Barrier::new(4));
        let address = upstream(move |_, mut stream| {
            let together = Rc::clone(&together);
            async move {
                while read_request(&mut stream).await {
                    together.wait().await;
                    if stream.write_all(OK).await.is_err() {
                        return;
                    }
                }
            }
        });
        let mut options = options(address.await);
        options.connections_max = 4;
        options.connect_timeout = TEST_TIMEOUT;
        options.read_timeout = TEST_TIMEOUT;
        let target = UpstreamTarget::intern(options).unwrap();
        let workers = [UpstreamPools::new(2), UpstreamPools::new(2)];
        for worker in [0, 1, 0] {
            let all = join_all((0..4).map(|_| get(&workers[worker], &target))).await;
            assert!(all.iter().all(Result::is_ok), "worker {worker}: {all:?}");
        }
    });
}

#[test]
fn the_limit_of_a_target_holds_for_all_workers() {
    run(async {
        let address = upstream(|_, mut stream| async move {
            read_request(&mut stream).await;
            let half = b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nhe";
            stream.write_all(half).await.unwrap();
            read_request(&mut stream).await;
        });
        let mut options = options(address.await);
        options.connections_max = 2;
        let target = UpstreamTarget::intern(options).unwrap();
        let [one, other] = [UpstreamPools::new(2), UpstreamPools::new(2)];
        let open = join_all((0..2).map(|_| one.send(&target, request(Method::GET)))).await;
        assert!(open.iter().all(Result::is_ok));
        let rejected = other.send(&target, request(Method::GET)).await;
        assert!(matches!(rejected, Err(UpstreamError::Shed(_))));
        drop(open);
        other.send(&target, request(Method::GET)).await.unwrap();
    });
}

#[test]
fn pool_waiters_are_served_in_order() {
    run(async {
        let address = upstream(|number, mut stream| async move {
            if number == 0 {
                read_request(&mut stream).await;
                let half = b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nhe";
                stream.write_all(half).await.unwrap();
            }
            respond_to_all(&mut stream).await;
        });
        let mut options = options(address.await);
        options.connections_max = 1;
        let target = UpstreamTarget::intern(options).unwrap();
        let pools = UpstreamPools::new(1);
        let open = pools.send(&target, request(Method::GET)).await.unwrap();
        let served = Rc::new(RefCell::new(Vec::new()));
        let ask = |number: usize| {
            let (pools, target) = (pools.clone(), Arc::clone(&target));
            let served = Rc::clone(&served);
            async move {
                get(&pools, &target).await.unwrap();
                served.borrow_mut().push(number);
            }
        };
        let waiting: Vec<_> = (0..4).map(|n| tokio::task::spawn_local(ask(n))).collect();
        for _ in 0..10 {
            tokio::task::yield_now().await;
        }
        waiting[1].abort();
        drop(open);
        // Comes at the moment at which the connection is free.
        ask(4).await;
        assert_eq!(*served.borrow(), [0, 2, 3, 4]);
    });
}

/// A body whose pieces come after a pause each.
fn slow(pieces: Vec<Result<&'static str, BodyError>>, pause: Duration) -> Body {
    let pieces = futures::stream::iter(pieces).then(move |piece| async move {
        tokio::time::sleep(pause).await;
        piece.map(|text| Frame::data(Bytes::from(text)))
    });
    Body::stream(StreamBody::new(pieces))
}

/// Reads requests with their bodies, and responds unless it is `silent`.
async fn reading_upstream(version: UpstreamVersion, silent: bool) -> SocketAddr {
    upstream(move |_, mut stream| async move {
        if version == UpstreamVersion::Http1 {
            let mut seen = Vec::new();
            while !seen.ends_with(b"\r\n0\r\n\r\n") {
                match stream.read_u8().await {
                    Ok(byte) => seen.push(byte),
                    Err(_) => return,
                }
            }
            if silent {
                read_request(&mut stream).await;
            }
            let _ = stream.write_all(OK).await;
            return;
        }
        let mut connection = h2::server::handshake(stream).await.unwrap();
        while let Some(Ok((request, mut respond))) = connection.accept().await {
            tokio::task::spawn_local(async move {
                let mut body = request.into_body();
                while let Some(Ok(_)) = body.data().await {}
                if silent {
                    std::future::pending::<()>().await;
                }
                let _ = respond.send_response(http::Response::new(()), true);
            });
        }
    })
    .await
}

async fn post(
    version: UpstreamVersion,
    silent: bool,
    pieces: Vec<Result<&'static str, BodyError>>,
) -> Result<(), UpstreamError> {
    let mut options = options(reading_upstream(version, silent).await);
    options.version = version;
    options.read_timeout = Duration::from_millis(500);
    let target = UpstreamTarget::intern(options).unwrap();
    let request = Request::post("/").body(slow(pieces, Duration::from_millis(700)));
    let sent = UpstreamPools::new(1).send(&target, request.unwrap()).await;
    sent.map(drop)
}

#[test]
fn an_upload_may_be_slower_than_the_upstream() {
    for version in [UpstreamVersion::Http1, UpstreamVersion::Http2] {
        run(async {
            let pieces = || vec![Ok("first"), Ok("last")];
            post(version, false, pieces()).await.unwrap();
            let silence = post(version, true, pieces()).await;
            let expected = matches!(silence, Err(UpstreamError::Timeout(TimeoutPhase::Read, _)));
            assert!(expected, "{version:?}: {silence:?}");
        });
    }
}

#[test]
fn failed_upload_is_not_an_upstream_error() {
    for version in [UpstreamVersion::Http1, UpstreamVersion::Http2] {
        run(async {
            let pieces = vec![Ok("first"), Err(BodyError::ClientAborted)];
            let failure = post(version, false, pieces).await;
            let expected = matches!(
                failure,
                Err(UpstreamError::RequestBody(BodyError::ClientAborted))
            );
            assert!(expected, "{version:?}: {failure:?}");
        });
    }
}

#[test]
fn requests_to_an_upstream_that_cannot_be_reached_fail_together() {
    run(async {
        // Accepts connections and never completes the handshake.
        let address = upstream(|_, mut stream| async move {
            let _ = stream.read_to_end(&mut Vec::new()).await;
        });
        let mut options = options(address.await);
        options.version = UpstreamVersion::Http2;
        options.tls = Some(TlsOptions {
            verification: Verification::TrustAll,
            ..TlsOptions::default()
        });
        let timeout = options.connect_timeout * 4;
        let target = UpstreamTarget::intern(options).unwrap();
        let pools = UpstreamPools::new(1);
        let started = Instant::now();
        let sent = join_all((0..5).map(|_| pools.send(&target, request(Method::GET)))).await;
        assert!(started.elapsed() < timeout, "{:?}", started.elapsed());
        for failure in sent {
            let is_timeout = matches!(
                failure,
                Err(UpstreamError::Timeout(TimeoutPhase::Connect, _))
            );
            assert!(is_timeout, "{failure:?}");
        }
    });
}

#[test]
fn a_get_on_a_kept_connection_that_dies_is_sent_again() {
    run(async {
        // The first connection responds once, then reads a second request and closes.
        let address = upstream(|number, mut stream| async move {
            if number == 0 {
                read_request(&mut stream).await;
                stream.write_all(OK).await.unwrap();
                read_request(&mut stream).await;
            } else {
                respond_to_all(&mut stream).await;
            }
        });
        let target = UpstreamTarget::intern(options(address.await)).unwrap();
        let pools = UpstreamPools::new(1);
        for _ in 0..2 {
            assert_eq!(get(&pools, &target).await.unwrap(), b"ok");
        }
    });
}

#[test]
fn a_post_on_a_connection_that_dies_is_not_sent_twice() {
    run(async {
        let address = upstream(|_, mut stream| async move {
            read_request(&mut stream).await;
            stream.write_all(OK).await.unwrap();
            read_request(&mut stream).await;
        });
        let target = UpstreamTarget::intern(options(address.await)).unwrap();
        let pools = UpstreamPools::new(1);
        assert_eq!(get(&pools, &target).await.unwrap(), b"ok");
        let second = pools.send(&target, request(Method::POST)).await;
        assert!(matches!(
            second,
            Err(UpstreamError::Closed | UpstreamError::Io(_))
        ));
    });
}

/// Echoes bodies. The first connection closes when its request number `fatal` has arrived.
async fn closing_upstream(version: UpstreamVersion, fatal: usize) -> SocketAddr {
    upstream(move |number, mut stream| async move {
        let served = if number == 0 { fatal } else { usize::MAX };
        if version == UpstreamVersion::Http2 {
            return echo_http2(stream, served).await;
        }
        for request in 0..=served {
            let mut body = Vec::new();
            read_request(&mut stream).await;
            while !body.ends_with(b"\r\n\r\n") {
                if stream.read_buf(&mut body).await.unwrap_or(0) == 0 {
                    return;
                }
            }
            let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", body.len());
            if request < served {
                stream
                    .write_all(&[head.as_bytes(), &body].concat())
                    .await
                    .unwrap();
            }
        }
    })
    .await
}

async fn echo_http2(stream: tokio::net::TcpStream, served: usize) {
    let mut connection = h2::server::handshake(stream).await.unwrap();
    for number in 0..=served {
        let Some(Ok((request, mut respond))) = connection.accept().await else {
            return;
        };
        let (mut body, mut content) = (request.into_body(), Vec::new());
        while let Some(Ok(data)) = tokio::select! {
            data = body.data() => data,
            _ = connection.accept() => None,
        } {
            body.flow_control().release_capacity(data.len()).unwrap();
            content.extend_from_slice(&data);
        }
        if number < served {
            let mut sender = respond
                .send_response(http::Response::new(()), false)
                .unwrap();
            sender.send_data(content.into(), true).unwrap();
        }
    }
}

/// Streams `length` times `x`, and returns how many come back.
async fn upload(
    pools: &UpstreamPools,
    target: &Arc<UpstreamTarget>,
    method: Method,
    length: usize,
) -> Option<usize> {
    let frames = [1, length - 1].map(|length| Ok(Frame::data(Bytes::from("x".repeat(length)))));
    let body = Body::stream(StreamBody::new(futures::stream::iter(frames)));
    let reply = pools
        .send(target, request(method).map(|_| body))
        .await
        .ok()?;
    let echo = reply.response.body.collect(1 << 20).await.unwrap();
    Some(String::from_utf8_lossy(&echo).matches('x').count())
}

#[test]
fn a_short_stream_is_repeated_if_a_reused_connection_closes_and_a_duplicate_is_harmless() {
    for version in [UpstreamVersion::Http1, UpstreamVersion::Http2] {
        for (method, length, earlier, tolerates_duplicates, is_repeated) in [
            (Method::PUT, 2, 1, false, true),
            (Method::PUT, 65_536, 1, false, true),
            (Method::PUT, 65_537, 1, false, false),
            (Method::PUT, 2, 0, false, false),
            (Method::POST, 2, 1, false, false),
            (Method::POST, 2, 1, true, true),
        ] {
            run(async {
                let options = TargetOptions {
                    version,
                    tolerates_duplicates,
                    read_timeout: TEST_TIMEOUT,
                    ..options(closing_upstream(version, earlier).await)
                };
                let (pools, target) = (
                    UpstreamPools::new(1),
                    UpstreamTarget::intern(options).unwrap(),
                );
                for _ in 0..earlier {
                    assert_eq!(upload(&pools, &target, Method::PUT, 2).await, Some(2));
                }
                let echoed = upload(&pools, &target, method.clone(), length).await;
                assert_eq!(
                    echoed,
                    is_repeated.then_some(length),
                    "{version:?} {method} after {earlier}"
                );
            });
        }
    }
}

#[test]
fn a_short_streamed_post_is_repeated_if_a_reused_http2_connection_has_not_processed_it() {
    run(async {
        let address = upstream(|_, stream| async move {
            let mut connection = h2::server::handshake(stream).await.unwrap();
            let mut requests = Vec::new();
            while let Some(Ok((request, mut respond))) = connection.accept().await {
                if requests.len() == 1 {
                    respond.send_reset(h2::Reason::REFUSED_STREAM);
                } else {
                    respond
                        .send_response(http::Response::new(()), true)
                        .unwrap();
                }
                requests.push(request);
            }
        });
        let mut options = options(address.await);
        (options.version, options.read_timeout) = (UpstreamVersion::Http2, TEST_TIMEOUT);
        let (pools, target) = (
            UpstreamPools::new(1),
            UpstreamTarget::intern(options).unwrap(),
        );
        for _ in 0..2 {
            let post = request(Method::POST).map(|_| Body::stream(Body::full("hi")));
            pools.send(&target, post).await.unwrap();
        }
    });
}

#[test]
fn retries_only_unprocessed_http2_requests() {
    for (reason, is_repeated) in [
        (h2::Reason::REFUSED_STREAM, true),
        (h2::Reason::INTERNAL_ERROR, false),
        (h2::Reason::CANCEL, false),
    ] {
        run(async {
            let address = upstream(move |_, stream| async move {
                let mut connection = h2::server::handshake(stream).await.unwrap();
                let mut is_first = true;
                while let Some(Ok((_, mut respond))) = connection.accept().await {
                    if std::mem::take(&mut is_first) {
                        respond.send_reset(reason);
                    } else {
                        let responded = respond.send_response(http::Response::new(()), true);
                        responded.unwrap();
                    }
                }
            });
            let mut options = options(address.await);
            options.version = UpstreamVersion::Http2;
            let target = UpstreamTarget::intern(options).unwrap();
            let pools = UpstreamPools::new(1);
            let sent = pools.send(&target, request(Method::POST)).await;
            assert_eq!(sent.is_ok(), is_repeated, "{reason}: {sent:?}");
        });
    }
}

#[test]
fn distinguishes_timeout_from_connection_refused() {
    run(async {
        let silent = upstream(|_, mut stream| async move {
            let _ = stream.read_to_end(&mut Vec::new()).await;
        })
        .await;
        let pools = UpstreamPools::new(1);
        let target = UpstreamTarget::intern(options(silent)).unwrap();
        let error = get(&pools, &target).await.unwrap_err();
        assert!(
            matches!(error, UpstreamError::Timeout(TimeoutPhase::Read, _)),
            "{error:?}"
        );
        let closed = "127.0.0.1:1".parse().unwrap();
        let target = UpstreamTarget::intern(options(closed)).unwrap();
        let error = get(&pools, &target).await.unwrap_err();
        assert!(matches!(error, UpstreamError::Connect(_)), "{error:?}");
        let mut unknown = TargetOptions::new("no-such-name.invalid", 80);
        unknown.connect_timeout = TEST_TIMEOUT;
        let target = UpstreamTarget::intern(unknown).unwrap();
        let error = get(&pools, &target).await.unwrap_err();
        assert!(matches!(error, UpstreamError::Resolve(_)), "{error:?}");
    });
}

#[test]
fn a_body_that_stalls_ends_with_a_timeout() {
    run(async {
        let address = upstream(|_, mut stream| async move {
            read_request(&mut stream).await;
            stream
                .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf")
                .await
                .unwrap();
            let _ = stream.read_to_end(&mut Vec::new()).await;
        });
        let target = UpstreamTarget::intern(options(address.await)).unwrap();
        let reply = UpstreamPools::new(1)
            .send(&target, request(Method::GET))
            .await
            .unwrap();
        let error = reply.response.body.collect(100).await.unwrap_err();
        assert!(matches!(error, BodyError::UpstreamTimeout(_)), "{error:?}");
    });
}

#[test]
fn collect_rejects_oversized_body() {
    run(async {
        let address = upstream(|_, mut stream| async move { respond_to_all(&mut stream).await });
        let target = UpstreamTarget::intern(options(address.await)).unwrap();
        let reply = UpstreamPools::new(1)
            .send(&target, request(Method::GET))
            .await
            .unwrap();
        let error = reply.response.body.collect(1).await.unwrap_err();
        assert!(
            matches!(error, BodyError::TooLarge { bytes_max: 1 }),
            "{error:?}"
        );
    });
}

/// A TLS upstream for `localhost` that speaks HTTP/1 only; returns its certificate as PEM.
async fn tls_upstream() -> (SocketAddr, Vec<u8>) {
    let made = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
    let key = PrivateKeyDer::try_from(made.signing_key.serialize_der()).unwrap();
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key)
        .unwrap();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let address = upstream(move |_, stream| {
        let acceptor = acceptor.clone();
        async move {
            if let Ok(mut stream) = acceptor.accept(stream).await {
                respond_to_all(&mut stream).await;
            }
        }
    });
    (address.await, made.cert.pem().into_bytes())
}

#[test]
fn certificates_are_checked_as_configured() {
    run(async {
        let (address, pem) = tls_upstream().await;
        let (_, other_pem) = tls_upstream().await;
        let full = Verification::Full;
        let cases = [
            (full, Some(&pem), Some("localhost"), true),
            (full, Some(&pem), Some("other.test"), false),
            (full, Some(&other_pem), Some("localhost"), false),
            (full, None, Some("localhost"), false),
            (Verification::AnyName, Some(&pem), Some("other.test"), true),
            (
                Verification::AnyName,
                Some(&other_pem),
                Some("localhost"),
                false,
            ),
            (Verification::TrustAll, Some(&other_pem), None, true),
        ];
        for (verification, roots, name, accepted) in cases {
            let mut options = options(address);
            options.connect_timeout = TEST_TIMEOUT;
            options.tls = Some(TlsOptions {
                verification,
                roots: roots.map(|pem| pem_certificates(pem).unwrap()),
                server_name: name.map(str::to_owned),
                ..TlsOptions::default()
            });
            let Ok(target) = UpstreamTarget::intern(options) else {
                assert!(
                    roots.is_none() && !accepted,
                    "only system roots may be missing"
                );
                continue;
            };
            let got = get(&UpstreamPools::new(1), &target).await;
            match got {
                Ok(body) => assert!(accepted && body == b"ok", "{verification:?} {name:?}"),
                Err(UpstreamError::Tls(cause)) => {
                    assert!(!accepted, "{verification:?} {name:?}");
                    let names_remedy = cause.to_string().contains("ssl.trustStore");
                    assert!(roots.is_some() || names_remedy, "{cause}");
                }
                Err(error) => panic!("{verification:?} {name:?}: {error:?}"),
            }
        }
    });
}

#[test]
fn an_upstream_that_declines_http_2_is_served_over_http_1() {
    run(async {
        let (address, pem) = tls_upstream().await;
        let mut options = options(address);
        options.connect_timeout = TEST_TIMEOUT;
        options.version = UpstreamVersion::Http2;
        options.tls = Some(TlsOptions {
            roots: Some(pem_certificates(&pem).unwrap()),
            server_name: Some("localhost".to_owned()),
            ..TlsOptions::default()
        });
        let target = UpstreamTarget::intern(options).unwrap();
        let pools = UpstreamPools::new(1);
        for _ in 0..2 {
            assert_eq!(get(&pools, &target).await.unwrap(), b"ok");
        }
    });
}
