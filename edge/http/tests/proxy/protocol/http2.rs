//! HTTP/2 protocol validation and resource limits (RFC 9113).

use std::{
    io::Write as _,
    thread,
    time::{Duration, Instant},
};

use serde_json::json;
use tidegate_edge_testkit::definition::{api, flow};
use tidegate_testkit::HANG_TIMEOUT;

use super::frames::{
    ACK, CANCEL, COMPRESSION_ERROR, CONTINUATION, DATA, END_HEADERS, END_STREAM, ENHANCE_YOUR_CALM,
    FLOW_CONTROL_ERROR, FRAME_SIZE_ERROR, Frames, GOAWAY, HEADERS, Outcome, PING, PROTOCOL_ERROR,
    PUSH_PROMISE, RST_STREAM, SETTINGS, STREAM_CLOSED, WINDOW_UPDATE, block,
};
use crate::{edge::Edge, upstream::Upstream};

const GET: [(&str, &str); 4] = [
    (":method", "GET"),
    (":scheme", "http"),
    (":path", "/x"),
    (":authority", "a"),
];

fn with<'a>(more: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
    [&GET, more].concat()
}

fn without(name: &str) -> Vec<(&'static str, &'static str)> {
    GET.into_iter()
        .filter(|(known, _)| *known != name)
        .collect()
}

#[test]
fn rejects_malformed_requests() {
    let upstream = Upstream::echo("a");
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    for fields in [
        without(":method"),
        without(":scheme"),
        without(":path"),
        without(":authority"),
        with(&[(":path", "/y")]),
        with(&[("x-a", "1"), (":authority", "b")]),
        [&[("x-a", "1")], &GET[..]].concat(),
        with(&[(":status", "200")]),
        with(&[(":unknown", "1")]),
        with(&[("X-Upper", "1")]),
        with(&[("x a", "1")]),
        with(&[("", "1")]),
        with(&[("x-a", "1\r\nx-b: 2")]),
        with(&[("x-a", "1\0")]),
        with(&[("x-a", " 1")]),
        with(&[("x-a", "1\t")]),
        with(&[("connection", "close")]),
        with(&[("connection", "x-hop")]),
        with(&[("keep-alive", "timeout=5")]),
        with(&[("proxy-connection", "close")]),
        with(&[("transfer-encoding", "chunked")]),
        with(&[("upgrade", "websocket")]),
        with(&[("te", "gzip")]),
        with(&[("host", "a"), ("host", "b")]),
        [without(":path"), vec![(":path", "x")]].concat(),
        [without(":path"), vec![(":path", "")]].concat(),
        [without(":path"), vec![(":path", "*")]].concat(),
        [without(":authority"), vec![(":authority", "me@a")]].concat(),
        vec![(":method", "CONNECT"), (":authority", "a:1")],
        [
            without(":method"),
            vec![(":method", "CONNECT"), (":protocol", "other")],
        ]
        .concat(),
    ] {
        let mut client = Frames::connect(edge.address, &[]);
        client.send(HEADERS, END_HEADERS | END_STREAM, 1, &block(&fields));
        let outcome = client.outcome(1);
        let is_rejected = matches!(
            outcome,
            Outcome::Reset(PROTOCOL_ERROR)
                | Outcome::GoneAway(PROTOCOL_ERROR | COMPRESSION_ERROR)
                | Outcome::Status(400 | 501)
        );
        assert!(is_rejected, "{fields:?}: {outcome:?}");
    }
    assert_eq!(upstream.served(), 0, "nothing malformed goes on");
}

#[test]
fn rejects_content_length_mismatch() {
    let upstream = Upstream::echo("a");
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    let post = |length| {
        let mut fields = with(&[("content-length", length)]);
        fields[0] = (":method", "POST");
        block(&fields)
    };
    for (length, content, expected) in [
        ("2", "hi", Outcome::Status(200)),
        ("1", "hi", Outcome::Reset(PROTOCOL_ERROR)),
        ("3", "hi", Outcome::Reset(PROTOCOL_ERROR)),
        ("0", "hi", Outcome::Reset(PROTOCOL_ERROR)),
        ("x", "hi", Outcome::Reset(PROTOCOL_ERROR)),
    ] {
        let mut client = Frames::connect(edge.address, &[]);
        client.send_together(&[
            (HEADERS, END_HEADERS, 1, &post(length)),
            (DATA, END_STREAM, 1, content.as_bytes()),
        ]);
        assert_eq!(client.outcome(1), expected, "{length} for {content}");
    }
    let mut client = Frames::connect(edge.address, &[]);
    client.send(HEADERS, END_HEADERS | END_STREAM, 1, &post("3"));
    assert_eq!(client.outcome(1), Outcome::Reset(PROTOCOL_ERROR));
    assert_eq!(upstream.served(), 1);
}

/// Error codes for a frame of the wrong size; some implementations use the generic one.
const SIZE: &[u32] = &[FRAME_SIZE_ERROR, PROTOCOL_ERROR];

#[test]
#[expect(clippy::too_many_lines, reason = "a table of cases")]
fn connection_errors_send_goaway_with_code() {
    let upstream = Upstream::echo("a");
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    let get = block(&GET);
    let (get, long) = (get.as_slice(), vec![0; 16_385]);
    let whole = END_HEADERS | END_STREAM;
    type Sent<'a> = (u8, u8, u32, &'a [u8]);
    let cases: [(&str, &[Sent<'_>], &[u32]); 16] = [
        (
            "data of no stream",
            &[(DATA, 0, 0, b"x")],
            &[PROTOCOL_ERROR],
        ),
        (
            "data of an idle stream",
            &[(DATA, 0, 1, b"x")],
            &[PROTOCOL_ERROR],
        ),
        (
            "headers of no stream",
            &[(HEADERS, whole, 0, get)],
            &[PROTOCOL_ERROR],
        ),
        (
            "a stream of the server",
            &[(HEADERS, whole, 2, get)],
            &[PROTOCOL_ERROR],
        ),
        (
            "a stream that is past",
            &[(HEADERS, whole, 3, get), (HEADERS, whole, 1, get)],
            &[PROTOCOL_ERROR, STREAM_CLOSED],
        ),
        ("a frame too long", &[(DATA, 0, 1, &long)], SIZE),
        ("half a setting", &[(SETTINGS, 0, 0, &[0; 5])], SIZE),
        (
            "settings of a stream",
            &[(SETTINGS, 0, 1, &[])],
            &[PROTOCOL_ERROR],
        ),
        (
            "a window of more than 2^31",
            &[(SETTINGS, 0, 0, &[0, 4, 0xff, 0xff, 0xff, 0xff])],
            &[FLOW_CONTROL_ERROR, PROTOCOL_ERROR],
        ),
        ("a short ping", &[(PING, 0, 0, &[0; 7])], SIZE),
        (
            "a promise of the client",
            &[(PUSH_PROMISE, END_HEADERS, 1, get)],
            &[PROTOCOL_ERROR],
        ),
        (
            "a window that does not grow",
            &[(WINDOW_UPDATE, 0, 0, &[0; 4])],
            &[PROTOCOL_ERROR],
        ),
        (
            "a reset of an idle stream",
            &[(RST_STREAM, 0, 1, &[0; 4])],
            &[PROTOCOL_ERROR],
        ),
        (
            "a continuation of nothing",
            &[(CONTINUATION, END_HEADERS, 1, get)],
            &[PROTOCOL_ERROR],
        ),
        (
            "a ping inside a field block",
            &[(HEADERS, END_STREAM, 1, get), (PING, 0, 0, &[0; 8])],
            &[PROTOCOL_ERROR],
        ),
        (
            "fields out of no table",
            &[(HEADERS, whole, 1, &[0xff, 0x7f])],
            &[COMPRESSION_ERROR, PROTOCOL_ERROR],
        ),
    ];
    for (name, frames, codes) in cases {
        let mut client = Frames::connect(edge.address, &[]);
        for (kind, flags, stream, payload) in frames {
            client.send(*kind, *flags, *stream, payload);
        }
        // Valid streams may get their responses first.
        let outcome = client.outcome(u32::MAX);
        let is_expected = matches!(outcome, Outcome::GoneAway(code) if codes.contains(&code));
        assert!(is_expected, "{name}: {outcome:?}");
    }
}

#[test]
fn ignores_unknown_frames_and_sends_acks() {
    let upstream = Upstream::echo("a");
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    let mut client = Frames::connect(edge.address, &[(0xbeef, 1)]);
    client.send(0xfe, 0xff, 0, b"unknown");
    client.send(PING, 0, 0, b"12345678");
    // A block in pieces, with a reserved bit set in the number of its stream.
    let get = block(&GET);
    client.send(HEADERS, END_STREAM, 1 | 1 << 31, &get[..5]);
    client.send(CONTINUATION, 0, 1, &get[5..9]);
    client.send(CONTINUATION, END_HEADERS, 1, &get[9..]);
    let (mut has_settings, mut has_pong) = (false, false);
    loop {
        let frame = client.receive().unwrap();
        match (frame.kind, frame.flags & ACK) {
            (SETTINGS, ACK) => has_settings = true,
            (PING, ACK) => has_pong = frame.payload == b"12345678",
            (HEADERS, _) => break,
            (GOAWAY | RST_STREAM, _) => panic!("{frame:?}"),
            _ => {}
        }
    }
    assert!(has_settings && has_pong);
}

#[test]
fn header_block_size_is_limited() {
    let upstream = Upstream::echo("a");
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    let value = "x".repeat(120);
    let many = |count| {
        let mut fields = GET.to_vec();
        fields.resize(GET.len() + count, ("x-many", value.as_str()));
        block(&fields)
    };
    for (count, status) in [(100, 200), (129, 431), (450, 431)] {
        let mut client = Frames::connect(edge.address, &[]);
        let fields = many(count);
        let mut pieces = fields.chunks(16_384).peekable();
        client.send(HEADERS, END_STREAM, 1, &[]);
        while let Some(piece) = pieces.next() {
            let flags = if pieces.peek().is_none() {
                END_HEADERS
            } else {
                0
            };
            client.send(CONTINUATION, flags, 1, piece);
        }
        assert_eq!(client.outcome(1), Outcome::Status(status), "{count}");
    }
    // CVE-2024-27316 and its like: a block that never ends.
    let mut client = Frames::connect(edge.address, &[]);
    client.send(HEADERS, END_STREAM, 1, &block(&GET));
    let piece = many(100);
    let started = Instant::now();
    for _ in 0..10_000 {
        let _ = client.0.write(&[]);
        client.send(CONTINUATION, 0, 1, &piece);
    }
    let outcome = client.outcome(1);
    let is_ended = matches!(
        outcome,
        Outcome::Closed | Outcome::GoneAway(ENHANCE_YOUR_CALM | PROTOCOL_ERROR | COMPRESSION_ERROR)
    );
    assert!(is_ended, "{outcome:?}");
    assert!(started.elapsed() < HANG_TIMEOUT);
    edge.wait_for("tidegate_edge_http_connections 0");
}

#[test]
fn a_reset_stream_ends_the_call_of_the_endpoint() {
    let upstream = Upstream::silent();
    let mut definition = api("api", "/", &[&upstream.url()]);
    // Nothing else ends the call.
    definition["endpointGroups"][0]["sharedConfiguration"] = json!({"http": {"readTimeout": 0}});
    let edge = Edge::serving(vec![definition]);
    let mut client = Frames::connect(edge.address, &[]);
    client.send(HEADERS, END_HEADERS | END_STREAM, 1, &block(&GET));
    while upstream.served() == 0 {
        thread::sleep(Duration::from_millis(5));
    }
    client.send(RST_STREAM, 0, 1, &CANCEL.to_be_bytes());
    edge.wait_for("tidegate_edge_upstream_connections 0");
    // The connection is as good as before.
    client.send(PING, 0, 0, b"12345678");
    while client.receive().unwrap().kind != PING {}
}

#[test]
fn head_gets_the_fields_of_get_and_no_content() {
    let upstream = Upstream::echo("a");
    let mut mocked = api("mocked", "/mocked", &[&upstream.url()]);
    let mock = json!({"policy": "mock", "enabled": true,
        "configuration": {"status": "200", "content": "hello"}});
    mocked["flows"] = json!([flow("/", "STARTS_WITH", &json!([mock]), &json!([]))]);
    let edge = Edge::serving(vec![mocked, api("api", "/api", &[&upstream.url()])]);
    for (path, status) in [("/api", 200), ("/mocked", 200), ("/nowhere", 404)] {
        let mut client = Frames::connect(edge.address, &[]);
        let fields = [
            (":method", "HEAD"),
            (":scheme", "http"),
            (":path", path),
            (":authority", "a"),
        ];
        client.send(HEADERS, END_HEADERS | END_STREAM, 1, &block(&fields));
        let response = loop {
            let frame = client.receive().unwrap();
            if frame.stream == 1 {
                break frame;
            }
        };
        assert_eq!(
            (response.kind, response.flags & END_STREAM),
            (HEADERS, END_STREAM),
            "{path}"
        );
        assert_eq!(super::frames::status(&response.payload), status, "{path}");
    }
}

#[test]
fn drain_sends_goaway_and_finishes_streams() {
    let upstream = Upstream::scripted(|_, stream| {
        thread::sleep(Duration::from_secs(2));
        let response = b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";
        stream.write_all(response).is_ok()
    });
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    let mut client = Frames::connect(edge.address, &[]);
    client.send(HEADERS, END_HEADERS | END_STREAM, 1, &block(&GET));
    while upstream.served() == 0 {
        thread::sleep(Duration::from_millis(5));
    }
    let stopping = thread::spawn(move || drop(edge));
    let mut kinds = Vec::new();
    while let Some(frame) = client.receive() {
        if frame.kind == PING {
            // This acknowledges the GOAWAY to the edge.
            client.send(PING, ACK, 0, &frame.payload);
        }
        kinds.push(frame.kind);
    }
    let place = |kind| kinds.iter().position(|known| *known == kind);
    assert!(
        place(GOAWAY).is_some() && place(GOAWAY) < place(HEADERS),
        "{kinds:?}"
    );
    stopping.join().unwrap();
}

#[test]
fn rapid_reset_closes_connection() {
    let upstream = Upstream::scripted(|_, _| {
        thread::sleep(Duration::from_millis(100));
        false
    });
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    let mut client = Frames::connect(edge.address, &[]);
    let get = block(&GET);
    // CVE-2023-44487: each request is cancelled at once, so that the number of open streams is no limit.
    for request in 0..20_000 {
        let stream = 2 * request + 1;
        client.send(HEADERS, END_HEADERS | END_STREAM, stream, &get);
        client.send(RST_STREAM, 0, stream, &CANCEL.to_be_bytes());
    }
    let outcome = client.outcome(u32::MAX);
    assert!(
        matches!(
            outcome,
            Outcome::Closed | Outcome::GoneAway(ENHANCE_YOUR_CALM)
        ),
        "{outcome:?}"
    );
    edge.wait_for("tidegate_edge_http_connections 0");
    assert!(upstream.served() < 2_000, "{} calls", upstream.served());
}
