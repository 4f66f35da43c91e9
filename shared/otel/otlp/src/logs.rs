//! The export of log records.

use std::{sync::Arc, time::SystemTime};

use opentelemetry::{
    InstrumentationScope,
    logs::{LogRecord as _, Logger as _, LoggerProvider as _, Severity},
};
use opentelemetry_proto::{
    tonic::collector::logs::v1::ExportLogsServiceRequest,
    transform::{
        common::tonic::ResourceAttributesWithSchema, logs::tonic::group_logs_by_resource_and_scope,
    },
};
use opentelemetry_sdk::logs::{LogBatch, SdkLoggerProvider};
use tidegate_tracer::{Owner, Queue, SpanId, TraceId};
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use crate::{batches::Batches, client::Client};

pub(crate) const METHOD: &str = "/opentelemetry.proto.collector.logs.v1.LogsService/Export";

/// One record of the access log or the audit log.
#[derive(Debug)]
pub struct LogEntry {
    /// The name of the event, such as `tidegate.access`.
    pub event: &'static str,
    /// When the event began.
    pub time: SystemTime,
    /// The line of the log, already masked.
    pub body: String,
    /// The span that it belongs to, if any.
    pub span: Option<(TraceId, SpanId)>,
}

/// Takes records for export. Clones share the queue.
#[derive(Clone, Debug)]
pub struct LogSink {
    pub(crate) queue: Arc<Queue<LogEntry>>,
    pub(crate) deliveries: mpsc::Sender<Delivery>,
}

/// Records whose sender waits for the collector's response.
pub(crate) type Delivery = (Vec<LogEntry>, oneshot::Sender<bool>);

impl LogSink {
    /// Queues a record of an API, or drops and counts it; never blocks.
    pub fn send(&self, owner: Owner, entry: LogEntry) {
        let bytes = size_of::<LogEntry>() + entry.body.len();
        self.queue.push(Some(owner), entry, bytes);
    }

    /// Exports records at once, and returns whether the collector has accepted them. A failure is logged, and the caller
    /// can try again.
    pub async fn deliver(&self, entries: Vec<LogEntry>) -> bool {
        let (reply, response) = oneshot::channel();
        self.deliveries.send((entries, reply)).await.is_ok() && response.await == Ok(true)
    }
}

pub(crate) async fn export(
    batches: Batches<LogEntry>,
    mut deliveries: mpsc::Receiver<Delivery>,
    client: Client,
    resource: ResourceAttributesWithSchema,
    stop: CancellationToken,
) {
    // Only a logger can create the SDK's records. Without a processor it sends nothing itself.
    let logger = SdkLoggerProvider::builder().build().logger("tidegate");
    let scope = InstrumentationScope::builder("tidegate").build();
    let record = |entry: LogEntry| {
        let mut record = logger.create_log_record();
        record.set_event_name(entry.event);
        record.set_timestamp(entry.time);
        record.set_observed_timestamp(SystemTime::now());
        record.set_severity_number(Severity::Info);
        record.set_body(entry.body.into());
        if let Some((trace, span)) = entry.span {
            record.set_trace_context(trace, span, None);
        }
        record
    };
    let export = |entries: Vec<LogEntry>| async {
        let records: Vec<_> = entries.into_iter().map(&record).collect();
        let batch: Vec<_> = records.iter().map(|record| (record, &scope)).collect();
        let resource_logs = group_logs_by_resource_and_scope(&LogBatch::new(&batch), &resource);
        client
            .export(ExportLogsServiceRequest { resource_logs })
            .await
    };
    let deliver = async {
        while let Some((entries, reply)) = deliveries.recv().await {
            // The sender may have stopped waiting.
            let _ = reply.send(batches.deliver(entries.len(), export(entries)).await);
        }
    };
    tokio::join!(
        batches.run(&stop, &export),
        stop.run_until_cancelled(deliver)
    );
}
