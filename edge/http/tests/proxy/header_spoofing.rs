//! A client cannot forge the headers that an upstream trusts, in any spelling or as a trailer.

use std::{
    convert::Infallible,
    io::{Read as _, Write as _},
};

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Request};
use http_body::Frame;
use http_body_util::{BodyExt as _, StreamBody};
use hyper_util::rt::{TokioExecutor, TokioIo};
use serde_json::{Value, json};
use tidegate_edge_http::forwarded_headers::Forwarding;
use tidegate_edge_testkit::definition::{add_header, api, flow};

use crate::{
    client::{connect, get, read_head},
    edge::Edge,
    fast_path::both_definitions,
    forwarding::edge,
    http2,
    upstream::{ManualUpstream, Upstream},
};

type Fields<'a> = &'a [(&'a str, &'a str)];

fn trusting(proxies: &str) -> Forwarding {
    Forwarding {
        trusted: proxies.parse().unwrap(),
        ..Forwarding::default()
    }
}

fn with_steps(target: &str, steps: &Value) -> Value {
    let mut definition = api("api", "/", &[target]);
    definition["flows"] = json!([flow("/", "STARTS_WITH", steps, &json!([]))]);
    definition
}

/// The request that an echoing upstream receives over HTTP/1.1 and over HTTP/2, in lower case.
fn forwarded(edge: &Edge, fields: Fields<'_>) -> [String; 2] {
    let over_http2 = http2::run(async {
        let (mut sender, _driver) = http2::connect(edge.address).await;
        let mut request = http2::request("/", b"");
        for (name, value) in fields {
            let name: http::HeaderName = name.parse().unwrap();
            request.headers_mut().append(name, value.parse().unwrap());
        }
        let response = sender.send_request(request).await.unwrap();
        let content = response.into_body().collect().await.unwrap().to_bytes();
        String::from_utf8(content.to_vec()).unwrap()
    });
    [get(edge.address, "/", fields).body, over_http2].map(|text| text.to_ascii_lowercase())
}

#[test]
fn only_trusted_proxies_assert_addresses_and_identities() {
    let upstream = Upstream::echo("a");
    let fields = [
        ("X-Forwarded-Client-Cert", "claimed"),
        ("X-Forwarded-User", "claimed"),
        ("X-Real-IP", "claimed"),
        ("True-Client-IP", "claimed"),
        ("Client-Cert", "claimed"),
        ("SSL-Client-Verify", "claimed"),
        ("Remote-User", "claimed"),
        ("X_Client_IP", "disguised"),
        ("X.Forwarded.For", "disguised"),
        ("X-Real-Estate", "kept"),
        ("X_Tenant", "kept"),
    ];
    for definition in both_definitions(&api("api", "/", &[&upstream.url()])) {
        for (forwarding, expected) in [
            (trusting("192.0.2.1"), [0, 0, 2]),
            (trusting("127.0.0.1"), [7, 0, 2]),
            (Forwarding::default(), [0, 0, 2]),
        ] {
            let edge = edge(definition.clone(), forwarding);
            for seen in forwarded(&edge, &fields) {
                let found = ["claimed", "disguised", "kept"].map(|word| seen.matches(word).count());
                assert_eq!(found, expected, "{seen}");
            }
            // Without an unusual name, a request may take the fast path.
            for seen in forwarded(&edge, &fields[..7]) {
                assert_eq!(seen.matches("claimed").count(), expected[0], "{seen}");
            }
        }
    }
}

#[test]
fn another_spelling_does_not_shadow_a_header_that_the_gateway_sets() {
    let upstream = Upstream::echo("a");
    let cases: [(&str, Fields<'_>); 5] = [
        ("x-user", &[("X_User", "forged"), ("x.user", "forged")]),
        ("x-user", &[("X-User", "ada"), ("X_User", "forged")]),
        ("x_user", &[("X-User", "forged")]),
        ("x_user", &[("X_User", "ada"), ("X-User", "forged")]),
        ("x_user", &[("X_User", "ada"), ("X~User", "forged")]),
    ];
    for (name, fields) in cases {
        let by_policy = with_steps(&upstream.url(), &json!([add_header(name, "ada")]));
        let mut by_endpoint = api("api", "/", &[&upstream.url()]);
        by_endpoint["endpointGroups"][0]["sharedConfiguration"] =
            json!({"headers": [{"name": name, "value": "ada"}]});
        for definition in [by_policy, by_endpoint] {
            for seen in forwarded(&Edge::serving(vec![definition]), fields) {
                assert!(seen.contains(&format!("\n{name}: ada\r")), "{seen}");
                assert!(!seen.contains("forged"), "{seen}");
            }
        }
    }
}

#[test]
fn a_removed_header_is_removed_in_every_spelling() {
    let upstream = Upstream::echo("a");
    let step = json!({"policy": "transform-headers", "enabled": true,
                      "configuration": {"removeHeaders": ["X-Admin"]}});
    let edge = Edge::serving(vec![with_steps(&upstream.url(), &json!([step]))]);
    let fields = [("X_Admin", "forged"), ("X_Gravitee_Request_Id", "forged")];
    for seen in forwarded(&edge, &fields) {
        assert!(seen.contains("x-gravitee-request-id"), "{seen}");
        assert!(!seen.contains("forged"), "{seen}");
    }
}

#[test]
fn policies_may_set_one_value_in_two_spellings() {
    let upstream = Upstream::echo("a");
    let steps = json!([add_header("X-User", "ada"), add_header("X_User", "ada")]);
    let edge = Edge::serving(vec![with_steps(&upstream.url(), &steps)]);
    for seen in forwarded(&edge, &[]) {
        assert_eq!(seen.matches("user: ada").count(), 2, "{seen}");
    }
}

const ABSENT_CLAIM: &str = "{#context.attributes['email']}";

fn step(policy: &str, configuration: &Value) -> Value {
    json!({"policy": policy, "enabled": true, "configuration": configuration})
}

#[test]
fn an_absent_claim_removes_the_value_of_the_client_and_keeps_that_of_a_step() {
    let upstream = Upstream::echo("a");
    let script = |source: &str| step("javascript", &json!({"script": source}));
    let append = json!({"appendHeaders": [{"name": "X-User", "value": "own"}]});
    for (earlier, own) in [
        (add_header("X-Other", "1"), 0),
        (add_header("X-User", "own"), 1),
        (step("transform-headers", &append), 1),
        (script("request.headers.getAll('X-User')"), 0),
        (script("request.headers.add('X-User', 'own')"), 1),
        (script("request.headers.set('X-User', 'own')"), 1),
    ] {
        let steps = json!([earlier, add_header("X-User", ABSENT_CLAIM)]);
        let edge = Edge::serving(vec![with_steps(&upstream.url(), &steps)]);
        for field in [
            ("X-User", "forged"),
            ("X_User", "forged"),
            ("X-User", "own"),
            ("Connection", "close, X-User"),
        ] {
            for seen in forwarded(&edge, &[field]) {
                let found = ["user: forged", "user: own"].map(|line| seen.matches(line).count());
                assert_eq!(found, [0, own], "{earlier} {field:?}: {seen}");
            }
        }
    }
}

#[test]
fn a_script_and_a_null_endpoint_header_leave_no_value_of_the_client() {
    let upstream = Upstream::echo("a");
    let script = step(
        "javascript",
        &json!({"script": "request.headers.remove('X-User')"}),
    );
    let mut by_endpoint = api("api", "/", &[&upstream.url()]);
    by_endpoint["endpointGroups"][0]["sharedConfiguration"] =
        json!({"headers": [{"name": "X-User", "value": "{#api.properties['none']}"}]});
    for definition in [with_steps(&upstream.url(), &json!([script])), by_endpoint] {
        let edge = Edge::serving(vec![definition]);
        for name in ["X-User", "X_User"] {
            for seen in forwarded(&edge, &[(name, "forged"), ("X-Other", "kept")]) {
                assert!(seen.contains("kept") && !seen.contains("forged"), "{seen}");
            }
        }
    }
}

const TRAILERS: [(&str, &str); 4] = [
    ("x-user", "forged"),
    ("x_user", "forged"),
    ("x-real-ip", "forged"),
    ("x-sum", "7"),
];

fn send_trailers_over_http1(edge: &Edge) {
    let lines = TRAILERS.map(|(name, value)| format!("{name}: {value}\r\n"));
    let head = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n";
    let mut client = connect(edge.address);
    write!(client, "{head}2\r\nhi\r\n0\r\n{}\r\n", lines.concat()).unwrap();
    read_head(&mut client);
}

fn send_trailers_over_http2(edge: &Edge) {
    let mut trailers = HeaderMap::new();
    for (name, value) in TRAILERS {
        trailers.insert(name, HeaderValue::from_static(value));
    }
    let frames = [Frame::data(Bytes::from("hi")), Frame::trailers(trailers)];
    let body = StreamBody::new(tokio_stream::iter(frames.map(Ok::<_, Infallible>)));
    http2::run(async {
        let stream = tokio::net::TcpStream::connect(edge.address).await.unwrap();
        let io = TokioIo::new(stream);
        let handshake = hyper::client::conn::http2::handshake(TokioExecutor::new(), io);
        let (mut sender, connection) = handshake.await.unwrap();
        tokio::spawn(connection);
        let request = Request::post("http://a/").body(body).unwrap();
        sender.send_request(request).await.unwrap();
    });
}

#[test]
fn a_trailer_does_not_repeat_or_restore_a_header_or_assert_an_address() {
    let upstream = ManualUpstream::bind();
    let by_policy = with_steps(&upstream.url(), &json!([add_header("X-User", "ada")]));
    let mut by_endpoint = api("api", "/", &[&upstream.url()]);
    by_endpoint["endpointGroups"][0]["sharedConfiguration"] =
        json!({"headers": [{"name": "X-User", "value": "ada"}]});
    let removing = [
        add_header("X-User", ABSENT_CLAIM),
        step("transform-headers", &json!({"removeHeaders": ["X-User"]})),
        step("transform-headers", &json!({"whitelistHeaders": ["X-Sum"]})),
    ]
    .map(|step| with_steps(&upstream.url(), &json!([step])));
    for definition in [by_policy, by_endpoint].into_iter().chain(removing) {
        let edge = Edge::serving(vec![definition]);
        for send in [send_trailers_over_http1, send_trailers_over_http2] {
            std::thread::scope(|scope| {
                scope.spawn(|| send(&edge));
                let (mut stream, _) = upstream.accept();
                stream.read_exact(&mut [0; b"2\r\nhi\r\n".len()]).unwrap();
                let end = read_head(&mut stream);
                let response = b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n";
                stream.write_all(response).unwrap();
                assert_eq!(end, "0\r\nx-sum: 7\r\n\r\n");
            });
        }
    }
}

#[test]
fn a_trusted_proxy_may_spell_a_certificate_header_with_underscores() {
    let upstream = Upstream::echo("a");
    let edge = edge(api("api", "/", &[&upstream.url()]), trusting("127.0.0.1"));
    let fields = [
        ("SSL_CLIENT_CERT", "claimed"),
        ("SSL-Client-Cert", "claimed"),
    ];
    for (fields, expected) in [(&fields[..1], 1), (&fields[..], 0)] {
        for seen in forwarded(&edge, fields) {
            assert_eq!(seen.matches("claimed").count(), expected, "{seen}");
        }
    }
}

#[test]
fn a_claim_that_is_skipped_or_appended_leaves_no_value_of_the_client() {
    let upstream = Upstream::echo("a");
    let user = json!([{"name": "user", "value": "{#context.attributes['user'] ?: 'nobody'}", "appendToExistingArray": true}]);
    let header = json!([{"name": "user", "value": user[0]["value"]}]);
    let never = "{#request.method == 'PUT'}";
    for (policy, configuration, forged) in [
        (
            "transform-headers",
            json!({"addHeaders": header}),
            ": forged",
        ),
        (
            "transform-headers",
            json!({"appendHeaders": header}),
            ": forged",
        ),
        (
            "transform-queryparams",
            json!({"addQueryParameters": user}),
            "=forged",
        ),
    ] {
        let plain = step(policy, &configuration);
        let mut skipped = plain.clone();
        skipped["condition"] = json!(never);
        for flow in [
            json!({"request": [plain]}),
            json!({"request": [skipped]}),
            json!({"selectors": [{"type": "condition", "condition": never}], "request": [plain]}),
        ] {
            let mut definition = api("api", "/", &[&upstream.url()]);
            definition["flows"] = json!([flow]);
            let edge = Edge::serving(vec![definition]);
            let seen = get(edge.address, "/?user=forged", &[("User", "forged")]);
            assert_eq!(seen.status, 200, "{flow}");
            assert!(!seen.body.contains(forged), "{flow}: {seen:?}");
        }
    }
}
