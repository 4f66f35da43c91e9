//! The idle timeout that an upstream announces in `Keep-Alive`.

use std::io::{Read as _, Write as _};

use serde_json::json;
use tidegate_edge_testkit::definition::api;

use crate::{
    client::{connect, read_head},
    edge::Edge,
    upstream::ManualUpstream,
};

#[test]
fn a_connection_is_reused_only_within_the_announced_timeout() {
    let upstream = ManualUpstream::bind();
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["endpointGroups"][0]["sharedConfiguration"] =
        json!({"http": {"keepAliveTimeout": 3_600_000}});
    let edge = Edge::serving(vec![definition]);
    let request = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n";
    let response = |value| format!("HTTP/1.1 204 No Content\r\nKeep-Alive: {value}\r\n\r\n");
    let mut client = connect(edge.address);
    for short in ["timeout=1", "max=9, Timeout=0"] {
        client.write_all(request).unwrap();
        let (mut stream, _) = upstream.accept();
        stream
            .write_all(response("timeout=600").as_bytes())
            .unwrap();
        read_head(&mut client);
        client.write_all(request).unwrap();
        read_head(&mut stream);
        stream.write_all(response(short).as_bytes()).unwrap();
        read_head(&mut client);
        assert_eq!(stream.read(&mut [0]).unwrap(), 0, "{short}");
    }
}
