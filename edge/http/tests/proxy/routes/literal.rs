//! The text of a route is never evaluated.

use serde_json::json;

use super::fixture::{RoutedEdge, backend};
use crate::{client::get, upstream::Upstream};

#[test]
fn expressions_and_references_in_headers_arrive_unchanged() {
    let upstream = Upstream::echo("a");
    let text = "{#request.id} {#secrets.get('/env/key')} secret://env/key ${HOME} {#";
    let changes = json!({"set": [{"name": "x-set", "value": text}], "add": [{"name": "x-add", "value": text}]});
    let edge = RoutedEdge::serving(json!([{
        "filters": {"requestHeaders": changes, "responseHeaders": changes},
        "backends": [backend(upstream.address)],
    }]));
    let response = get(edge.address, "/", &[]);
    for name in ["x-set", "x-add"] {
        assert_eq!(response.header(name), Some(text));
        assert!(
            response.body.contains(&format!("{name}: {text}\r\n")),
            "{response:?}"
        );
    }
}

#[test]
fn rewritten_path_names_no_endpoint_and_no_capture() {
    let (upstream, other) = (Upstream::echo("a"), Upstream::echo("other"));
    let edge = RoutedEdge::serving(json!([{
        "matches": [{"path": {"prefix": "/old"}}],
        "filters": {"rewrite": {"path": {"prefix": "/$1"}}},
        "backends": [backend(upstream.address)],
    }]));
    let response = get(edge.address, &format!("/old/http:/{}/", other.address), &[]);
    assert!(response.body.starts_with("GET /$1/http:/"), "{response:?}");
    assert_eq!(other.served(), 0);
}
