//! The failures that open the circuit of `policy-circuit-breaker` without an error status.

use std::io::{Read as _, Write as _};

use serde_json::json;
use tidegate_edge_testkit::definition::{api, flow};

use crate::{
    client::{connect, get},
    edge::Edge,
    upstream::{ManualUpstream, Upstream},
};

const REQUEST: &[u8] = b"GET / HTTP/1.1\r\nhost: a\r\nte: trailers\r\nconnection: close\r\n\r\n";

fn with_breaker(target: &str, slow_ms: u64) -> Edge {
    let mut definition = api("api", "/", &[target]);
    let steps = json!([{"policy": "policy-circuit-breaker", "enabled": true,
        "configuration": {"waitDurationInOpenState": 600_000, "slowCallDurationThreshold": slow_ms}}]);
    definition["flows"] = json!([flow("/", "STARTS_WITH", &steps, &json!([]))]);
    Edge::serving(vec![definition])
}

#[test]
fn a_grpc_failure_or_an_aborted_body_opens_the_circuit() {
    let statuses = [
        "grpc-status: 14\r\ncontent-length: 0\r\n\r\n",
        "transfer-encoding: chunked\r\n\r\n1\r\na\r\n0\r\ngrpc-status: 14\r\n\r\n",
        "transfer-encoding: chunked\r\n\r\n1\r\na\r\n",
        "transfer-encoding: chunked\r\n\r\n1\r\na\r\n0\r\ngrpc-status: 5\r\n\r\n",
    ]
    .map(|rest| {
        let upstream = Upstream::scripted(move |_, stream| {
            write!(
                stream,
                "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-type: application/grpc\r\n{rest}"
            )
            .unwrap();
            false
        });
        let edge = with_breaker(&upstream.url(), 600_000);
        let mut client = connect(edge.address);
        client.write_all(REQUEST).unwrap();
        // An aborted response may end with a reset.
        let _ = client.read_to_end(&mut Vec::new());
        get(edge.address, "/", &[]).status
    });
    assert_eq!(statuses, [503, 503, 503, 200]);
}

/// Returns the status of the request after one whose client has left. The endpoint is down by then.
fn status_after_abandoned(request: &[u8]) -> u16 {
    let upstream = ManualUpstream::bind();
    let edge = with_breaker(&upstream.url(), 0);
    let mut client = connect(edge.address);
    client.write_all(request).unwrap();
    let (mut call, _) = upstream.accept();
    socket2::SockRef::from(&client)
        .set_linger(Some(std::time::Duration::ZERO))
        .unwrap();
    drop(client);
    // The edge ends the call.
    let _ = call.read_to_end(&mut Vec::new());
    drop(upstream);
    get(edge.address, "/", &[]).status
}

#[test]
fn an_abandoned_call_is_slow_unless_its_upload_has_stalled() {
    for (request, opens) in [
        (REQUEST, true),
        (
            &b"POST / HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n"
                [..],
            true,
        ),
        (
            &b"POST / HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n"[..],
            false,
        ),
    ] {
        // The edge closes the call before it records it, so another worker may still admit the next request.
        let has_opened = (0..8).any(|_| status_after_abandoned(request) == 503);
        assert_eq!(has_opened, opens, "{}", request.escape_ascii());
    }
}
