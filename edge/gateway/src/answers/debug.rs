//! Sends one request through an API that is not deployed here.

use std::{sync::Arc, time::Duration};

use http::{HeaderName, HeaderValue, Method, Request, Uri};
use prost::Message as _;
use tidegate_edge_http::trace::{self, Draft, TraceError, TraceSettings};
use tidegate_model::ApiObject;
use tidegate_proto::{
    report::v1::HttpRequest,
    sync::v1::{DebugOrder, DebugRefusal, DebugResult, debug_result},
};
use tidegate_view::VerifiedOrder;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::{dispatch::QuerySources, trace::to_wire};
use crate::activation::Activation;

/// Longest time of one request, whatever the order says.
const TIME_MAX: Duration = Duration::from_secs(60);

/// Runs the order on a thread of its own, so that neither clients nor the stream wait for it. `permit` is given back when
/// that ends, whether or not somebody still waits for the result.
pub(super) async fn run(
    activation: &Activation,
    sources: &QuerySources,
    order: &VerifiedOrder,
    permit: OwnedSemaphorePermit,
) -> DebugResult {
    let ran = match start(activation, sources, order, permit) {
        Ok(ran) => ran.await,
        Err(refusal) => return refused(refusal),
    };
    ran.unwrap_or_else(|_panicked| {
        refused(refusal("UNREADABLE", "the edge failed on this request"))
    })
}

fn start(
    activation: &Activation,
    sources: &QuerySources,
    order: &VerifiedOrder,
    permit: OwnedSemaphorePermit,
) -> Result<oneshot::Receiver<DebugResult>, DebugRefusal> {
    let unreadable = |what: &dyn ToString| refusal("UNREADABLE", &what.to_string());
    let order = DebugOrder::decode(order.content.clone()).map_err(|error| unreadable(&error))?;
    let object: ApiObject =
        serde_json::from_slice(&order.object).map_err(|error| unreadable(&error))?;
    let request = order.request.unwrap_or_default();
    let request = request_of(request).ok_or_else(|| unreadable(&"the request is malformed"))?;
    let active = sources.trace_config.load();
    let active = active.ok_or_else(|| refusal("NOT_READY", "the edge has no configuration yet"))?;
    let api = object.id.to_string();
    tracing::info!(api, "a request is traced through a draft");
    let draft = Draft {
        subscriptions: activation.subscriptions_of(&object.id),
        object: Arc::new(object),
    };
    let settings = TraceSettings {
        node: activation.node(),
        gateway: sources.trace_settings.clone(),
    };
    let time_max = Duration::from_millis(order.time_ms.into()).min(TIME_MAX);
    let (done, ran) = oneshot::channel();
    let thread = std::thread::Builder::new().name("debug".to_owned());
    let work = move || {
        let traced = trace::run(draft, request, &active, settings, time_max);
        // Nobody may wait any more.
        let _ = done.send(result(traced));
        drop(permit);
    };
    thread.spawn(work).map_err(|error| unreadable(&error))?;
    Ok(ran)
}

fn request_of(request: HttpRequest) -> Option<Request<bytes::Bytes>> {
    let mut made = Request::new(request.body);
    *made.method_mut() = Method::from_bytes(request.method.as_bytes()).ok()?;
    *made.uri_mut() = request.target.parse::<Uri>().ok()?;
    for field in request.headers {
        let name = HeaderName::from_bytes(field.name.as_bytes()).ok()?;
        let value = HeaderValue::from_str(&field.value).ok()?;
        made.headers_mut().append(name, value);
    }
    Some(made)
}

fn result(traced: Result<trace::Trace, TraceError>) -> DebugResult {
    let refusal = match traced {
        Ok(trace) => {
            return DebugResult {
                kind: Some(debug_result::Kind::Trace(Box::new(to_wire(trace)))),
            };
        }
        Err(TraceError::Refused(refused)) => DebugRefusal {
            path: refused.path,
            ..refusal("INVALID_DEFINITION", &refused.message)
        },
        Err(error @ (TraceError::NotFound(_) | TraceError::Target)) => {
            refusal("NO_SUCH_PATH", &error.to_string())
        }
        Err(error @ TraceError::Worker(_)) => refusal("UNREADABLE", &error.to_string()),
    };
    refused(refusal)
}

fn refused(refusal: DebugRefusal) -> DebugResult {
    DebugResult {
        kind: Some(debug_result::Kind::Refused(refusal)),
    }
}

fn refusal(code: &str, message: &str) -> DebugRefusal {
    DebugRefusal {
        code: code.to_owned(),
        path: String::new(),
        message: message.to_owned(),
    }
}
