//! Follows a response to its end, and gives its one outcome to metrics, analytics, the span and the record.

use std::sync::Arc;

use bytes::Bytes;
use http::header::{CONTENT_TYPE, UPGRADE};
use http_body::Body as _;
use tidegate_edge_core::{access_log::AccessRecord, analytics::Recorder, outcome::Outcome};
use tidegate_edge_messages::StreamFailure;
use tidegate_edge_transport::{
    body::{Body, BodyEnd, BodyObserver},
    server::Reply,
    time_limit::TimeLimit,
    upstream::TunnelEvent,
};
use tidegate_tracer::Span;

use super::{
    access_record::{PendingRecord, ShortRecord, is_bodyless},
    collection::CountedRequest,
    outcome::Class,
    spare_record,
};
use crate::metrics::ApiCounters;

/// What reads the outcome of a request whose response head is ready, or whose client has left.
pub(super) struct Observers<'a> {
    pub(super) outcome: Outcome,
    pub(super) counters: &'a Arc<ApiCounters>,
    pub(super) recorder: Option<&'a Recorder>,
    pub(super) counted: Option<CountedRequest>,
    pub(super) span: Option<Span>,
    pub(super) pending: Option<PendingRecord>,
    /// Present if the protocol reports failures inside a body.
    pub(super) failure: Option<StreamFailure>,
}

/// A response that is being sent. Dropping it ends the exchange.
struct OpenExchange {
    /// The outcome at the response head. Only a success can still change.
    outcome: Outcome,
    end: Class,
    /// The limit that ended the body or the tunnel.
    expired: Option<TimeLimit>,
    failure: Option<StreamFailure>,
    counters: Arc<ApiCounters>,
    counted: Option<(Recorder, CountedRequest)>,
    span: Option<Span>,
    record: Option<OpenRecord>,
    /// Whether it is a tunnel or an event stream, whose end counts as that of a connection.
    is_connection: bool,
    tunnel_request_bytes: u64,
    response_bytes: u64,
}

enum OpenRecord {
    Pending(PendingRecord),
    /// The access log gets the record of a tunnel when it opens.
    Written(Box<AccessRecord>),
    /// It was not sampled, and is needed only after a failure.
    Short(ShortRecord),
}

impl Observers<'_> {
    /// Makes `reply` end the exchange once it is sent. `short_record` is called if it may still fail, and has no record.
    #[inline]
    pub(super) fn follow(
        self,
        reply: &mut Reply,
        is_head: bool,
        short_record: impl FnOnce() -> Option<ShortRecord>,
    ) {
        let in_memory = match &*reply {
            Reply::Response(response) if is_bodyless(is_head, response.status) => Some(0),
            Reply::Response(response) => match &response.body {
                Body::Full(content) => Some(content.len() as u64),
                body => body.is_end_stream().then_some(0),
            },
            Reply::Upgrade { .. } => None,
        };
        let has_failed = self.failure.as_ref().and_then(StreamFailure::get).is_some();
        match in_memory {
            Some(bytes) if self.span.is_none() && self.pending.is_none() && !has_failed => {
                self.counters.count_outcome(self.outcome);
                self.counted
                    .iter()
                    .for_each(|counted| counted.meter().add_response_bytes(bytes));
            }
            Some(0) => drop(self.open()),
            _ => {
                let mut exchange = Box::new(self.open());
                if (in_memory.is_none() || has_failed)
                    && exchange.record.is_none()
                    && exchange.outcome == Outcome::Success
                {
                    exchange.record = short_record().map(OpenRecord::Short);
                }
                exchange.attach(reply);
            }
        }
    }

    /// Ends the exchange of a client that has left before the response head.
    pub(super) fn abandon(self) {
        self.open().end = Class::CLIENT_ABORTED;
    }

    fn open(self) -> OpenExchange {
        OpenExchange {
            outcome: self.outcome,
            end: Class::default(),
            expired: None,
            failure: self.failure,
            counters: Arc::clone(self.counters),
            counted: self.recorder.cloned().zip(self.counted),
            span: self.span,
            record: self.pending.map(OpenRecord::Pending),
            is_connection: false,
            tunnel_request_bytes: 0,
            response_bytes: 0,
        }
    }
}

impl OpenExchange {
    fn attach(mut self: Box<Self>, reply: &mut Reply) {
        match reply {
            Reply::Response(response) => {
                let content_type = || response.headers.find(&CONTENT_TYPE).unwrap_or_default();
                self.is_connection = response.body.size_hint().exact().is_none()
                    && content_type().starts_with(b"text/event-stream");
                response.body = std::mem::take(&mut response.body).followed(self);
            }
            Reply::Upgrade { response, upstream } => {
                (self.is_connection, self.span) = (true, None);
                self.record = self.record.take().map(|record| match record {
                    OpenRecord::Pending(pending) => OpenRecord::Written(pending.emit()),
                    other => other,
                });
                let protocol = response.headers.find(&UPGRADE);
                let is_websocket =
                    protocol.is_none_or(|name| name.eq_ignore_ascii_case(b"websocket"));
                upstream.tap(move |event| self.on_tunnel_event(event, is_websocket));
            }
        }
    }

    fn on_tunnel_event(&mut self, event: TunnelEvent, is_websocket: bool) {
        match event {
            TunnelEvent::FromClient(bytes) => {
                self.tunnel_request_bytes += bytes;
                self.counted
                    .iter()
                    .for_each(|(_, counted)| counted.meter().add_request_bytes(bytes));
            }
            TunnelEvent::ToClient(bytes) => self.add_response_bytes(bytes),
            TunnelEvent::Withdrawn => self.end = Class::WITHDRAWN,
            TunnelEvent::TimedOut(limit) => self.expired = Some(limit),
            _ if !is_websocket => {}
            TunnelEvent::UpstreamAborted => self.end = Class::UPSTREAM_ABORTED,
            TunnelEvent::UpstreamFailed => self.end = Class::WEBSOCKET_FAILED,
        }
    }

    fn add_response_bytes(&mut self, bytes: u64) {
        self.response_bytes += bytes;
        self.counted
            .iter()
            .for_each(|(_, counted)| counted.meter().add_response_bytes(bytes));
    }
}

impl BodyObserver for OpenExchange {
    fn data(&mut self, data: &Bytes) {
        self.add_response_bytes(data.len() as u64);
    }

    fn client_timed_out(&mut self, limit: TimeLimit) {
        self.expired = Some(limit);
    }

    fn end(mut self: Box<Self>, end: BodyEnd<'_>) {
        if let BodyEnd::Failed(error) = end {
            self.expired = error.time_limit();
        }
        self.end = Class::of_end(end);
        // Leaving is how a client ends an event stream.
        if self.is_connection && self.end.outcome == Outcome::Abandoned {
            self.end.outcome = Outcome::Success;
        }
    }
}

impl Drop for OpenExchange {
    fn drop(&mut self) {
        let (late, failure) = match self.failure.as_ref().and_then(StreamFailure::get) {
            Some((outcome, failure)) => (*outcome, Some(failure)),
            None => (self.end.outcome, None),
        };
        let error_key = failure.map_or(self.end.error_key, |failure| failure.key.as_deref());
        let outcome = match self.outcome {
            Outcome::Success => late,
            at_head => at_head,
        };
        self.counters.count_outcome(outcome);
        if let Some(span) = self.span.as_mut().filter(|_| outcome == Outcome::Failed) {
            span.fail(error_key.unwrap_or(outcome.as_str()));
        }
        if let Some((recorder, counted)) = &mut self.counted {
            counted.end(
                recorder,
                outcome,
                error_key.unwrap_or_default(),
                self.is_connection,
            );
        }
        let complete = |record: &mut AccessRecord| {
            (record.outcome, record.response_content_length) =
                (Some(outcome), Some(self.response_bytes));
            record.error_key = error_key.map(str::to_owned).or(record.error_key.take());
            let message =
                failure.and_then(|failure| failure.cause.as_deref().or(failure.message.as_deref()));
            let message = message
                .map(str::to_owned)
                .or_else(|| Some(self.expired?.to_string()));
            record.error_message = message.or(record.error_message.take());
        };
        let emit = |mut pending: PendingRecord| {
            complete(&mut pending.record);
            pending.emit()
        };
        let record = match self.record.take() {
            Some(OpenRecord::Pending(pending)) => emit(pending),
            Some(OpenRecord::Written(mut record)) => {
                complete(&mut record);
                record
            }
            Some(OpenRecord::Short(short))
                if matches!(outcome, Outcome::Failed | Outcome::Rejected)
                    || self.expired.is_some() =>
            {
                emit(short.into_pending())
            }
            Some(OpenRecord::Short(_)) | None => return,
        };
        match &self.counted {
            Some((recorder, counted)) if counted.is_sampled => {
                counted.log(recorder, record, self.tunnel_request_bytes);
            }
            _ => spare_record::recycle(record),
        }
    }
}
