//! Valid request targets are the same in every HTTP version.

use serde_json::json;
use tidegate_edge_testkit::definition::{add_header, api, flow};

use super::{
    frames::{END_HEADERS, END_STREAM, Frames, HEADERS, Outcome, block},
    round_trip,
};
use crate::{client::get, edge::Edge, fast_path::both_paths, upstream::Upstream};

#[test]
fn every_version_takes_the_same_targets() {
    let upstream = Upstream::echo("a");
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    for (target, status) in [
        ("/a;b=1,2", 200),
        ("/a|b[c]{d}", 200),
        ("/a?q=[a]{b}|c", 200),
        // Browsers send these unescaped in queries.
        ("/a?q=a^b`c\\d", 200),
        ("/a?b?c/d", 200),
        ("/a^b", 400),
        ("/a`b", 400),
        ("/a\\b", 400),
        ("/a\"b", 400),
        ("/a<b>", 400),
        ("/\u{e9}", 400),
        ("/a?q=\u{e9}", 200),
        ("/a?q=%00%zz%", 200),
        ("/a%00b", 400),
        ("/a%zz", 400),
        ("/a%2", 400),
        ("/100%?q", 400),
        ("a", 400),
        ("/a/../b", 400),
        ("/a/%2E./b", 400),
    ] {
        let request = format!("GET {target} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
        let over_http1 = round_trip(edge.address, &request);
        assert_eq!(over_http1.status, status, "{target}: {over_http1:?}");
        if status == 200 {
            let line = format!("GET {target} HTTP/1.1\r\n");
            assert!(over_http1.body.starts_with(&line), "{over_http1:?}");
        }
        let mut client = Frames::connect(edge.address, &[]);
        let fields = [
            (":method", "GET"),
            (":scheme", "http"),
            (":path", target),
            (":authority", "a"),
        ];
        client.send(HEADERS, END_HEADERS | END_STREAM, 1, &block(&fields));
        let over_http2 = client.outcome(1);
        let is_same = match over_http2 {
            Outcome::Status(found) => found == status,
            // The client library rejects some of them itself.
            Outcome::Reset(_) => status == 400,
            Outcome::GoneAway(_) | Outcome::Closed => false,
        };
        assert!(is_same, "{target}: {over_http2:?}");
    }
}

#[test]
fn quotes_and_angle_brackets_in_a_query_reach_the_upstream_unchanged() {
    let upstream = Upstream::echo("a");
    let target = format!("{}/v1?k=1", upstream.url());
    for edge in both_paths(&api("api", "/shop", &[&target])) {
        for (sent, expected) in [
            (r#"/shop/?where={"id":[7]}"#, r#"/v1/?where={"id":[7]}&k=1"#),
            ("/shop/%61?n=>2&m=%3C<", "/v1/a?n=>2&m=%3C<&k=1"),
            ("http://a/shop?\"", "/v1?\"&k=1"),
        ] {
            let seen = get(edge.address, sent, &[]).body;
            assert!(seen.starts_with(&format!("GET {expected} ")), "{seen}");
        }
        for sent in ["/shop/?q=\"#a", "/shop/../?q=\"", "/shop/\"?q=\""] {
            assert_eq!(get(edge.address, sent, &[]).status, 400, "{sent}");
        }
    }
}

#[test]
fn policies_see_such_a_query_unchanged() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let step = add_header("x-seen", "{#request.params['q'][0]} {#request.uri}");
    definition["flows"] = json!([flow("/", "STARTS_WITH", &json!([step]), &json!([]))]);
    let edge = Edge::serving(vec![definition]);
    let seen = get(edge.address, "/a?q=<\"b\">", &[]).body;
    assert!(seen.contains("x-seen: <\"b\"> /a?q=<\"b\">\r\n"), "{seen}");
}
