//! The routes of the technical port.

use std::sync::Arc;

use bytes::Bytes;
use http::{Method, Request, Response, StatusCode, header};
use http_body_util::Full;
use hyper::body::Incoming;
use serde_json::json;
use tidegate_edge_core::{discovery, health};

use super::metrics;
use crate::{data_planes::DataPlanes, node_state::NodeState};

/// What is told about this edge.
#[derive(Debug)]
pub(crate) struct Facts {
    pub(crate) edge_id: String,
    pub(crate) region: String,
    pub(crate) environment: String,
    pub(crate) tags: Vec<String>,
    pub(crate) state: Arc<NodeState>,
    pub(crate) planes: DataPlanes,
    pub(crate) registry: prometheus_client::registry::Registry,
}

pub(super) fn answer(facts: &Facts, request: &Request<Incoming>) -> Response<Full<Bytes>> {
    respond(facts, request.method(), request.uri().path())
}

fn respond(facts: &Facts, method: &Method, path: &str) -> Response<Full<Bytes>> {
    if !matches!(*method, Method::GET | Method::HEAD) {
        return json_response(
            StatusCode::METHOD_NOT_ALLOWED,
            &json!({"message": "only GET"}),
        );
    }
    match path {
        "/health/live" => json_response(StatusCode::OK, &json!({"status": "UP"})),
        "/health/ready" if facts.state.is_ready() => {
            json_response(StatusCode::OK, &json!({"status": "UP"}))
        }
        "/health/ready" => {
            json_response(StatusCode::SERVICE_UNAVAILABLE, &json!({"status": "DOWN"}))
        }
        "/metrics" => metrics::respond(&facts.registry),
        "/_node" => json_response(StatusCode::OK, &node(facts)),
        "/_node/apis" => {
            let apis = facts
                .state
                .active()
                .map(|active| active.apis.clone())
                .unwrap_or_default();
            json_response(StatusCode::OK, &json!(apis))
        }
        "/_node/endpoints" => json_response(StatusCode::OK, &endpoints(facts)),
        "/_node/discovery" => json_response(StatusCode::OK, &groups(facts)),
        _ => match plane_status(facts, path) {
            Some(status) => json_response(StatusCode::OK, &status),
            None => json_response(StatusCode::NOT_FOUND, &json!({"message": "no such path"})),
        },
    }
}

/// Returns the status of the data plane that `path` names, if it has one.
fn plane_status(facts: &Facts, path: &str) -> Option<serde_json::Value> {
    let name = path.strip_prefix("/_node/")?;
    facts
        .planes
        .iter()
        .find(|plane| plane.name() == name)?
        .status()
}

fn node(facts: &Facts) -> serde_json::Value {
    let state = &facts.state;
    let active = state.active().map(|active| {
        json!({
            "viewId": active.view_id,
            "epoch": active.position.epoch,
            "revision": active.position.revision,
            "root": blake3::Hash::from(active.position.root).to_string(),
            "apis": active.apis.len(),
            "subscriptions": active.subscriptions,
            "refused": active.refused,
        })
    });
    json!({
        "id": facts.edge_id,
        "version": env!("CARGO_PKG_VERSION"),
        "region": facts.region,
        "environment": facts.environment,
        "tags": facts.tags,
        "ready": state.is_ready(),
        "connected": state.is_connected(),
        "control": state.control().as_str(),
        "active": active,
        "provenRevision": state.proven_revision(),
        "certificateEnd": state.certificate_end(),
        "alarms": state.alarms(),
    })
}

/// The health of endpoints, as far as it is checked.
fn endpoints(facts: &Facts) -> serde_json::Value {
    let sides = facts.planes.watched().into_iter();
    let reports = sides.flat_map(|side| health::report(&*side));
    let items = reports.map(|report| {
        json!({
            "api": report.api,
            "group": report.group,
            "endpoint": report.endpoint,
            "status": report.status.as_str(),
            "sinceMs": report.since_ms,
            "lastError": report.last_error,
        })
    });
    items.collect()
}

/// The groups whose endpoints are discovered, and what was found.
fn groups(facts: &Facts) -> serde_json::Value {
    let sides = facts.planes.watched().into_iter();
    let reports = sides.flat_map(|side| discovery::report(&*side));
    let groups = reports.map(|report| {
        let endpoints = report.instances.iter().map(|instance| {
            json!({
                "name": instance.name,
                "address": instance.address,
                "weight": instance.weight,
                "priority": instance.priority,
                "tenant": instance.tenant,
                "tags": instance.tags,
            })
        });
        json!({
            "api": report.api,
            "group": report.group,
            "source": report.source,
            "status": report.status.as_str(),
            "cause": report.cause,
            "answers": report.answers,
            "failures": report.failures,
            "endpoints": endpoints.collect::<serde_json::Value>(),
        })
    });
    groups.collect()
}

fn json_response(status: StatusCode, body: &serde_json::Value) -> Response<Full<Bytes>> {
    with_type(status, "application/json", body.to_string())
}

pub(super) fn with_type(
    status: StatusCode,
    content_type: &'static str,
    body: String,
) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(Bytes::from(body)));
    *response.status_mut() = status;
    let content_type = http::HeaderValue::from_static(content_type);
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, content_type);
    response
}

#[cfg(test)]
mod tests {
    use tidegate_sync::edge::{Alarm, AlarmCode, Position};
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpStream,
    };

    use super::*;
    use crate::{
        config::{Config, RawConfig},
        node_state::ActiveFacts,
        technical::{metrics::registry, server::start},
        wiring,
    };

    fn facts() -> Facts {
        let state = Arc::new(NodeState::default());
        let config = Config::load(RawConfig::default(), None).unwrap();
        let (planes, _) = wiring::data_planes(&config);
        Facts {
            edge_id: "edge-1".to_owned(),
            region: "eu".to_owned(),
            environment: "DEFAULT".to_owned(),
            tags: vec!["a".to_owned()],
            registry: registry(Arc::clone(&state), &planes, None),
            state,
            planes,
        }
    }

    fn status(facts: &Facts, path: &str) -> u16 {
        respond(facts, &Method::GET, path).status().as_u16()
    }

    fn activate(facts: &Facts) {
        facts.state.set_active(ActiveFacts {
            is_withheld: false,
            view_id: "DEFAULT/a".to_owned(),
            position: Position {
                epoch: 1,
                revision: 7,
                root: [1; 32],
            },
            apis: Vec::new(),
            subscriptions: 0,
            refused: 0,
        });
    }

    #[test]
    fn an_edge_is_ready_only_with_an_active_view_and_no_stop() {
        let facts = facts();
        assert_eq!(
            (
                status(&facts, "/health/live"),
                status(&facts, "/health/ready")
            ),
            (200, 503)
        );
        activate(&facts);
        assert_eq!(status(&facts, "/health/ready"), 200);
        facts.state.drain();
        assert_eq!(
            (
                status(&facts, "/health/live"),
                status(&facts, "/health/ready")
            ),
            (200, 503)
        );
    }

    #[tokio::test]
    async fn metrics_show_the_revision_and_alarms_by_code() {
        use http_body_util::BodyExt as _;
        let facts = facts();
        activate(&facts);
        facts.state.raise(&Alarm::new(AlarmCode::Rollback, "test"));
        let response = respond(&facts, &Method::GET, "/metrics");
        let body = response.into_body().collect().await.unwrap().to_bytes();
        let text = String::from_utf8(body.to_vec()).unwrap();
        assert!(text.contains("tidegate_edge_snapshot_revision 7"), "{text}");
        assert!(
            text.contains("tidegate_edge_alarms_total{code=\"ROLLBACK\"} 1"),
            "{text}"
        );
        assert!(
            text.contains("tidegate_edge_alarms_total{code=\"SIGNATURE\"} 0"),
            "{text}"
        );
    }

    #[tokio::test]
    async fn a_probe_may_begin_with_a_header_of_the_proxy_protocol() {
        let address = start("127.0.0.1:0".parse().unwrap(), facts()).unwrap();
        let request = b"GET /health/live HTTP/1.1\r\nHost: edge\r\nConnection: close\r\n\r\n";
        for header in [
            &b""[..],
            b"PROXY UNKNOWN\r\n",
            b"\r\n\r\n\0\r\nQUIT\n\x20\x11\0\x04\x03\0\0\0",
        ] {
            let mut stream = TcpStream::connect(address).await.unwrap();
            let sent = [header, &request[..]].concat();
            stream.write_all(&sent).await.unwrap();
            let mut answer = String::new();
            stream.read_to_string(&mut answer).await.unwrap();
            assert!(answer.starts_with("HTTP/1.1 200"), "{header:?}: {answer}");
        }
    }

    #[test]
    fn other_paths_and_methods_are_refused() {
        let facts = facts();
        assert_eq!(status(&facts, "/admin"), 404);
        assert_eq!(
            respond(&facts, &Method::POST, "/_node").status().as_u16(),
            405
        );
    }
}
