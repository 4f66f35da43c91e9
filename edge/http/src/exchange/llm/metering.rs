//! Follows a call of a model to its end, then settles its reservations and counts its usage.

use std::{
    cell::{OnceCell, RefCell},
    pin::Pin,
    rc::Rc,
    sync::Arc,
    task::{Context, Poll, ready},
    time::{Duration, Instant},
};

use bytes::Bytes;
use http::StatusCode;
use http_body::{Frame, SizeHint};
use tidegate_edge_core::{
    analytics::{LlmUsage, Meter},
    error_keys::LLM_STREAM_FAILED,
};
use tidegate_edge_messages::StreamFailure;
use tidegate_edge_transport::body::{Body, BodyError};
use tidegate_llm::{Request, Usage, UsageReader};
use tidegate_model::api::ModelPrices;
use tidegate_policy::{Failure, Reservation};

use crate::endpoint::Provider;

/// The usage of all calls of one request. It is counted when the request and its last call have both ended.
#[derive(Debug, Default)]
pub(super) struct UsageAccount {
    /// Set at the response head, which decides the dimensions.
    pub(super) meter: OnceCell<Meter>,
    pub(super) failure: StreamFailure,
    usage: RefCell<LlmUsage>,
}

impl Drop for UsageAccount {
    fn drop(&mut self) {
        if let Some(meter) = self.meter.get() {
            meter.add_llm_usage(self.usage.get_mut());
        }
    }
}

/// A call that a provider may charge for. Dropping it before its usage is known keeps its reservations.
pub(super) struct MeteredCall {
    account: Rc<UsageAccount>,
    reservations: Vec<Reservation>,
    prices: ModelPrices,
    provider: Arc<Provider>,
    reader: UsageReader,
    reports_whole_usage: bool,
    is_free: bool,
    started: Instant,
    first_token: Option<Duration>,
}

impl MeteredCall {
    pub(super) fn start(
        account: &Rc<UsageAccount>,
        reservations: Vec<Reservation>,
        provider: Arc<Provider>,
        request: &Request,
    ) -> Self {
        Self {
            account: Rc::clone(account),
            reservations,
            prices: provider
                .models
                .get(&request.model)
                .copied()
                .unwrap_or_default(),
            reader: UsageReader::default(),
            reports_whole_usage: request.reports_whole_usage(provider.is_openai),
            provider,
            is_free: false,
            started: Instant::now(),
            first_token: None,
        }
    }

    /// Ends a call that the provider has not received, or has rejected.
    pub(super) fn refund(mut self) {
        self.is_free = true;
    }

    /// Reads the usage from a JSON response as it passes.
    pub(super) fn follow_json(self, body: Body) -> Body {
        Body::stream(MeteredBody {
            body,
            call: Some(self),
            is_events: false,
        })
    }

    /// Reads the usage from server-sent events as they pass.
    pub(super) fn follow_events(mut self, body: Body, hides_usage: bool) -> Body {
        self.reader = UsageReader::of_events(hides_usage);
        Body::stream(MeteredBody {
            body,
            call: Some(self),
            is_events: true,
        })
    }

    fn feed(&mut self, data: Bytes) -> Bytes {
        let data = self.reader.feed(data);
        if self.first_token.is_none() && self.reader.has_token() {
            self.first_token = Some(self.started.elapsed());
        }
        if self.reader.has_error() {
            self.account
                .failure
                .set_reported(Failure::new(StatusCode::BAD_GATEWAY).with_key(LLM_STREAM_FAILED));
        }
        data
    }
}

impl Drop for MeteredCall {
    fn drop(&mut self) {
        let usage = self.reader.usage();
        let is_known = self.is_free || (self.reports_whole_usage && self.reader.is_usage_final());
        for reservation in self.reservations.drain(..) {
            let least = if is_known { 0 } else { reservation.reserved() };
            reservation.settle(usage.total().max(least));
        }
        self.account.usage.borrow_mut().add(&LlmUsage {
            input_tokens: usage.input(),
            output_tokens: usage.output,
            cost_nanos: cost_nanos(usage, self.prices),
            first_token_count: self.first_token.is_some().into(),
            first_token_us: self
                .first_token
                .unwrap_or_default()
                .as_micros()
                .try_into()
                .unwrap_or(u64::MAX),
            unmetered_calls: (!is_known).into(),
        });
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    clippy::cast_sign_loss,
    reason = "counts have 32 bits, and prices are at most a million"
)]
fn cost_nanos(usage: Usage, prices: ModelPrices) -> u64 {
    let parts = [
        (usage.uncached_input, prices.input),
        (usage.cache_read, prices.cache_read),
        (usage.cache_write, prices.cache_write),
        (usage.output, prices.output),
    ];
    let millionths: f64 = parts
        .iter()
        .map(|(tokens, price)| *tokens as f64 * price)
        .sum();
    (millionths * 1000.0).round() as u64
}

struct MeteredBody {
    body: Body,
    /// `None` after the end.
    call: Option<MeteredCall>,
    is_events: bool,
}

impl http_body::Body for MeteredBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let this = self.get_mut();
        while let Some(call) = &mut this.call {
            let frame = ready!(Pin::new(&mut this.body).poll_frame(cx)).transpose()?;
            let data = frame.and_then(|frame| frame.into_data().ok());
            let is_last = data.is_none() || this.body.is_end_stream();
            let mut data = call.feed(data.unwrap_or_default());
            if is_last
                && let rest = call.reader.finish()
                && !rest.is_empty()
            {
                data = [data, rest].concat().into();
            }
            let data = call.provider.mask_key(data);
            // Settles before the client can send its next request.
            if is_last {
                this.call = None;
            }
            if !data.is_empty() {
                return Poll::Ready(Some(Ok(Frame::data(data))));
            }
        }
        Poll::Ready(None)
    }

    fn is_end_stream(&self) -> bool {
        self.call.is_none()
    }

    fn size_hint(&self) -> SizeHint {
        if self.is_events {
            SizeHint::default()
        } else {
            self.body.size_hint()
        }
    }
}
