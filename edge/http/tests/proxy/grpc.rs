//! gRPC through the edge, with a real client and server: statuses travel in trailers, streams stay open.

use std::{io::Write as _, net::SocketAddr};

use http_body_util::BodyExt as _;
use serde_json::json;
use tidegate_edge_testkit::definition::{api, key_plan};
use tokio::net::TcpListener;
use tonic::{
    Code,
    transport::{Channel, Server, server::TcpIncoming},
};
use tonic_health::{
    ServingStatus,
    pb::{HealthCheckRequest, health_check_response, health_client::HealthClient},
    server::{HealthReporter, health_reporter},
};

use crate::{
    client::send,
    edge::Edge,
    fast_path::both_paths,
    http2::{self, run},
    upstream::Upstream,
};

/// The standard health service, which has a unary and a streaming method.
pub async fn server() -> (SocketAddr, HealthReporter) {
    let (reporter, service) = health_reporter();
    reporter
        .set_service_status("known", ServingStatus::Serving)
        .await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let serving = Server::builder()
        .add_service(service)
        .serve_with_incoming(TcpIncoming::from(listener));
    tokio::spawn(serving);
    (address, reporter)
}

async fn client(edge: &Edge) -> HealthClient<Channel> {
    let channel = Channel::from_shared(format!("http://{}", edge.address));
    HealthClient::new(channel.unwrap().connect().await.unwrap())
}

fn check_request(service: &str) -> HealthCheckRequest {
    HealthCheckRequest {
        service: service.to_owned(),
    }
}

#[test]
fn a_service_that_no_api_has_is_not_found() {
    let edge = Edge::serving(vec![api("a", "/elsewhere", &["grpc://127.0.0.1:1"])]);
    run(async {
        let mut client = client(&edge).await;
        let status = client.check(check_request("known")).await.unwrap_err();
        assert_eq!(status.code(), Code::NotFound, "{status:?}");
    });
    edge.wait_for(r#"tidegate_edge_http_requests_total{api="_none",status="4xx"} 1"#);
}

#[test]
fn proxies_grpc_responses_statuses_and_streams() {
    // Stopped outside: it blocks, and the client has to keep running to finish its stream.
    let _edge = run(async {
        let (address, reporter) = server().await;
        let edge = Edge::serving(vec![api("a", "/", &[&format!("grpc://{address}")])]);
        let mut client = client(&edge).await;
        let response = client.check(check_request("known")).await.unwrap();
        let serving = health_check_response::ServingStatus::Serving as i32;
        assert_eq!(response.into_inner().status, serving);
        let status = client.check(check_request("unknown")).await.unwrap_err();
        assert_eq!(status.code(), Code::NotFound);
        let watch = client.watch(check_request("known")).await.unwrap();
        let mut updates = watch.into_inner();
        let first = updates.message().await.unwrap().unwrap();
        assert_eq!(first.status, serving);
        reporter
            .set_service_status("known", ServingStatus::NotServing)
            .await;
        let second = updates.message().await.unwrap().unwrap();
        assert_ne!(second.status, serving);
        edge
    });
}

/// Makes a call, and returns the head and the trailers of its response.
fn call(edge: &Edge, path: &str) -> (http::response::Parts, Option<http::HeaderMap>) {
    run(async {
        let (mut sender, _driver) = http2::connect(edge.address).await;
        let mut request = http2::request(path, b"\0\0\0\0\0");
        let grpc = "application/grpc+proto".parse().unwrap();
        request.headers_mut().insert("content-type", grpc);
        let (head, body) = sender.send_request(request).await.unwrap().into_parts();
        (head, body.collect().await.unwrap().trailers().cloned())
    })
}

#[test]
fn failures_of_the_gateway_have_a_grpc_status() {
    let broken = Upstream::scripted(|_, _| false);
    let mut closed = api("a", "/", &[&broken.url()]);
    let [fast, full] = both_paths(&closed);
    closed["plans"] = json!([key_plan("keys")]);
    let closed = Edge::serving(vec![closed]);
    for (edge, path, code) in [
        (&fast, "/a.B/C", "14"),
        (&full, "/a.B/C", "14"),
        (&closed, "/a.B/C", "16"),
        (&fast, "/a.B/../C", "13"),
    ] {
        let (head, _) = call(edge, path);
        assert_eq!(head.status, 200, "{head:?}");
        assert_eq!(head.headers["content-type"], "application/grpc");
        assert_eq!(head.headers["grpc-status"], code);
    }
    let status = run(async {
        client(&closed)
            .await
            .check(check_request(""))
            .await
            .unwrap_err()
    });
    assert_eq!(status.code(), Code::Unauthenticated);
    assert_eq!(status.message(), "Unauthorized");
    // Metrics keep the HTTP status of the failure.
    fast.wait_for(r#"tidegate_edge_http_requests_total{api="a",status="5xx"} 1"#);
    closed.wait_for(r#"tidegate_edge_http_requests_total{api="a",status="4xx"} 2"#);

    let web = [("Content-Type", "application/grpc-web+proto")];
    let response = send(closed.address, "POST", "/a.B/C", &web, "");
    assert_eq!(response.header("grpc-status"), Some("16"));
    assert_eq!(
        response.header("content-type"),
        Some("application/grpc-web")
    );
}

#[test]
fn a_stream_whose_upstream_closes_ends_with_a_grpc_status() {
    let upstream = Upstream::scripted(|_, stream| {
        let head =
            "HTTP/1.1 200 OK\r\ncontent-type: application/grpc\r\ntransfer-encoding: chunked";
        write!(stream, "{head}\r\n\r\n5\r\n\0\0\0\0\0\r\n").unwrap();
        false
    });
    let edge = Edge::serving(vec![api("a", "/", &[&upstream.url()])]);
    let (_, trailers) = call(&edge, "/a.B/C");
    assert_eq!(trailers.unwrap()["grpc-status"], "14");
}
