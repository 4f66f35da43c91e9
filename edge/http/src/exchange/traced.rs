//! Runs a traced request. It is handled like any other, but is not counted, logged or reported, and
//! the final state of its exchange is kept.

use std::{panic::AssertUnwindSafe, pin::pin, sync::Arc, time::Duration};

use futures::FutureExt as _;
use tidegate_edge_core::{access_log::ExchangeLog, clock::now_ms, redactor::Redactor};
use tidegate_edge_transport::{
    message::Request,
    server::{ConnectionInfo, Reply},
};
use tidegate_policy::{Failure, LogMask};
use tokio::time::{Instant as Deadline, timeout_at};

use super::{Gateway, call::EndpointCall, gateway::Arrival, pipeline::RequestPipeline};
use crate::analytics::Capture;

/// Maximum response size that is read; less is shown.
const RESPONSE_BYTES_MAX: u64 = 8 * 1024 * 1024;

/// The final state of a traced exchange.
#[derive(Debug)]
pub(crate) struct TraceOutcome {
    /// The selected plan, even if its own check rejected the request.
    pub(crate) plan: Option<String>,
    /// Why the response is an error of the edge.
    pub(crate) failure: Option<Box<Failure>>,
    /// Scheme and authority of the last endpoint called, and the time to its response head.
    pub(crate) called: Option<(String, Duration)>,
    /// The messages on both sides.
    pub(crate) log: ExchangeLog,
    /// The log masks that policies have set.
    pub(crate) masks: Vec<Arc<dyn LogMask>>,
    /// From the request's arrival to the end of the response.
    pub(crate) duration: Duration,
    /// Whether the response was complete before the deadline.
    pub(crate) is_in_time: bool,
}

impl Gateway {
    /// Handles one request and reads its response, until `deadline`. Returns `None` if no API
    /// matches its host and path.
    pub(crate) async fn trace(
        &self,
        request: Request,
        connection: &ConnectionInfo,

        deadline: Deadline,
    ) -> Option<TraceOutcome> {
        let snapshot = self.current();
        let route = snapshot.route(&request.parts, connection.server_id)?;
        let arrival = Arrival {
            instant: std::time::Instant::now(),
            timestamp_ms: now_ms(),
        };
        let mut pipeline = RequestPipeline::begin(self, &route, request, connection, arrival);
        let redactor = Redactor::for_logs(&route.served.api.analytics.credentials);
        pipeline.transfer.capture = Some(Box::new(Capture::full(redactor)));
        let result = {
            let running = pin!(pipeline.run(self));
            timeout_at(deadline, AssertUnwindSafe(running).catch_unwind()).await
        };
        let is_in_time = match result {
            Err(_elapsed) => false,
            Ok(result) => {
                if result.is_err() {
                    pipeline.handle_panic();
                }
                read(pipeline.finish(), deadline).await
            }
        };
        let masks = pipeline.exchange.reporting.take();
        let masks = masks.map(|reporting| reporting.masks).unwrap_or_default();
        let capture = pipeline.transfer.capture.take();
        Some(TraceOutcome {
            plan: pipeline
                .exchange
                .plan
                .as_ref()
                .map(|plan| plan.id.to_string()),
            failure: pipeline.error.take(),
            called: pipeline.transfer.called.as_ref().map(called),
            log: capture.map_or_else(ExchangeLog::default, |capture| capture.finish(&masks)),
            masks,
            duration: arrival.instant.elapsed(),
            is_in_time,
        })
    }
}

/// Reads a response to its end, so that the capture sees it; false if the deadline passes first.
async fn read(reply: Reply, deadline: Deadline) -> bool {
    match reply {
        Reply::Response(response) => {
            let read = response.body.collect(RESPONSE_BYTES_MAX);
            timeout_at(deadline, read).await.is_ok()
        }
        // Both sides agreed to another protocol; there is no client to speak it.
        Reply::Upgrade { .. } => true,
    }
}

fn called(called: &EndpointCall<'_>) -> (String, Duration) {
    let target = called.destination.target();
    let scheme = if target.options().tls.is_some() {
        "https"
    } else {
        "http"
    };
    let authority = String::from_utf8_lossy(target.authority().as_bytes());
    (format!("{scheme}://{authority}"), called.duration)
}
