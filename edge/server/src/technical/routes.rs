//! The routes of the technical port.

use std::sync::Arc;

use bytes::Bytes;
use http::{Method, Request, Response, StatusCode, header};
use http_body_util::Full;
use hyper::body::Incoming;
use serde_json::json;
use tidegate_edge_core::watch::discovery_report;

use super::metrics;
use crate::{data_planes::DataPlanes, node_state::NodeState};

/// State that the technical API reports on.
#[derive(Debug)]
pub(crate) struct TechnicalContext {
    pub(crate) edge_id: String,
    pub(crate) region: String,
    pub(crate) environment: String,
    pub(crate) tags: Vec<String>,
    pub(crate) state: Arc<NodeState>,
    pub(crate) planes: DataPlanes,
    pub(crate) registry: Arc<prometheus_client::registry::Registry>,
}

pub(super) fn handle(
    context: &TechnicalContext,
    request: &Request<Incoming>,
) -> Response<Full<Bytes>> {
    respond(context, request.method(), request.uri().path())
}

fn respond(context: &TechnicalContext, method: &Method, path: &str) -> Response<Full<Bytes>> {
    if !matches!(*method, Method::GET | Method::HEAD) {
        return json_response(
            StatusCode::METHOD_NOT_ALLOWED,
            &json!({"message": "only GET"}),
        );
    }
    match path {
        "/health/live" => health(context.state.is_live()),
        "/health/ready" => health(context.state.is_ready()),
        "/metrics" => metrics::respond(&context.registry),
        "/_node" => json_response(StatusCode::OK, &node(context)),
        "/_node/apis" => {
            let apis: Vec<_> = context.state.apis().values().cloned().collect();
            json_response(StatusCode::OK, &json!(apis))
        }
        "/_node/endpoints" => json_response(StatusCode::OK, &endpoints(context)),
        "/_node/discovery" => json_response(StatusCode::OK, &groups(context)),
        _ => match plane_status(context, path) {
            Some(status) => json_response(StatusCode::OK, &status),
            None => json_response(StatusCode::NOT_FOUND, &json!({"message": "no such path"})),
        },
    }
}

fn health(is_up: bool) -> Response<Full<Bytes>> {
    if is_up {
        json_response(StatusCode::OK, &json!({"status": "UP"}))
    } else {
        json_response(StatusCode::SERVICE_UNAVAILABLE, &json!({"status": "DOWN"}))
    }
}

/// Returns the status of the data plane that `path` names, if it has one.
fn plane_status(context: &TechnicalContext, path: &str) -> Option<serde_json::Value> {
    let name = path.strip_prefix("/_node/")?;
    context
        .planes
        .iter()
        .find(|plane| plane.name() == name)?
        .status()
}

/// Describes this edge. Some values have a released and a standard name; see `docs/reference/stability.md`.
fn node(context: &TechnicalContext) -> serde_json::Value {
    let state = &context.state;
    let active = state.active().map(|active| {
        json!({
            "viewId": active.view_id,
            "epoch": active.position.epoch,
            "revision": active.position.revision,
            "root": blake3::Hash::from(active.position.root).to_string(),
            "apis": state.apis().len(),
            "subscriptions": active.subscriptions,
            "rejected": active.rejected,
        })
    });
    json!({
        "id": context.edge_id,
        "version": tidegate_version::VERSION,
        "region": context.region,
        "environment": context.environment,
        "tags": context.tags,
        "ready": state.is_ready(),
        "connected": state.is_connected(),
        "control": state.control().as_str(),
        "active": active,
        "stableRevision": state.stable_revision(),
        "certificateExpiry": state.certificate_expiry(),
        "alarms": state.alarms(),
    })
}

/// Returns the health of the endpoints that have health checks.
fn endpoints(context: &TechnicalContext) -> serde_json::Value {
    let configs = context.planes.watched().into_iter();
    let reports =
        configs.flat_map(|config| tidegate_edge_core::watch::health_report::report(&*config));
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

/// Returns the groups that use service discovery, and their discovered endpoints.
fn groups(context: &TechnicalContext) -> serde_json::Value {
    let configs = context.planes.watched().into_iter();
    let reports = configs.flat_map(|config| discovery_report::report(&*config));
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
            "responses": report.responses,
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
        node_state::ActiveViewInfo,
        technical::{metrics::registry, server::start},
        wiring,
    };

    fn context() -> TechnicalContext {
        let state = Arc::new(NodeState::default());
        let config = Config::check(&RawConfig::default()).unwrap();
        let (planes, _) = wiring::data_planes(&config);
        TechnicalContext {
            edge_id: "edge-1".to_owned(),
            region: "eu".to_owned(),
            environment: "DEFAULT".to_owned(),
            tags: vec!["a".to_owned()],
            registry: Arc::new(registry(Arc::clone(&state), &planes, None)),
            state,
            planes,
        }
    }

    fn status(context: &TechnicalContext, path: &str) -> u16 {
        respond(context, &Method::GET, path).status().as_u16()
    }

    fn activate(context: &TechnicalContext) {
        context.state.set_active(ActiveViewInfo {
            has_pending_secrets: false,
            is_withheld: false,
            view_id: "DEFAULT/a".to_owned(),
            position: Position {
                epoch: 1,
                revision: 7,
                root: [1; 32],
            },
            subscriptions: 0,
            rejected: 0,
        });
    }

    #[test]
    fn an_edge_is_ready_only_with_an_active_view_and_no_stop() {
        let context = context();
        assert_eq!(
            (
                status(&context, "/health/live"),
                status(&context, "/health/ready")
            ),
            (200, 503)
        );
        activate(&context);
        assert_eq!(status(&context, "/health/ready"), 200);
        context.state.stopping.cancel();
        assert_eq!(
            (
                status(&context, "/health/live"),
                status(&context, "/health/ready")
            ),
            (200, 503)
        );
    }

    #[tokio::test]
    async fn metrics_show_the_revision_and_alarms_by_code() {
        use http_body_util::BodyExt as _;
        let context = context();
        activate(&context);
        context
            .state
            .raise(&Alarm::new(AlarmCode::Rollback, "test"));
        let response = respond(&context, &Method::GET, "/metrics");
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
        let address = start("127.0.0.1:0".parse().unwrap(), context()).unwrap();
        let request = b"GET /health/live HTTP/1.1\r\nHost: edge\r\nConnection: close\r\n\r\n";
        for header in [
            &b""[..],
            b"PROXY UNKNOWN\r\n",
            b"\r\n\r\n\0\r\nQUIT\n\x20\x11\0\x04\x03\0\0\0",
        ] {
            let mut stream = TcpStream::connect(address).await.unwrap();
            let sent = [header, &request[..]].concat();
            stream.write_all(&sent).await.unwrap();
            let mut handle = String::new();
            stream.read_to_string(&mut handle).await.unwrap();
            assert!(handle.starts_with("HTTP/1.1 200"), "{header:?}: {handle}");
        }
    }

    #[test]
    fn rejects_other_paths_and_methods() {
        let context = context();
        assert_eq!(status(&context, "/admin"), 404);
        assert_eq!(
            respond(&context, &Method::POST, "/_node").status().as_u16(),
            405
        );
    }
}
