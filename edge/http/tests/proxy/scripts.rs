//! Tests of scripts on the edge's real threads.

use serde_json::json;
use tidegate_edge_testkit::definition::{api, flow};

use crate::{client::get, edge::Edge, upstream::Upstream};

#[test]
fn a_script_that_cannot_be_interrupted_stops_only_its_own_api() {
    let upstream = Upstream::echo("a");
    let script = "if (request.headers.containsKey('X-Hang')) [].reverse.call({length: 2 ** 52});";
    let steps = json!([{"policy": "javascript", "configuration": {"script": script}}]);
    let definitions = ["stuck", "other"].map(|id| {
        let mut definition = api(id, &format!("/{id}"), &[&upstream.url()]);
        definition["flows"] = json!([flow("/", "STARTS_WITH", &steps, &json!([]))]);
        definition
    });
    let edge = Edge::serving(definitions.into());
    let statuses = || ["/stuck", "/other"].map(|path| get(edge.address, path, &[]).status);

    assert_eq!(statuses(), [200, 200]);
    assert_eq!(get(edge.address, "/stuck", &[("X-Hang", "1")]).status, 500);
    assert_eq!(statuses(), [500, 200]);
}
