//! Clients behind load balancers that use the PROXY protocol.

use std::{
    io::{Read, Write},
    net::Ipv4Addr,
    sync::Arc,
    time::Duration,
};

use arc_swap::ArcSwap;
use rustls::{
    ClientConfig, ClientConnection, RootCertStore, ServerConfig, StreamOwned,
    crypto::aws_lc_rs::default_provider,
};
use rustls_pki_types::{PrivateKeyDer, ServerName};
use serde_json::json;
use tidegate_edge_http::{
    WorkerSettings,
    forwarded_headers::{ForwardedField, Forwarding},
};
use tidegate_edge_testkit::definition::{add_header, api, flow, object, snapshot};
use tidegate_edge_transport::{
    bind::ListenAddresses,
    server::{Balancers, Limits},
    trusted_proxies::TrustedProxies,
};

use crate::{
    client::{TestResponse, connect, get, parse},
    edge::{Edge, LogFile},
    upstream::Upstream,
};

/// An API restricted to 198.51.100.7, whose endpoint receives the client address that policies see.
fn edge(
    upstream: &Upstream,
    balancers: &str,
    tls: Option<ServerConfig>,
    limits: &Limits,
) -> (Edge, LogFile) {
    let filter = json!({"policy": "ip-filtering", "enabled": true,
                        "configuration": {"whitelistIps": ["198.51.100.7"]}});
    let expression = "{#request.remoteAddress} at {#request.localAddress}";
    let steps = json!([filter, add_header("X-Client", expression)]);
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["flows"] = json!([flow("/", "STARTS_WITH", &steps, &json!([]))]);
    let trusted: Option<TrustedProxies> = Some(balancers.parse().unwrap());
    let settings = WorkerSettings {
        forwarding: Forwarding {
            trusted: balancers.parse().unwrap(),
            fields: [ForwardedField::For].into(),
            ..Forwarding::default()
        },
        ..WorkerSettings::default()
    };
    let local = (Ipv4Addr::LOCALHOST, 0).into();
    let binds = ListenAddresses {
        https: tls.map(|config| (local, Arc::new(ArcSwap::from_pointee(config)))),
        balancers: Balancers {
            http: trusted.clone(),
            https: trusted,
        },
        ..ListenAddresses::default()
    };
    let configuration = snapshot(1, vec![object(definition)], vec![]);
    let (log, file) = LogFile::start();
    let edge = Edge::bound(binds, limits, &configuration, settings, Some(log));
    (edge, file)
}

/// Headers for the client 198.51.100.7, in version 1 and in version 2 with an extension.
fn headers() -> [Vec<u8>; 2] {
    let ends = [198, 51, 100, 7, 203, 0, 113, 1, 220, 4, 1, 187];
    let head = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\x00\x10";
    [
        b"PROXY TCP4 198.51.100.7 203.0.113.1 56324 443\r\n".to_vec(),
        [&head[..], &ends, &[4, 0, 1, 0]].concat(),
    ]
}

/// Sends a request that claims to come from elsewhere.
fn send_request(mut stream: impl Read + Write) -> TestResponse {
    let request = "GET / HTTP/1.1\r\nHost: shop.test\r\nX-Forwarded-For: 6.6.6.6\r\nConnection: close\r\n\r\n";
    stream.write_all(request.as_bytes()).unwrap();
    let mut bytes = Vec::new();
    // The response is delimited by its length, not by TLS `close_notify`.
    let _ = stream.read_to_end(&mut bytes);
    parse(&bytes)
}

#[test]
fn clients_behind_a_load_balancer_have_their_own_addresses() {
    let made = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
    let key = PrivateKeyDer::try_from(made.signing_key.serialize_der()).unwrap();
    let server = ServerConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key)
        .unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(made.cert.der().clone()).unwrap();
    let client = ClientConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let client = Arc::new(client);
    let upstream = Upstream::echo("a");
    let (edge, file) = edge(&upstream, "127.0.0.1", Some(server), &Limits::default());
    for header in headers() {
        let [clear, encrypted] = [edge.address, edge.encrypted.unwrap()].map(|address| {
            let mut stream = connect(address);
            stream.write_all(&header).unwrap();
            stream
        });
        let name = ServerName::try_from("localhost").unwrap();
        let session = ClientConnection::new(Arc::clone(&client), name).unwrap();
        for response in [
            send_request(clear),
            send_request(StreamOwned::new(session, encrypted)),
        ] {
            let seen = response.body.to_lowercase();
            for line in [
                "x-client: 198.51.100.7 at 203.0.113.1",
                "x-forwarded-for: 198.51.100.7",
            ] {
                let line = format!("\r\n{line}\r\n");
                assert!(seen.contains(&line), "{line} in {response:?}");
            }
        }
    }
    let records = file.records(edge);
    let addresses = records.iter().map(|record| &record["remote-address"]);
    assert_eq!(addresses.collect::<Vec<_>>(), [&json!("198.51.100.7"); 4]);
}

#[test]
fn headers_are_accepted_from_trusted_balancers_only() {
    let upstream = Upstream::echo("a");
    let (edge, _file) = edge(&upstream, "192.0.2.0/24", None, &Limits::default());
    assert_eq!(get(edge.address, "/", &[]).status, 403);
    let mut liar = connect(edge.address);
    liar.write_all(&headers()[0]).unwrap();
    assert_eq!(send_request(liar).status, 400);
}

#[test]
fn balancer_without_header_gets_no_response() {
    let upstream = Upstream::echo("a");
    let limits = Limits {
        handshake_timeout: Duration::from_millis(200),
        ..Limits::default()
    };
    let (edge, _file) = edge(&upstream, "127.0.0.1", None, &limits);
    let beginnings = [
        &b"GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n"[..],
        b"\r\n\r\n\0\r\nQUIT\n\x21\x11\xff\xff",
        // The header is not completed in time.
        b"PROXY TCP4 198.51.100.7",
    ];
    for (count, beginning) in (1..).zip(beginnings) {
        let mut stream = connect(edge.address);
        stream.write_all(beginning).unwrap();
        let rejected =
            format!("tidegate_edge_http_rejected_total{{reason=\"no_proxy_header\"}} {count}");
        edge.wait_for(&rejected);
        let mut response = Vec::new();
        // Closing a socket with unread bytes resets the connection.
        let _ = stream.read_to_end(&mut response);
        assert_eq!(response, b"");
    }
}
