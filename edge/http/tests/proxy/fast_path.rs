//! Passthrough APIs take the fast path, which must be indistinguishable from the full path.

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::{add_header, api, flow};

use crate::{
    client::{TestResponse, send},
    edge::Edge,
    upstream::Upstream,
};

/// Serves the same API twice: the second has a flow for an unused path, which forces the full path.
pub fn both_paths(definition: &Value) -> [Edge; 2] {
    both_definitions(definition).map(|definition| Edge::serving(vec![definition]))
}

/// The definitions of [`both_paths`].
pub fn both_definitions(definition: &Value) -> [Value; 2] {
    let mut watched = definition.clone();
    let step = json!([add_header("X-Never", "1")]);
    watched["flows"] = json!([flow("/never", "EQUALS", &step, &step)]);
    [definition.clone(), watched]
}

/// Returns the deterministic parts of a response: IDs and dates vary.
fn stable_parts(response: &TestResponse) -> (u16, Vec<String>, Vec<String>) {
    let lines = |text: &str| {
        let changes = |line: &&str| {
            let line = line.to_ascii_lowercase();
            line.starts_with("x-gravitee-request-id:")
                || line.starts_with("x-gravitee-transaction-id:") && line.len() > 50
                || line.starts_with("date:")
                || line.starts_with("content-length:")
        };
        // Header names are lower-cased only where the headers are parsed.
        let same_case = |line: &str| match line.split_once(": ") {
            Some((name, value)) => format!("{}: {value}", name.to_ascii_lowercase()),
            None => line.to_owned(),
        };
        let lines = text.lines().filter(|line| !changes(line));
        lines.map(same_case).collect::<Vec<_>>()
    };
    (
        response.status,
        lines(&response.head),
        lines(&response.body),
    )
}

#[test]
fn requests_and_responses_are_identical() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/shop", &[&format!("{}/base?k=v", upstream.url())]);
    definition["endpointGroups"][0]["sharedConfiguration"] =
        json!({"headers": [{"name": "X-Group", "value": "g"}]});
    let edges = both_paths(&definition);
    /// Method, target, fields and body.
    type Case<'a> = (&'a str, &'a str, &'a [(&'a str, &'a str)], &'a str);
    let cases: &[Case<'_>] = &[
        ("GET", "/shop", &[], ""),
        ("GET", "/shop/a%20b//c?x=1&y;z", &[("Accept", "*/*")], ""),
        (
            "POST",
            "/shop/orders",
            &[("Content-Type", "text/plain")],
            "some text",
        ),
        ("PUT", "/shop/orders/1", &[], ""),
        ("HEAD", "/shop/", &[], ""),
        (
            "GET",
            "/shop/",
            &[
                ("X-Forwarded-For", "192.0.2.7, 10.0.0.1"),
                ("X-Gravitee-Transaction-Id", "tx"),
                ("X-Gravitee-Client-Identifier", "me"),
                ("X-Gravitee-Request-Id", "mine"),
            ],
            "",
        ),
        (
            "GET",
            "/shop/",
            &[
                ("Accept-Encoding", "gzip"),
                ("Proxy-Authorization", "Basic x"),
                ("Trailer", "X-End"),
                ("TE", "trailers"),
                ("X-Twice", "1"),
                ("x-twice", "2"),
                ("X-Group", "client's"),
            ],
            "",
        ),
    ];
    for (method, path, fields, body) in cases {
        let [short, long] = edges
            .each_ref()
            .map(|edge| stable_parts(&send(edge.address, method, path, fields, body)));
        assert_eq!(short.0, 200, "{method} {path}");
        assert_eq!(short, long, "{method} {path}");
    }
    // Both count their responses.
    for edge in &edges {
        let responded = format!(r#"status="2xx"}} {}"#, cases.len());
        let counted = edge.scrape();
        assert!(counted.contains(&responded), "{counted}");
    }
}

#[test]
fn error_responses_are_identical() {
    let broken = Upstream::responding(|_received| "HTTP/1.1 nonsense\r\n\r\n".to_owned());
    for target in ["http://127.0.0.1:1", &broken.url()] {
        let edges = both_paths(&api("api", "/", &[target]));
        for accept in ["application/json", "text/plain"] {
            let fields = [("Accept", accept), ("X-Gravitee-Transaction-Id", "tx")];
            let [short, long] = edges
                .each_ref()
                .map(|edge| stable_parts(&send(edge.address, "GET", "/x", &fields, "")));
            assert_eq!(short.0, 502, "{target}");
            assert_eq!(short, long, "{target} {accept}");
        }
    }
}
