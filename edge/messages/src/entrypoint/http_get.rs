//! `http-get`: responds with the messages that arrive within a time.

use std::{num::NonZeroU32, pin::pin, rc::Rc, time::Duration};

use futures::StreamExt as _;
use http::{
    HeaderValue, StatusCode,
    header::{ACCEPT, CACHE_CONTROL, CONTENT_TYPE, VARY},
};
use percent_encoding::percent_decode_str;
use tidegate_edge_core::error_keys;
use tidegate_expression::Text;
use tidegate_model::api::{HttpGetOptions, Qos};
use tidegate_policy::{
    CostEstimate, Exchange, Failure,
    budget::{ApiShares, Resource},
};

use super::page::{Format, Page};
use crate::{
    CloseReason, MessageRequest, MessageResponse, MessageWorker, accept,
    endpoint::SubscriberKind,
    error_response::failure,
    failures::{lacks_key, unauthorized},
    pipeline::{Event, Events, Receipt, SubscribeOptions, subscribe},
};

pub(super) async fn serve(
    worker: &Rc<MessageWorker>,
    mut request: MessageRequest,
    options: HttpGetOptions,
    qos: Qos,
    exchange: &mut Exchange,
) -> Result<MessageResponse, Box<Failure>> {
    let position = accept::preferred(&exchange.request.headers, &Format::MEDIA_TYPES);
    let position = position.ok_or_else(|| {
        failure(
            StatusCode::NOT_ACCEPTABLE,
            error_keys::UNSUPPORTED_MEDIA_TYPE,
            "Accept must allow application/json, application/xml or text/plain",
        )
    })?;
    let mut page = Page::new(options, parameter(exchange, "cursor"), limit(exchange)?);
    let mut subscription = SubscribeOptions::new(
        qos,
        page.cursor.as_deref(),
        SubscriberKind::Poll {
            limit: page.count_max(),
        },
    );
    // The last quarter is left for the messages behind those that have no key.
    let duration = Duration::from_millis(page.options.duration_ms.into());
    let key_wait = duration.min(time_left(worker, exchange)) / 4 * 3;
    subscription.key_deadline = Some(tokio::time::Instant::now() + key_wait);
    let mut events = subscribe(worker, &request, subscription, exchange).await?;

    let mut receipts = Vec::new();
    let bytes_max = worker.parts.message_bytes_max;
    let services = worker.services(&request.api);
    tokio::select! {
        biased;
        // To a client that must reconnect, the messages so far are a page like any other.
        reason = &mut request.closing => if reason == CloseReason::Unauthorized {
            return Err(unauthorized());
        },
        () = tokio::time::sleep(time_left(worker, exchange)) => {}
        result = collect(&mut events, &mut page, &mut receipts, bytes_max, &services.shares) => result?,
    }
    drop(events);
    if let Some(error) = &page.error {
        request.failure.set_subscribing(error);
    }

    let format = Format::ALL[position];
    let rendering = services.run_or_offload(CostEstimate::for_bytes(page.bytes), &(), move |()| {
        page.render(format)
    });
    exchange.response.content.set(rendering.await?.into());
    exchange.response.status = StatusCode::OK;
    let headers = &mut exchange.response.headers;
    headers.set(
        CONTENT_TYPE,
        HeaderValue::from_static(format.content_type()),
    );
    headers.set(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.append(VARY, ACCEPT.into());
    Ok(MessageResponse::Complete(Some(Box::new(move || {
        receipts.into_iter().for_each(Receipt::delivered)
    }))))
}

/// Returns how long a page may still be collected. The request must not time out, which would lose its messages at
/// some levels.
fn time_left(worker: &MessageWorker, exchange: &Exchange) -> Duration {
    let elapsed_ms = worker
        .parts
        .services
        .time_and_random
        .now_ms()
        .saturating_sub(exchange.request.timestamp_ms);
    let limit = worker
        .parts
        .request_timeout
        .map_or(Duration::MAX, |limit| limit / 5 * 4);
    limit.saturating_sub(Duration::from_millis(elapsed_ms))
}

fn parameter(exchange: &Exchange, name: &str) -> Option<Text> {
    exchange
        .request
        .query
        .values(name)
        .flatten()
        .find(|value| !value.is_empty())
        .map(|value| Text::from(&*percent_decode_str(value).decode_utf8_lossy()))
}

fn limit(exchange: &Exchange) -> Result<Option<u32>, Box<Failure>> {
    let limit = parameter(exchange, "limit")
        .map(|limit| limit.parse().map(NonZeroU32::get))
        .transpose();
    limit.map_err(|_invalid| {
        failure(
            StatusCode::BAD_REQUEST,
            error_keys::INVALID_LIMIT,
            "limit must be a whole number from 1",
        )
    })
}

/// Fills a page up to its count, its time, `bytes_max` or the API's share of memory.
/// A failure after the start is part of the page.
async fn collect(
    events: &mut Events,
    page: &mut Page,
    receipts: &mut Vec<Receipt>,
    bytes_max: usize,
    shares: &ApiShares,
) -> Result<(), Box<Failure>> {
    // The time counts from the start of the subscription, so that joining a group does not use it up.
    if let Some(Event::Position(Some(start))) = events.next().await.transpose()? {
        page.next_cursor.get_or_insert(start);
    }
    let mut deadline = pin!(tokio::time::sleep(Duration::from_millis(
        page.options.duration_ms.into()
    )));
    while !page.is_full() && page.bytes < bytes_max {
        let event = tokio::select! {
            biased;
            () = &mut deadline => None,
            event = events.next() => event,
        };
        match event {
            None => break,
            Some(Err(failure)) => {
                page.error = Some(failure);
                break;
            }
            Some(Ok(Event::Position(position))) => {
                page.next_cursor = position.or(page.next_cursor.take())
            }
            Some(Ok(Event::Message(message, mut receipt))) => {
                let before = page.bytes;
                page.push(*message);
                receipt.charge_copy(page.bytes - before);
                receipts.push(receipt);
                if shares.check_excess(Resource::Memory).is_err() {
                    break;
                }
            }
            // The group waits for the acknowledgements, and then gives the messages to another member.
            Some(Ok(Event::Rebalance)) if !receipts.is_empty() => break,
            Some(Ok(Event::Rebalance)) => {}
            // The broker may not keep the next messages either, and they may need another key or none.
            Some(Ok(Event::Failed(failed))) if lacks_key(&failed.failure) => {
                let is_counted = page.error.is_none();
                failed
                    .receipt
                    .discard(failed.reason, Some(&failed.failure), is_counted);
                page.error.get_or_insert(failed.failure);
            }
            Some(Ok(Event::Failed(mut failed))) => {
                page.next_cursor = failed.next_position.take().or(page.next_cursor.take());
                page.error = Some(failed.into_failure());
                break;
            }
        }
    }
    Ok(())
}
