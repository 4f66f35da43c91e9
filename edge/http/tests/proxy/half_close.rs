//! HTTP/1 clients that close their sending side after the request.

use std::{
    io::{Read as _, Write as _},
    net::{Shutdown, TcpStream},
};

use tidegate_edge_testkit::definition::api;

use crate::{
    client::{connect, read_head, read_response},
    edge::Edge,
    fast_path::both_paths,
    upstream::{ManualUpstream, Upstream},
};

const GET: &str = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";

fn half_closed(edge: &Edge, request: &str) -> TcpStream {
    let mut client = connect(edge.address);
    client.write_all(request.as_bytes()).unwrap();
    client.shutdown(Shutdown::Write).unwrap();
    client
}

#[test]
fn the_response_arrives_whole() {
    let upstream = Upstream::echo("a");
    let post = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nhi";
    for edge in both_paths(&api("api", "/", &[&upstream.url()])) {
        for (request, end) in [
            (GET, "\r\n\r\n"),
            ("GET / HTTP/1.0\r\n\r\n", "\r\n\r\n"),
            (post, "hi"),
        ] {
            let response = read_response(&mut half_closed(&edge, request));
            assert!(response.head.starts_with("HTTP/1.1 200 OK\r\n"));
            assert!(response.body.ends_with(end), "{response:?}");
        }
    }
}

#[test]
fn pipelined_requests_all_get_their_responses() {
    let upstream = Upstream::echo("a");
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    let mut text = String::new();
    let mut client = half_closed(&edge, &GET.repeat(3));
    client.read_to_string(&mut text).unwrap();
    assert!(text.starts_with("HTTP/1.1 200 OK\r\n"), "{text}");
    assert_eq!(text.matches("\nHTTP/1.1 200 OK\r\n").count(), 2, "{text}");
}

#[test]
fn a_streamed_response_continues() {
    let upstream = ManualUpstream::bind();
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    let mut client = half_closed(&edge, GET);
    let (mut stream, _) = upstream.accept();
    let head = b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n";
    stream.write_all(head).unwrap();
    assert!(read_head(&mut client).starts_with("HTTP/1.1 200 OK\r\n"));
    for piece in [b"ab", b"cd"] {
        stream.write_all(piece).unwrap();
        let mut received = [0; 2];
        client.read_exact(&mut received).unwrap();
        assert_eq!(&received, piece);
    }
}

#[test]
fn a_client_that_closes_altogether_cancels_the_upstream_request() {
    let upstream = ManualUpstream::bind();
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["endpointGroups"][0]["sharedConfiguration"] =
        serde_json::json!({"http": {"readTimeout": 0, "idleTimeout": 0}});
    let edge = Edge::serving(vec![definition]);
    for is_streaming in [false, true] {
        let mut client = connect(edge.address);
        client.write_all(GET.as_bytes()).unwrap();
        let (mut stream, _) = upstream.accept();
        if is_streaming {
            let head = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
            stream.write_all(head).unwrap();
            read_head(&mut client);
        }
        drop(client);
        assert_eq!(stream.read(&mut [0]).unwrap(), 0);
        // The request was cancelled, and did not run into the request timeout.
        edge.wait_for(r#"tidegate_edge_http_requests_total{api="api",status="4xx"} 1"#);
    }
}
