//! Counts a request for analytics at its response head, and then follows its bytes to its end.

use std::{
    cell::{Cell, OnceCell},
    rc::Rc,
    time::{Duration, Instant},
};

use http::header::CONTENT_TYPE;
use http_body::Body as _;
use tidegate_edge_core::{
    access_log::AccessRecord,
    analytics::{Counted, Dimensions, Meter, Outcome, Recorder},
};
use tidegate_edge_transport::{body::Body, server::Reply, upstream::TunnelBytes};

use super::access_record::is_bodyless;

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
    pub(super) started: Instant,
    pub(super) latency: Duration,
    pub(super) now_ms: u64,
    pub(super) upload: Option<Rc<Upload>>,
    /// Whether its API logs its headers or payloads.
    pub(super) has_content: bool,
}

/// A counted request whose response is still to be sent.
pub(super) struct CountedRequest {
    meter: Meter,
    started: Instant,
    /// Present if the request is sampled.
    pub(super) record: Option<Rc<OpenRecord>>,
}

/// The log record of a request. It is logged when its last owner drops it, which for a tunnel is
/// later than in the access log.
pub(super) struct OpenRecord {
    recorder: Recorder,
    counted: Counted,
    started: Instant,
    upload: Option<Rc<Upload>>,
    tunnel_request_bytes: Cell<u64>,
    tunnel_response_bytes: Cell<u64>,
    access: Cell<Option<Box<AccessRecord>>>,
}

impl Completion<'_> {
    #[inline]
    pub(super) fn count(self, recorder: &Recorder) -> CountedRequest {
        let outcome = Outcome {
            is_error: self.dimensions.status >= 500,
            latency: Some(self.latency),
        };
        let counted = recorder.count(&self.dimensions, outcome, self.now_ms);
        if let Some(upload) = &self.upload {
            let meter = upload.meter.get_or_init(|| counted.meter.clone());
            meter.add_request_bytes(upload.bytes.get());
        }
        let started = self.started;
        if !recorder.samples(&counted, self.has_content, self.now_ms) {
            return CountedRequest {
                meter: counted.meter,
                started,
                record: None,
            };
        }
        CountedRequest {
            meter: counted.meter.clone(),
            started,
            record: Some(Rc::new(OpenRecord {
                recorder: recorder.clone(),
                counted,
                started,
                upload: self.upload,
                tunnel_request_bytes: Cell::new(0),
                tunnel_response_bytes: Cell::new(0),
                access: Cell::new(None),
            })),
        }
    }
}

impl CountedRequest {
    /// Counts the bytes of the response: at once if it is in memory, and otherwise while they pass.
    /// Returns the record, if the request is sampled.
    #[inline]
    pub(super) fn follow(self, reply: &mut Reply, is_head: bool) -> Option<Rc<OpenRecord>> {
        let record = self.record.clone();
        match reply {
            Reply::Response(response) if is_bodyless(is_head, response.status) => {}
            Reply::Response(response) => match &response.body {
                Body::Empty => {}
                Body::Full(content) => self.meter.add_response_bytes(content.len() as u64),
                _ => self.follow_stream(reply),
            },
            Reply::Upgrade { .. } => self.follow_stream(reply),
        }
        record
    }

    fn follow_stream(self, reply: &mut Reply) {
        let mut stream = OpenStream {
            meter: self.meter,
            connected: Some(self.started),
        };
        match reply {
            Reply::Response(response) => {
                let content_type = || response.headers.find(&CONTENT_TYPE).unwrap_or_default();
                let is_event_stream = response.body.size_hint().exact().is_none()
                    && content_type().starts_with(b"text/event-stream");
                stream.connected.take_if(|_| !is_event_stream);
                let body = std::mem::take(&mut response.body);
                response.body =
                    body.tapped(move |data| stream.add(TunnelBytes::ToClient(data.len() as u64)));
            }
            Reply::Upgrade { upstream, .. } => upstream.tap(move |bytes| {
                stream.add(bytes);
                if let Some(record) = &self.record {
                    record.add(bytes);
                }
            }),
        }
    }
}

/// A response body or a tunnel that is still open.
struct OpenStream {
    meter: Meter,
    /// The start of a tunnel or an event stream, whose end counts as that of a connection.
    connected: Option<Instant>,
}

impl OpenStream {
    fn add(&self, bytes: TunnelBytes) {
        match bytes {
            TunnelBytes::FromClient(bytes) => self.meter.add_request_bytes(bytes),
            TunnelBytes::ToClient(bytes) => self.meter.add_response_bytes(bytes),
        }
    }
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        if let Some(connected) = self.connected {
            self.meter.close(connected.elapsed());
        }
    }
}

impl OpenRecord {
    /// Returns the status that was counted.
    pub(super) fn status(&self) -> u16 {
        self.counted.status()
    }

    pub(super) fn set(&self, mut access: Box<AccessRecord>) {
        // The access log has a placeholder for the API of a request that matches none.
        if access.api_type.is_none() {
            access.api_id = None;
        }
        self.access.set(Some(access));
    }

    fn add(&self, bytes: TunnelBytes) {
        let (total, bytes) = match bytes {
            TunnelBytes::FromClient(bytes) => (&self.tunnel_request_bytes, bytes),
            TunnelBytes::ToClient(bytes) => (&self.tunnel_response_bytes, bytes),
        };
        total.set(total.get() + bytes);
    }
}

impl Drop for OpenRecord {
    fn drop(&mut self) {
        let Some(access) = self.access.take() else {
            return;
        };
        let mut record = self.counted.record(access);
        let uploaded = self.upload.as_ref().map_or(0, |upload| upload.bytes.get());
        record.request_bytes = uploaded + self.tunnel_request_bytes.get();
        record.response_bytes += self.tunnel_response_bytes.get();
        record.duration = self.started.elapsed();
        self.recorder.log(record);
    }
}
