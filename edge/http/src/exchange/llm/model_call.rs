//! Calls a model: chooses its endpoint, reserves tokens for each attempt, and fails over before the first byte.

use std::{rc::Rc, sync::Arc};

use http::{StatusCode, header::CONTENT_LENGTH};
use tidegate_edge_core::error_keys::LLM_PROVIDER_KEY_REJECTED;
use tidegate_llm::{Assumptions, Request};
use tidegate_policy::{AiCall, Exchange, Failure, Reservation, Services, budget::Resource};

use super::{
    credentials::hide_account,
    metering::{MeteredCall, UsageAccount},
};
use crate::{
    endpoint::{CompiledEndpoint, Destination, Provider},
    exchange::{
        call::{
            Transfer, attempt,
            failover::{self, Attempted, Attempts},
        },
        failures::{failure, no_endpoint},
        json_response::is_event_stream,
    },
};

/// Maximum size of a provider's error.
const ERROR_BYTES_MAX: u64 = 1024 * 1024;

pub(super) async fn call_model(
    request: &Request,
    account: &Rc<UsageAccount>,
    exchange: &mut Exchange,
    transfer: &mut Transfer<'_>,
) -> Result<(), Box<Failure>> {
    // The parsed request is another copy of the body, which stays until the provider responds.
    let shares = &transfer.services.shares;
    exchange.request.content.compact(shares);
    let _memory = shares.acquire(Resource::Memory, request.body.len())?;
    let mut call = ModelCall {
        request,
        account,
        tried: Vec::new(),
        next: None,
    };
    if !call.choose(exchange, transfer) {
        return Err(no_endpoint());
    }
    // One model's outage must not open the circuit of the others.
    let attempted = failover::run(&mut call, &request.model, exchange, transfer).await;
    let status = attempted.map_err(|error| error.into_failure(exchange))?;
    // The client would doubt its own key, and the body may quote a part of the provider's.
    if status == StatusCode::UNAUTHORIZED {
        return Err(failure(
            StatusCode::BAD_GATEWAY,
            LLM_PROVIDER_KEY_REJECTED,
            "The provider has rejected the gateway's key",
        ));
    }
    if !status.is_success() {
        transfer.buffer_response(exchange, ERROR_BYTES_MAX).await?;
    }
    if let Some(provider) = call.tried.last().and_then(|last| last.provider.as_deref()) {
        hide_account(&mut exchange.response, provider);
    }
    Ok(())
}

/// Tries each endpoint of the model at most once.
struct ModelCall<'a, 's> {
    request: &'a Request,
    account: &'a Rc<UsageAccount>,
    tried: Vec<Arc<CompiledEndpoint>>,
    next: Option<Destination<'s>>,
}

impl<'s> Attempts<'s> for ModelCall<'_, 's> {
    const COUNTS_SERVER_ERRORS: bool = true;

    async fn attempt(&mut self, exchange: &mut Exchange, transfer: &mut Transfer<'s>) -> Attempted {
        let mut next = self.next.take().ok_or_else(no_endpoint)?;
        let provider = next.endpoint.provider.clone().ok_or_else(no_endpoint)?;
        self.tried.push(Arc::clone(&next.endpoint));
        next.path = Some((provider.path(exchange.request.path.info()), None));
        transfer.balancing.pin(next);
        if let Some(capture) = &transfer.capture {
            capture.redact(provider.key());
        }
        let (body, reservations) = self.reserve(&provider, exchange, transfer.services).await?;
        let mut call = Some(MeteredCall::start(
            self.account,
            reservations,
            provider,
            self.request,
        ));

        // A step that retries must find the client's body again.
        let original = std::mem::take(&mut exchange.request.content);
        exchange.request.content.set(body.into());
        let sending = attempt(exchange, transfer, |response, body| {
            match call.take_if(|_| response.status.is_success()) {
                Some(call) if is_event_stream(&response.headers) => {
                    response.headers.discard(&CONTENT_LENGTH);
                    *body = call.follow_events(std::mem::take(body), self.request.hides_usage);
                }
                Some(call) => *body = call.follow_json(std::mem::take(body)),
                None => {}
            }
        });
        let attempted = sending.await.map(|()| exchange.response.status);
        exchange.request.content = original;
        if let Some(call) = call.filter(|_| is_free(&attempted)) {
            call.refund();
        }
        attempted
    }

    fn is_safe_to_repeat(&self, last: &Attempted, _: &Exchange) -> bool {
        is_free(last)
    }

    fn advance(&mut self, last: &Attempted, exchange: &Exchange, transfer: &Transfer<'s>) -> bool {
        let status = last.as_ref().map(StatusCode::as_u16);
        matches!(status, Ok(401 | 408 | 429 | 500..) | Err(_)) && self.choose(exchange, transfer)
    }
}

impl<'s> ModelCall<'_, 's> {
    /// Chooses the next endpoint of the model, and returns whether there is one.
    fn choose(&mut self, exchange: &Exchange, transfer: &Transfer<'s>) -> bool {
        let fit = |endpoint: &CompiledEndpoint| {
            endpoint
                .provider
                .as_ref()
                .is_some_and(|provider| provider.models.contains_key(&self.request.model))
                && !self
                    .tried
                    .iter()
                    .any(|tried| std::ptr::eq(&**tried, endpoint))
        };
        let (gateway, endpoints) = (transfer.gateway, &transfer.route.backend.endpoints);
        self.next = gateway.random(|random| endpoints.choose_where(exchange, fit, random));
        self.next.is_some()
    }

    /// Reserves in all budgets or in none, and returns the body that keeps the call within that.
    async fn reserve(
        &self,
        provider: &Provider,
        exchange: &mut Exchange,
        services: &Services,
    ) -> Result<(String, Vec<Reservation>), Box<Failure>> {
        let mut budgets = match exchange.ai.as_deref() {
            Some(AiCall::Llm(budgets)) => budgets.clone(),
            _ => Vec::new(),
        };
        let Some(assumed) = budgets
            .iter()
            .map(|budget| budget.assumptions())
            .reduce(Assumptions::strictest)
        else {
            return Ok((self.request.body.clone(), Vec::new()));
        };
        budgets.sort_by(|one, other| one.counter().cmp(&other.counter()));
        budgets.dedup_by(|one, other| one.counter().0 == other.counter().0);
        let (bounded, mut reservations) = (
            self.request.bounded(assumed, provider.is_openai),
            Vec::new(),
        );
        for budget in budgets {
            match budget.reserve(exchange, services, bounded.tokens).await {
                Ok(reservation) => reservations.push(reservation),
                Err(failure) => {
                    for reservation in reservations {
                        reservation.settle(0);
                    }
                    return Err(failure);
                }
            }
        }
        Ok((bounded.body, reservations))
    }
}

/// Returns whether no model can have run. After a timeout, or a server error other than overload, one may have.
fn is_free(attempted: &Attempted) -> bool {
    match attempted {
        Ok(status) => matches!(status.as_u16(), 400..=407 | 409..=498 | 503 | 529),
        Err(error) => !error.may_be_processed(),
    }
}
