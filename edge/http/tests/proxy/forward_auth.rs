//! What a `forward-auth` service learns about the client.

use serde_json::json;
use tidegate_edge_http::WorkerSettings;
use tidegate_edge_testkit::definition::{api, flow, object, snapshot};

use crate::{client::get, edge::Edge, upstream::Upstream};

#[test]
fn only_a_listed_proxy_describes_the_client_to_the_service() {
    let service = Upstream::responding(|received| {
        let head = received.head.to_lowercase();
        format!(
            "HTTP/1.1 403 Forbidden\r\ncontent-length: {}\r\n\r\n{head}",
            head.len()
        )
    });
    let configuration = json!({"protocol": "forward-auth", "target": service.url(), "timeout": 30_000,
                               "http": {"allowedHeaders": ["X-Forwarded-*", "True-Client-IP"]}});
    let step = json!({"policy": "external-auth", "enabled": true, "configuration": configuration});
    let mut definition = api("api", "/", &[&service.url()]);
    definition["flows"] = json!([flow("/", "STARTS_WITH", &json!([step]), &json!([]))]);
    let snapshot = snapshot(1, vec![object(definition)], vec![]);
    let claims = [
        ("x-forwarded-for", "192.0.2.1"),
        ("x-forwarded-proto", "https"),
        ("x-forwarded-user", "root"),
        ("x-real-ip", "192.0.2.1"),
        ("true-client-ip", "192.0.2.1"),
    ];
    for (proxies, is_trusted) in [
        (None, false),
        (Some("10.0.0.1"), false),
        (Some("127.0.0.1"), true),
    ] {
        let mut settings = WorkerSettings::default();
        settings.forwarding.trusted = proxies.unwrap_or_default().parse().unwrap();
        let edge = Edge::with(&snapshot, settings, None);
        let head = get(edge.address, "/", &claims).body;
        let passed = claims.map(|(name, value)| head.contains(&format!("{name}: {value}")));
        assert_eq!(passed, [is_trusted; 5], "{proxies:?}: {head}");
        assert_eq!(head.contains("x-real-ip: 127.0.0.1"), !is_trusted, "{head}");
    }
}
