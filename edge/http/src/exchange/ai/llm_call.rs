//! Calls a model: chooses its endpoint, reserves tokens for each attempt, and fails over before the first byte.

use std::{rc::Rc, sync::Arc};

use http::{StatusCode, header::CONTENT_LENGTH};
use tidegate_edge_core::error_keys::LLM_PROVIDER_KEY_REJECTED;
use tidegate_edge_transport::upstream::UpstreamError;
use tidegate_llm::{Assumptions, Request};
use tidegate_policy::{AiCall, Exchange, Failure, Reservation, budget::Resource};

use super::{
    llm_provider::hide_account,
    responses::{failure, is_event_stream},
};
use crate::{
    ai::{MeteredCall, UsageAccount},
    compile::CompiledApi,
    endpoint::{CompiledEndpoint, Destination, Failover, Provider},
    exchange::{
        Gateway,
        call::{AttemptError, Transfer, attempt},
        content_coding::decode_response,
        failover::{caller, exhausted, may_be_processed},
        failures::no_endpoint,
    },
};

/// Maximum size of a provider's error.
const ERROR_BYTES_MAX: u64 = 1024 * 1024;

/// The status of the provider's response, or why there is none.
type Attempted = Result<StatusCode, AttemptError>;

pub(super) struct ModelCall<'a, 's> {
    pub(super) exchange: &'a mut Exchange,
    pub(super) transfer: &'a mut Transfer<'s>,
    pub(super) gateway: &'a Gateway,
    pub(super) api: &'s CompiledApi,
    pub(super) request: Request,
    pub(super) account: Rc<UsageAccount>,
}

impl<'s> ModelCall<'_, 's> {
    pub(super) async fn run(mut self) -> Result<(), Box<Failure>> {
        // The parsed request is another copy of the body, which stays until the provider responds.
        let shares = &self.transfer.services.shares;
        self.exchange.request.content.compact(shares);
        let _memory = shares.acquire(Resource::Memory, self.request.body.len())?;
        let first = self.choose(&[]).ok_or_else(no_endpoint)?;
        let attempted = match &self.api.failover {
            Some(failover) => self.fail_over(first, failover).await?,
            None => self.send(first).await?,
        };
        match attempted.map_err(|error| error.into_failure(self.exchange))? {
            // The client would doubt its own key, and the body may quote a part of the provider's.
            StatusCode::UNAUTHORIZED => Err(failure(
                StatusCode::BAD_GATEWAY,
                LLM_PROVIDER_KEY_REJECTED,
                "The provider has rejected the gateway's key",
            )),
            status if status.is_success() => {
                self.hide_account();
                Ok(())
            }
            _ => {
                self.transfer
                    .read_response(self.exchange, ERROR_BYTES_MAX)
                    .await?;
                decode_response(
                    &mut self.exchange.response,
                    ERROR_BYTES_MAX,
                    self.transfer.services,
                )
                .await?;
                self.hide_account();
                Ok(())
            }
        }
    }

    fn hide_account(&mut self) {
        let provider = self
            .transfer
            .pinned
            .as_ref()
            .and_then(|pinned| pinned.endpoint.provider.as_deref());
        if let Some(provider) = provider {
            hide_account(&mut self.exchange.response, provider);
        }
    }

    /// Returns an endpoint of the model other than those `tried`.
    fn choose(&self, tried: &[Arc<CompiledEndpoint>]) -> Option<Destination<'s>> {
        let fit = |endpoint: &CompiledEndpoint| {
            endpoint
                .provider
                .as_ref()
                .is_some_and(|provider| provider.models.contains_key(&self.request.model))
                && !tried.iter().any(|tried| std::ptr::eq(&**tried, endpoint))
        };
        self.gateway
            .random(|random| self.api.endpoints.choose_where(self.exchange, fit, random))
    }

    /// Tries each endpoint of the model at most once, and returns the last result.
    async fn fail_over(
        &mut self,
        mut destination: Destination<'s>,
        failover: &Failover,
    ) -> Result<Attempted, Box<Failure>> {
        // One model's outage must not open the circuit of the others.
        let circuit = format!("{} {}", caller(self.exchange, failover), self.request.model);
        let permit = failover
            .admit(&circuit)
            .ok_or_else(|| exhausted("the circuit is open"))?;
        let (before, mut tried) = (self.exchange.response.headers.clone(), Vec::new());
        loop {
            tried.push(Arc::clone(&destination.endpoint));
            let attempted = self.send(destination).await?;
            let may_retry = is_endpoint_failure(&attempted)
                && tried.len() <= failover.retries_max as usize
                && (!failover.is_idempotent_only || is_free(&attempted));
            let Some(next) = may_retry.then(|| self.choose(&tried)).flatten() else {
                if attempted
                    .as_ref()
                    .is_ok_and(|status| !status.is_server_error())
                {
                    permit.succeeded();
                } else if !matches!(
                    attempted,
                    Err(AttemptError::Upstream(UpstreamError::Shed(_)))
                ) {
                    permit.failed();
                }
                return Ok(attempted);
            };
            self.transfer.discard_response(self.exchange, &before);
            destination = next;
        }
    }

    /// Makes one attempt. It fails if a budget denies it.
    async fn send(&mut self, mut destination: Destination<'s>) -> Result<Attempted, Box<Failure>> {
        let provider = destination
            .endpoint
            .provider
            .clone()
            .ok_or_else(no_endpoint)?;
        destination.path = Some((provider.path(self.exchange.request.path.info()), None));
        self.transfer.pinned = Some(Box::new(destination));
        if let Some(capture) = &self.transfer.capture {
            capture.redact(provider.key());
        }
        let (body, reservations) = self.reserve(&provider).await?;
        let call = MeteredCall::start(&self.account, reservations, provider, &self.request);

        // A step that retries must find the client's body again.
        let original = std::mem::take(&mut self.exchange.request.content);
        self.exchange.request.content.set(body.into());
        let limit = self
            .api
            .failover
            .as_ref()
            .map(|failover| failover.slow_call);
        let sent = attempt(
            self.exchange,
            self.transfer,
            self.gateway,
            &self.api.endpoints,
            limit,
        )
        .await;
        self.exchange.request.content = original;

        let attempted = sent.map(|()| self.exchange.response.status);
        let (headers, body) = (
            &mut self.exchange.response.headers,
            &mut self.transfer.response_body,
        );
        match &attempted {
            Ok(status) if status.is_success() && is_event_stream(headers) => {
                headers.discard(&CONTENT_LENGTH);
                *body = call.follow_events(std::mem::take(body), self.request.hides_usage);
            }
            Ok(status) if status.is_success() => *body = call.follow_json(std::mem::take(body)),
            _ if is_free(&attempted) => call.refund(),
            _ => drop(call),
        }
        Ok(attempted)
    }

    /// Reserves in all budgets or in none, and returns the body that keeps the call within that.
    async fn reserve(
        &mut self,
        provider: &Provider,
    ) -> Result<(String, Vec<Reservation>), Box<Failure>> {
        let mut budgets = match self.exchange.ai.as_deref() {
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
            match budget
                .reserve(self.exchange, self.transfer.services, bounded.tokens)
                .await
            {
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
        Err(error) => !may_be_processed(error),
    }
}

/// Returns whether another endpoint could do better.
fn is_endpoint_failure(attempted: &Attempted) -> bool {
    match attempted {
        Ok(status) => matches!(status.as_u16(), 401 | 408 | 429 | 500..),
        Err(error) => !matches!(error, AttemptError::Request(_)),
    }
}
