//! The spans of a connection's setup. A connection may last for days, so its span ends when it is ready for requests.

use std::{net::SocketAddr, time::SystemTime};

use tidegate_tracer::{KeyValue, Span, SpanContext, SpanKind, Tracer, text};

use crate::{close_reason::CloseReason, routes::KafkaApi, sessions::KafkaSession};

/// The span of a setup that is in progress; empty if the API is not traced.
#[derive(Debug)]
pub(super) struct SetupSpan(Option<Box<Span>>);

impl SetupSpan {
    /// Starts the span of a connection that was accepted at `accepted`.
    pub(super) fn start(
        tracer: Option<&Tracer>,
        api: &KafkaApi,
        remote: SocketAddr,
        accepted: SystemTime,
    ) -> Self {
        Self(tracer.map(|tracer| {
            let mut span = tracer.start("connect", SpanKind::Server);
            span.set_start(accepted);
            span.set_api(api.id.as_str());
            span.extend(connection_attributes(api, remote));
            Box::new(span)
        }))
    }

    /// Runs one stage of the setup in a span of its own.
    pub(super) async fn stage<T>(
        &self,
        name: &'static str,
        kind: SpanKind,
        work: impl Future<Output = Result<T, CloseReason>>,
    ) -> Result<T, CloseReason> {
        let span = self.0.as_ref().map(|span| Box::new(span.child(name, kind)));
        let result = work.await;
        if let (Some(mut span), Err(reason)) = (span, &result) {
            record_close(&mut span, *reason);
        }
        result
    }

    /// Adds who the client is.
    pub(super) fn admitted(&mut self, session: &KafkaSession) {
        if let Some(span) = &mut self.0 {
            span.extend(session_attributes(session));
            span.extend(
                session
                    .mechanism
                    .map(|mechanism| KeyValue::new("tidegate.kafka.sasl.mechanism", mechanism)),
            );
        }
    }

    /// Ends the span of a setup that failed.
    pub(super) fn reject(self, reason: CloseReason) {
        if let Some(mut span) = self.0 {
            record_close(&mut span, reason);
        }
    }

    /// Ends the span, and returns its context if it was sampled.
    pub(super) fn end(self) -> Option<Box<SpanContext>> {
        let span = self.0.filter(|span| span.is_recording())?;
        Some(Box::new(span.context().clone()))
    }
}

pub(super) fn record_close(span: &mut Span, reason: CloseReason) {
    if let Some(key) = reason.error_key() {
        span.fail(&key);
    }
}

pub(super) fn connection_attributes(api: &KafkaApi, remote: SocketAddr) -> [KeyValue; 3] {
    [
        KeyValue::new("messaging.system", "kafka"),
        KeyValue::new("client.address", remote.ip().to_canonical().to_string()),
        text("tidegate.api.name", &api.name),
    ]
}

/// The principal is left out: with some plans it is a part of the credentials.
pub(super) fn session_attributes(session: &KafkaSession) -> impl Iterator<Item = KeyValue> {
    let known = [
        ("tidegate.connection.id", Some(&session.id)),
        ("messaging.client.id", session.client_id.as_ref()),
        ("tidegate.plan.id", session.plan.as_ref()),
        ("tidegate.application.id", session.application.as_ref()),
    ];
    known
        .into_iter()
        .filter_map(|(key, value)| Some(text(key, value?)))
}
