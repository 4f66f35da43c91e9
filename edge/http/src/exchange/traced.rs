//! The life of a traced request: the same as any other's, but nobody counts, logs or reports it, and what the exchange
//! knows at its end is kept.

use std::{panic::AssertUnwindSafe, pin::pin, sync::Arc, time::Duration};

use futures::FutureExt as _;
use http::HeaderName;
use tidegate_edge_core::{access_log::ExchangeLog, clock::now_ms};
use tidegate_edge_transport::{
    message::Request,
    server::{ConnectionFacts, Reply},
};
use tidegate_policy::{Failure, LogMask};
use tokio::time::{Instant as Deadline, timeout_at};

use super::{Gateway, call::Called, gateway::Arrival, life::Life};
use crate::analytics::Capture;

/// Longest response that is read to its end; what is shown of it is less.
const RESPONSE_BYTES_MAX: u64 = 8 * 1024 * 1024;

/// What an exchange knew at its end.
#[derive(Debug)]
pub(crate) struct Ended {
    /// The chosen plan, even if its own check refused the request.
    pub(crate) plan: Option<String>,
    /// Why the response is an error of the edge.
    pub(crate) failure: Option<Box<Failure>>,
    /// Scheme and authority of the last endpoint called, and the time to its response head.
    pub(crate) called: Option<(String, Duration)>,
    /// The messages on both sides.
    pub(crate) log: ExchangeLog,
    /// What policies hide in logs.
    pub(crate) masks: Vec<Arc<dyn LogMask>>,
    /// From the request's arrival to the end of the response.
    pub(crate) duration: Duration,
    /// Whether the response was complete before the deadline.
    pub(crate) is_in_time: bool,
}

impl Gateway {
    /// Answers one request and reads the answer itself, until `deadline`. `None` if no API has its host and path.
    ///
    /// Header fields called `hidden` carry credentials of the API.
    pub(crate) async fn trace(
        &self,
        request: Request,
        connection: &ConnectionFacts,
        hidden: Arc<[HeaderName]>,
        deadline: Deadline,
    ) -> Option<Ended> {
        let snapshot = self.current();
        let route = snapshot.route(&request.parts, connection.server_id)?;
        let arrival = Arrival {
            instant: std::time::Instant::now(),
            timestamp_ms: now_ms(),
        };
        let mut life = Life::begin(self, &route, request, connection, arrival);
        life.transfer.capture = Some(Box::new(Capture::whole(hidden)));
        let lived = {
            let running = pin!(life.run(self));
            timeout_at(deadline, AssertUnwindSafe(running).catch_unwind()).await
        };
        let is_in_time = match lived {
            Err(_elapsed) => false,
            Ok(lived) => {
                if lived.is_err() {
                    life.abandon();
                }
                read(life.finish(), deadline).await
            }
        };
        let masks = life.exchange.reporting.take();
        let masks = masks.map(|reporting| reporting.masks).unwrap_or_default();
        let capture = life.transfer.capture.take();
        Some(Ended {
            plan: life.exchange.plan.as_ref().map(|plan| plan.id.to_string()),
            failure: life.error.take(),
            called: life.transfer.called.as_ref().map(called),
            log: capture.map_or_else(ExchangeLog::default, |capture| capture.finish(&masks)),
            masks,
            duration: arrival.instant.elapsed(),
            is_in_time,
        })
    }
}

/// Reads a response, which the capture watches, to its end; false if the time is over before.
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

fn called(called: &Called<'_>) -> (String, Duration) {
    let target = called.destination.target();
    let scheme = if target.options().tls.is_some() {
        "https"
    } else {
        "http"
    };
    let authority = String::from_utf8_lossy(target.authority().as_bytes());
    (format!("{scheme}://{authority}"), called.duration)
}
