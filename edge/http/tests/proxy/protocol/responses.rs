//! How valid endpoint responses reach the client (RFC 9110, 9112).

use std::io::Write as _;

use serde_json::json;
use tidegate_edge_testkit::definition::{add_header, api, flow};

use super::{exchange, round_trip};
use crate::{edge::Edge, upstream::Upstream};

fn edge_before(response: &'static str) -> Edge {
    let upstream = Upstream::scripted(move |_, stream| {
        let _ = stream.write_all(response.as_bytes());
        false
    });
    Edge::serving(vec![api("api", "/", &[&upstream.url()])])
}

#[test]
fn bodyless_response_ignores_framing_headers() {
    for (method, response, length) in [
        (
            "HEAD",
            "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n",
            Some("5"),
        ),
        (
            "HEAD",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
            None,
        ),
        ("GET", "HTTP/1.1 204 No Content\r\n\r\n", None),
        (
            "GET",
            "HTTP/1.1 304 Not Modified\r\nETag: \"a\"\r\n\r\n",
            None,
        ),
    ] {
        let edge = edge_before(response);
        let request = format!("{method} / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
        let received = round_trip(edge.address, &request);
        assert_eq!(received.body, "", "{method} {response}");
        if let Some(length) = length {
            assert_eq!(
                received.header("content-length"),
                Some(length),
                "{method} {response}"
            );
        }
    }
}

#[test]
fn early_hints_reach_browsers_with_their_links_alone() {
    let edge = edge_before(
        "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\nX-Secret: 1\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n\
         HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok",
    );
    let hints = "link: </a>\r\n\r\n";
    for (version, mode, hints) in [
        ("1.0", "navigate", ""),
        ("1.1", "cors", ""),
        ("1.1", "navigate", hints),
    ] {
        let request = format!(
            "GET / HTTP/{version}\r\nHost: a\r\nSec-Fetch-Mode: {mode}\r\nConnection: close\r\n\r\n"
        );
        let received = exchange(edge.address, &request);
        let text = String::from_utf8_lossy(&received).into_owned();
        let (before, last) = text
            .split_once("HTTP/1.1 200 OK\r\n")
            .expect("a final response");
        assert!(last.ends_with("\r\n\r\nok"), "{text}");
        assert_eq!(before.is_empty(), hints.is_empty(), "{text}");
        assert!(before.ends_with(hints) && !text.contains("ecret"), "{text}");
    }
}

#[test]
fn trailers_arrive_whether_a_step_reads_the_body_or_not() {
    for value in ["1", "{#response.content.length()}"] {
        let upstream = Upstream::scripted(|_, stream| {
            let head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
            let body = "5\r\nhello\r\n0\r\nGrpc-Status: 0\r\n\r\n";
            let _ = stream.write_all(format!("{head}{body}").as_bytes());
            false
        });
        let mut definition = api("api", "/", &[&upstream.url()]);
        let steps = json!([add_header("X-Length", value)]);
        definition["flows"] = json!([flow("/", "STARTS_WITH", &json!([]), &steps)]);
        let edge = Edge::serving(vec![definition]);
        let request = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
        let received = exchange(edge.address, request);
        let text = String::from_utf8_lossy(&received).to_ascii_lowercase();
        let end = "\r\n\r\n5\r\nhello\r\n0\r\ngrpc-status: 0\r\n\r\n";
        assert!(text.ends_with(end), "{value}: {text}");
    }
}

#[test]
fn bodies_of_every_framing_arrive_whole() {
    for response in [
        "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n3;x=y\r\nllo\r\n0\r\nT: 1\r\n\r\n",
        "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nhello",
        "HTTP/1.0 200 OK\r\n\r\nhello",
    ] {
        let edge = edge_before(response);
        let received = round_trip(
            edge.address,
            "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n",
        );
        assert_eq!(
            (received.status, received.body.as_str()),
            (200, "hello"),
            "{response}"
        );
    }
}
