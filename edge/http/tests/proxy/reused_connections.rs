//! Peers that close a kept connection as a request arrives.

use std::{collections::HashSet, io::Write as _, sync::Mutex};

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::{api, flow};

use crate::{
    client::{connect, parse, read_head},
    edge::Edge,
    upstream::Upstream,
};

/// Responds once on each connection, and closes it after writing `last` for the second request.
fn closing(last: &'static str) -> Upstream {
    let peers = Mutex::new(HashSet::new());
    Upstream::scripted(move |received, stream| {
        if peers.lock().unwrap().insert(stream.peer_addr().unwrap()) {
            let response = format!(
                "HTTP/1.1 200 OK\r\nx-body: {}\r\ncontent-length: 0\r\n\r\n",
                received.body
            );
            return stream.write_all(response.as_bytes()).is_ok();
        }
        stream.write_all(last.as_bytes()).unwrap();
        false
    })
}

/// Sends two requests on one connection, so that one worker handles both.
fn statuses(definition: Value, method: &str) -> [u16; 2] {
    let edge = Edge::serving(vec![definition]);
    let mut stream = connect(edge.address);
    [(); 2].map(|()| {
        write!(
            stream,
            "{method} / HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\nhi"
        )
        .unwrap();
        let head = parse(read_head(&mut stream).as_bytes());
        assert_eq!(head.header("x-body"), (head.status == 200).then_some("hi"));
        head.status
    })
}

#[test]
fn a_put_is_repeated_unless_its_response_has_begun() {
    for (method, last, status) in [("PUT", "", 200), ("PUT", "H", 502), ("POST", "", 502)] {
        let upstream = closing(last);
        assert_eq!(
            statuses(api("shop", "/", &[&upstream.url()]), method),
            [200, status],
            "{method} {last}"
        );
    }
}

#[test]
fn the_authorisation_check_of_a_post_is_repeated() {
    let service = closing("");
    let upstream = Upstream::responding(|_| {
        "HTTP/1.1 200 OK\r\nx-body: hi\r\ncontent-length: 0\r\n\r\n".to_owned()
    });
    let mut definition = api("shop", "/", &[&upstream.url()]);
    let step =
        json!({"policy": "external-auth", "configuration": {"target": service.url(), "http": {}}});
    definition["flows"] = json!([flow("/", "STARTS_WITH", &json!([step]), &json!([]))]);
    assert_eq!(statuses(definition, "POST"), [200, 200]);
}
