//! What existing applications expect of a proxy, behind a short manifest.

use std::{
    io::{Read as _, Write as _},
    sync::atomic::{AtomicUsize, Ordering},
};

use serde_json::json;
use tidegate_edge_http::WorkerSettings;
use tidegate_edge_testkit::definition::{object, snapshot};

use crate::{
    client::{connect, get, read_head, send},
    edge::{Edge, LogFile},
    fast_path::{both_definitions, both_paths},
    manifest::short,
    upstream::{ManualUpstream, Upstream},
};

#[test]
fn a_redirect_to_the_target_leads_back_through_the_edge() {
    let upstream = Upstream::responding(|received| {
        let host = received
            .head
            .lines()
            .find_map(|line| line.strip_prefix("host: "))
            .unwrap();
        format!(
            "HTTP/1.1 307 Moved\r\nlocation: http://{host}/v1/items/?page=2\r\ncontent-length: 0\r\n\r\n"
        )
    });
    let url = format!("{}/v1", upstream.url());
    for target in [json!(url), json!({"url": url, "keepHost": true})] {
        for edge in both_paths(&short(&json!({"path": "/shop", "target": target}))) {
            let response = get(edge.address, "/shop/items", &[]);
            assert_eq!(
                response.header("location"),
                Some("http://gateway.test/shop/items/?page=2")
            );
        }
    }
    let definition = short(&json!({"path": "/shop", "target": url}));
    for edge in both_definitions(&definition).map(Edge::behind_proxy) {
        for (field, expected) in [
            (("X-Forwarded-Proto", "https"), "https://gateway.test"),
            (("Forwarded", "proto=https"), "https://gateway.test"),
            (("X-Forwarded-Host", "shop.test"), ""),
            (("Forwarded", "host=shop.test"), ""),
        ] {
            let response = get(edge.address, "/shop/items", &[field]);
            let expected = format!("{expected}/shop/items/?page=2");
            assert_eq!(response.header("location"), Some(&*expected), "{field:?}");
        }
    }
}

#[test]
fn a_redirect_after_a_rewritten_path_leads_back_through_the_edge() {
    let upstream = Upstream::responding(|received| {
        let location = received
            .head
            .lines()
            .find_map(|line| line.strip_prefix("x-location: "));
        let location = location.unwrap();
        format!("HTTP/1.1 302 Found\r\nlocation: {location}\r\ncontent-length: 0\r\n\r\n")
    });
    let url = upstream.url();
    let rules = json!([
        {"pattern": "/api/?(.*)", "url": "/{#group[0]}"},
        {"pattern": "/v1(.*)", "url": "/legacy{#group[0]}"},
    ]);
    let step = json!({"policy": "dynamic-routing", "configuration": {"rules": rules}});
    let edge = Edge::serving(vec![short(
        &json!({"path": "/site", "target": url, "request": [step]}),
    )]);
    for (path, location, expected) in [
        (
            "/site/api/items",
            "TARGET/items/",
            "http://gateway.test/site/api/items/",
        ),
        (
            "/site/api",
            "TARGET/login?a=b",
            "http://gateway.test/site/api/login?a=b",
        ),
        ("/site/api/items", "/login", "/site/api/login"),
        ("/site/api/items", "/site/home", "/site/home"),
        (
            "/site/v1/items",
            "TARGET/legacy/items/7",
            "http://gateway.test/site/v1/items/7",
        ),
        (
            "/site/v1/items",
            "TARGET/login",
            "http://gateway.test/site/login",
        ),
        (
            "/site/v1/items",
            "https://id.test/legacy/",
            "https://id.test/legacy/",
        ),
    ] {
        let location = location.replace("TARGET", &url);
        let response = get(edge.address, path, &[("x-location", &location)]);
        assert_eq!(
            response.header("location"),
            Some(expected),
            "{path} {location}"
        );
    }
}

#[test]
fn the_destination_of_a_copy_names_the_target() {
    let upstream = Upstream::echo("a");
    let target = format!("{}/dav", upstream.url());
    let edge = Edge::serving(vec![short(&json!({"path": "/files", "target": target}))]);
    let fields = [("Destination", "https://gateway.test/files/b")];
    let received = send(edge.address, "COPY", "/files/a", &fields, "")
        .body
        .to_lowercase();
    assert!(
        received.contains(&format!("destination: {target}/b\r\n")),
        "{received}"
    );
}

#[test]
fn a_navigation_to_the_path_of_an_application_gets_its_last_slash() {
    let upstream = Upstream::echo("a");
    let navigation = [("Sec-Fetch-Mode", "navigate")];
    for edge in both_paths(&short(&json!({"path": "/app", "target": upstream.url()}))) {
        for fields in [navigation, [("Upgrade-Insecure-Requests", "1")]] {
            let response = get(edge.address, "/app?a=b", &fields);
            assert_eq!(
                (response.status, response.header("location")),
                (307, Some("/app/?a=b"))
            );
        }
        for response in [
            get(edge.address, "/app/", &navigation),
            get(edge.address, "/app", &[("Accept", "text/html")]),
            get(edge.address, "/app", &[("Sec-Fetch-Mode", "cors")]),
            send(edge.address, "POST", "/app", &navigation, "a=b"),
        ] {
            assert_eq!(response.status, 200, "{response:?}");
        }
    }
    // With a slash, this backend would get another path.
    let page = format!("{}/page.html", upstream.url());
    for edge in both_paths(&short(&json!({"path": "/app", "target": page}))) {
        assert_eq!(get(edge.address, "/app", &navigation).status, 200);
    }
}

#[test]
fn the_backend_learns_the_public_url_on_both_paths() {
    let upstream = Upstream::echo("a");
    for definition in both_definitions(&short(&json!({"target": upstream.url()}))) {
        let mut settings = WorkerSettings::default();
        settings.forwarding.trusted = "127.0.0.1".parse().unwrap();
        let names = ["for", "proto", "host", "port"];
        settings.forwarding.fields = names
            .map(|name| format!("x-forwarded-{name}").parse().unwrap())
            .into();
        let edge = Edge::with(
            &snapshot(1, vec![object(definition)], vec![]),
            settings,
            None,
        );
        let received = get(edge.address, "/", &[("X-Forwarded-Proto", "https")])
            .body
            .to_lowercase();
        for line in [
            "for: 127.0.0.1",
            "proto: https",
            "host: gateway.test",
            "port: 443",
        ] {
            assert!(
                received.contains(&format!("x-forwarded-{line}\r\n")),
                "{received}"
            );
        }
    }
}

#[test]
fn accept_encoding_passes_unless_a_step_reads_the_response() {
    let upstream = Upstream::echo("a");
    let rewriting = json!({"policy": "url-rewriting", "configuration": {"fromRegex": "none", "toReplacement": "x"}});
    let flows = json!([{"selectors": [{"path": "/read"}], "response": [rewriting]}]);
    let is_offered = |edge: &Edge, path| {
        get(edge.address, path, &[("Accept-Encoding", "gzip")])
            .body
            .contains("gzip")
    };
    let edge = Edge::serving(vec![short(&json!({"target": upstream.url()}))]);
    assert!(is_offered(&edge, "/"));
    let edge = Edge::serving(vec![short(
        &json!({"target": upstream.url(), "flows": flows}),
    )]);
    assert_eq!(
        ["/", "/read"].map(|path| is_offered(&edge, path)),
        [true, false]
    );
}

#[test]
fn a_connection_that_carried_a_login_is_not_reused() {
    for (credentials, is_reused) in [
        ("Negotiate YII=", false),
        ("ntlm TlRM", false),
        ("Bearer a", true),
    ] {
        let upstream = ManualUpstream::bind();
        let edge = Edge::serving(vec![short(&json!({"target": upstream.url()}))]);
        let mut client = connect(edge.address);
        write!(
            client,
            "GET / HTTP/1.1\r\nhost: a\r\nauthorization: {credentials}\r\n\r\n"
        )
        .unwrap();
        let (mut backend, _) = upstream.accept();
        backend
            .write_all(b"HTTP/1.1 204 No Content\r\n\r\n")
            .unwrap();
        read_head(&mut client);
        client
            .write_all(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n")
            .unwrap();
        assert_eq!(
            backend.read(&mut [0]).unwrap() > 0,
            is_reused,
            "{credentials}"
        );
    }
}

#[test]
fn an_offer_of_one_protocol_is_tunnelled_unless_it_could_carry_requests() {
    let upstream = Upstream::scripted(|received, stream| {
        if !received.head.to_lowercase().contains("upgrade: ") {
            return stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").is_ok();
        }
        stream
            .write_all(
                b"HTTP/1.1 101 Switching\r\nconnection: upgrade\r\nupgrade: SPDY/3.1\r\n\r\n",
            )
            .unwrap();
        let _ = std::io::copy(&mut stream.try_clone().unwrap(), stream);
        false
    });
    let edge = Edge::serving(vec![short(&json!({"target": upstream.url()}))]);
    let offer = |protocol: &str| {
        let mut client = connect(edge.address);
        let head = "POST /exec HTTP/1.1\r\nhost: a\r\ncontent-length: 0\r\nconnection: upgrade";
        write!(client, "{head}\r\nupgrade: {protocol}\r\n\r\n").unwrap();
        (read_head(&mut client), client)
    };
    let (head, mut client) = offer("SPDY/3.1");
    assert!(head.starts_with("HTTP/1.1 101"), "{head}");
    client.write_all(b"ping").unwrap();
    let mut echo = [0; 4];
    client.read_exact(&mut echo).unwrap();
    assert_eq!(&echo, b"ping");
    for protocol in [
        "h2c",
        "H2",
        "HTTP/2.0",
        "TLS/1.2",
        "SPDY/3.1, h2c",
        "a h2c",
        "a\r\nupgrade: h2c",
    ] {
        assert!(offer(protocol).0.starts_with("HTTP/1.1 204"), "{protocol}");
    }
}

#[test]
fn a_rejected_path_is_recorded_under_its_api() {
    let (log, file) = LogFile::start();
    let definition = short(&json!({"path": "/s3", "target": "http://127.0.0.1:1"}));
    let edge = Edge::with(
        &snapshot(1, vec![object(definition)], vec![]),
        WorkerSettings::default(),
        Some(log),
    );
    assert_eq!(
        get(edge.address, "/s3/bucket/./a?api-key=secret", &[]).status,
        400
    );
    let text = file.text(edge);
    for part in [r#""api-id":"a""#, "/s3/bucket/./a", "400", "a segment `.`"] {
        assert!(text.contains(part), "{part} in {text}");
    }
    assert!(!text.contains("secret"), "{text}");
}

#[test]
fn the_page_that_a_form_redirects_to_is_not_served_from_the_cache() {
    let reads = AtomicUsize::new(0);
    let upstream = Upstream::responding(move |received| {
        if received.head.starts_with("POST") {
            return "HTTP/1.1 303 See Other\r\nlocation: /v1/posts/1\r\ncontent-length: 0\r\n\r\n"
                .to_owned();
        }
        let read = reads.fetch_add(1, Ordering::Relaxed);
        format!("HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n{read}")
    });
    let edge = Edge::serving(vec![short(&json!({
        "path": "/blog",
        "target": format!("{}/v1", upstream.url()),
        "request": [{"policy": "cache", "configuration": {"cacheName": "pages"}}],
        "resources": [{"name": "pages", "type": "cache"}],
    }))]);
    let read = || get(edge.address, "/blog/posts/1", &[]).body;
    assert_eq!([read(), read()], ["0", "0"]);
    send(edge.address, "POST", "/blog/comments", &[], "");
    assert_eq!(read(), "1");
}
