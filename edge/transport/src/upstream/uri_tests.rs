//! Upstream URIs.

use super::uri::{TargetPath, upstream_target, upstream_uri};

#[test]
fn target_and_request_are_joined() {
    for (target, path, query, expected) in [
        (("", None), "/x", None, "/x"),
        (("/", None), "/x", None, "/x"),
        (("/v1/", None), "/x", None, "/v1/x"),
        (("/v1", None), "", None, "/v1"),
        (("/v1/", None), "", None, "/v1/"),
        (("/v1/", Some("k")), "", Some("a"), "/v1/?a&k"),
        (("", None), "", None, "/"),
        (("/v1", None), "/", None, "/v1/"),
        (("/v1", None), "x", None, "/v1/x"),
        (("", None), "/x", Some("a=1;b&c=%20"), "/x?a=1;b&c=%20"),
        (("", Some("k=v")), "/x", Some("a=1"), "/x?a=1&k=v"),
        (("", Some("k=v")), "/x", None, "/x?k=v"),
        (("", None), "/x", Some(""), "/x?"),
        (("/b", Some("k=v")), "/%2F//é", Some(""), "/b/%2F//é?k=v"),
    ] {
        let target = TargetPath::new(target.0, target.1);
        let uri = upstream_uri(&target, path, query).unwrap();
        assert_eq!(uri.to_string(), expected);
    }
}

#[test]
fn rejects_invalid_uri() {
    for (path, query) in [("/a b", None), ("/a\r\nX: y", None), ("/a", Some("q=\n"))] {
        assert_eq!(
            upstream_uri(&TargetPath::default(), path, query),
            None,
            "{path} {query:?}"
        );
    }
}

#[test]
fn a_raw_target_differs_from_its_uri_in_quotes_and_angle_brackets_alone() {
    let target = |query| upstream_target(&TargetPath::default(), "/a", Some(query));
    let (uri, raw) = target("q=<\">#\r\nX: y").unwrap();
    assert_eq!(uri, "/a?q=%3C%22%3E");
    assert_eq!(raw.as_deref(), Some("/a?q=<\">"));
    assert_eq!(target("q=\"\r\nX: y"), None);
}
