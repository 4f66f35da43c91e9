//! The export of spans.

use std::borrow::Cow;

use opentelemetry::{Array, Value};
use opentelemetry_proto::{
    tonic::collector::trace::v1::ExportTraceServiceRequest,
    transform::{
        common::tonic::ResourceAttributesWithSchema,
        trace::tonic::group_spans_by_resource_and_scope,
    },
};
use tidegate_secret::Masker;
use tidegate_telemetry::masking::masker;
use tidegate_tracer::SpanData;
use tokio_util::sync::CancellationToken;

use crate::{batches::Batches, client::Client};

pub(crate) const METHOD: &str = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

pub(crate) async fn export(
    batches: Batches<SpanData>,
    client: Client,
    resource: ResourceAttributesWithSchema,
    stop: CancellationToken,
) {
    let export = |mut spans: Vec<SpanData>| {
        // Here rather than where spans are built, so that no producer can forget it and no request waits for it.
        if let Some(masker) = masker() {
            spans.iter_mut().for_each(|span| mask(span, &masker));
        }
        client.export(ExportTraceServiceRequest {
            resource_spans: group_spans_by_resource_and_scope(spans, &resource),
        })
    };
    batches.run(&stop, export).await;
}

fn mask(span: &mut SpanData, masker: &Masker) {
    if let Cow::Owned(masked) = masker.mask(&span.name) {
        span.name = masked.into();
    }
    let of_events = span
        .events
        .events
        .iter_mut()
        .flat_map(|event| &mut event.attributes);
    for attribute in span.attributes.iter_mut().chain(of_events) {
        let texts = match &mut attribute.value {
            Value::String(text) => std::slice::from_mut(text),
            Value::Array(Array::String(texts)) => texts,
            _ => continue,
        };
        for text in texts {
            if let Cow::Owned(masked) = masker.mask(text.as_str()) {
                *text = masked.into();
            }
        }
    }
}
