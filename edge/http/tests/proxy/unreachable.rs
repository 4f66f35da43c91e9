//! A request goes to the next endpoint when no connection can be made.

use std::net::{Ipv4Addr, SocketAddr, TcpStream};

use serde_json::json;
use socket2::{Domain, Socket, Type};
use tidegate_edge_testkit::definition::api;

use crate::{
    client::{get, send},
    edge::Edge,
    fast_path::both_paths,
    manifest::short,
    upstream::Upstream,
};

/// Returns a socket that holds a port without listening, and its address.
fn closed() -> (Socket, SocketAddr) {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    socket
        .bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())
        .unwrap();
    let address = socket.local_addr().unwrap().as_socket().unwrap();
    (socket, address)
}

#[test]
fn no_request_fails_while_one_target_of_a_list_is_down() {
    let ((_port, dead), alive) = (closed(), Upstream::echo("alive"));
    let long = "x".repeat(100_000);
    for edge in both_paths(&short(
        &json!({"target": [format!("http://{dead}/dead"), alive.url()]}),
    )) {
        for body in ["", "", "order", "order", &long, &long] {
            let response = send(edge.address, "POST", "/orders", &[], body);
            assert_eq!(response.status, 200);
            assert!(response.body.starts_with("POST /orders ") && response.body.ends_with(body));
        }
        edge.wait_for(r#"tidegate_edge_http_requests_total{api="a",status="2xx"} 6"#);
        assert!(!edge.scrape().contains(r#"api="a",status="4xx"} 1"#));
        let snapshot = edge.live.load().unwrap();
        let failure = snapshot
            .apis()
            .iter()
            .next()
            .unwrap()
            .api
            .backend
            .endpoints
            .hidden_failure();
        assert_eq!(
            failure.unwrap(),
            "the endpoint default-1 accepts no connection"
        );
    }
}

#[test]
fn a_secondary_takes_over_and_the_last_failure_is_reported() {
    let ((_port, dead), alive) = (closed(), Upstream::echo("alive"));
    let dead = format!("http://{dead}");
    for (secondary, status) in [(alive.url(), 200), (dead.clone(), 502)] {
        let mut definition = api("a", "/", &[&dead, &secondary]);
        definition["endpointGroups"][0]["endpoints"][1]["secondary"] = json!(true);
        for edge in both_paths(&definition) {
            assert_eq!(get(edge.address, "/", &[]).status, status);
        }
    }
}

#[test]
fn each_retry_reaches_the_endpoint_that_is_up() {
    let (_port, dead) = closed();
    let busy =
        Upstream::responding(|_| "HTTP/1.1 503 Busy\r\ncontent-length: 0\r\n\r\n".to_owned());
    let settings =
        json!({"condition": "{#response.status == 503}", "maxRetries": 3, "lastResponse": true});
    let request = json!([{"policy": "retry", "configuration": settings}]);
    let edge = Edge::serving(vec![short(
        &json!({"target": [format!("http://{dead}"), busy.url()], "request": request}),
    )]);
    assert_eq!(
        (get(edge.address, "/", &[]).status, busy.served()),
        (503, 4)
    );
}

#[test]
fn a_request_that_an_endpoint_may_have_processed_is_not_repeated() {
    let (dropping, alive) = (Upstream::scripted(|_, _| false), Upstream::echo("alive"));
    let mut definition = api("a", "/", &[&dropping.url(), &alive.url()]);
    definition["endpointGroups"][0]["endpoints"][1]["secondary"] = json!(true);
    for edge in both_paths(&definition) {
        assert_eq!(send(edge.address, "POST", "/", &[], "order").status, 502);
    }
    assert_eq!(alive.served(), 0);
}

#[test]
fn only_one_request_waits_for_an_endpoint_that_drops_packets() {
    // With a full backlog, the kernel ignores further attempts to connect.
    let ((silent, address), alive) = (closed(), Upstream::echo("alive"));
    silent.listen(0).unwrap();
    let _backlog = TcpStream::connect(address).unwrap();
    let mut definition = api("a", "/", &[&format!("http://{address}"), &alive.url()]);
    definition["endpointGroups"][0]["sharedConfiguration"] =
        json!({"http": {"connectTimeout": 1000}});
    let edge = Edge::serving(vec![definition]);
    for _ in 0..4 {
        assert_eq!(get(edge.address, "/", &[]).status, 200);
    }
    let metrics = edge.scrape();
    assert!(
        metrics
            .lines()
            .any(|line| line.contains("upstream_errors") && line.ends_with(r#""timeout"} 1"#)),
        "{metrics}"
    );
}
