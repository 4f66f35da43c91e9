//! Counts a request for analytics at its response head, and again when it ends.

use std::{
    cell::{Cell, OnceCell},
    rc::Rc,
    time::{Duration, Instant},
};

use http_body::Body as _;
use tidegate_edge_core::{
    access_log::AccessRecord,
    analytics::{Counted, Dimensions, Meter, Recorder},
    outcome::Outcome,
};
use tidegate_edge_transport::body::Body;

/// Counts the body of a request. What is read before the response head waits for that, because the
/// head decides the dimensions.
#[derive(Debug, Default)]
pub(super) struct Upload {
    bytes: Cell<u64>,
    meter: OnceCell<Meter>,
}

impl Upload {
    /// Starts counting `body`; `None` if it is empty.
    #[inline]
    pub(super) fn tap(body: &mut Body) -> Option<Rc<Self>> {
        if matches!(body, Body::Empty) || body.is_end_stream() {
            return None;
        }
        let upload = Rc::<Self>::default();
        let tap = Rc::clone(&upload);
        *body = std::mem::take(body).tapped(move |data| {
            tap.bytes.set(tap.bytes.get() + data.len() as u64);
            if let Some(meter) = tap.meter.get() {
                meter.add_request_bytes(data.len() as u64);
            }
        });
        Some(upload)
    }
}

/// A request at its response head, or when its client has left.
pub(super) struct Completion<'a> {
    pub(super) dimensions: Dimensions<&'a str>,
    pub(super) outcome: Outcome,
    pub(super) started: Instant,
    pub(super) latency: Duration,
    pub(super) now_ms: u64,
    pub(super) upload: Option<Rc<Upload>>,
    /// Whether its API logs its headers or payloads.
    pub(super) has_content: bool,
}

/// A counted request whose response is still to be sent.
pub(super) struct CountedRequest {
    counted: Counted,
    started: Instant,
    upload: Option<Rc<Upload>>,
    /// Whether it gets a log record.
    pub(super) is_sampled: bool,
}

impl Completion<'_> {
    #[inline]
    pub(super) fn count(self, recorder: &Recorder) -> CountedRequest {
        let counted = recorder.count(
            &self.dimensions,
            self.outcome,
            Some(self.latency),
            self.now_ms,
        );
        if let Some(upload) = &self.upload {
            let meter = upload.meter.get_or_init(|| counted.meter.clone());
            meter.add_request_bytes(upload.bytes.get());
        }
        CountedRequest {
            is_sampled: recorder.samples(&counted, self.has_content, self.now_ms),
            counted,
            started: self.started,
            upload: self.upload,
        }
    }
}

impl CountedRequest {
    #[inline]
    pub(super) fn meter(&self) -> &Meter {
        &self.counted.meter
    }

    /// See [`Counted::mark_temporary`].
    pub(super) fn mark_temporary(&self) {
        self.counted.mark_temporary();
    }

    /// Counts the end of its response.
    pub(super) fn end(
        &mut self,
        recorder: &Recorder,
        outcome: Outcome,
        error_key: &str,
        is_connection: bool,
    ) {
        if recorder.end(&mut self.counted, outcome, error_key) {
            self.is_sampled = self.is_sampled || recorder.samples_late_failure();
        }
        if is_connection {
            self.meter().close(self.started.elapsed());
        }
    }

    /// Logs it. Call this only if it is sampled.
    pub(super) fn log(
        &self,
        recorder: &Recorder,
        mut access: Box<AccessRecord>,
        tunnel_request_bytes: u64,
    ) {
        // A short record has no plan and no application, and the access log has a placeholder for an unknown API.
        let of = self.counted.dimensions();
        let id = |id: &str| (!id.is_empty()).then(|| id.into());
        access.api_id.take_if(|_| of.api.is_empty());
        access.plan_id = access.plan_id.take().or_else(|| id(of.plan));
        access.application_id = access.application_id.take().or_else(|| id(of.application));
        let mut record = self.counted.record(access);
        let uploaded = self.upload.as_ref().map_or(0, |upload| upload.bytes.get());
        record.request_bytes = uploaded + tunnel_request_bytes;
        record.duration = self.started.elapsed();
        recorder.log(record);
    }
}
