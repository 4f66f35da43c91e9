//! The routes and errors of an LLM API.

use std::{collections::BTreeSet, rc::Rc};

use http::{HeaderName, HeaderValue, Method, StatusCode, header::CONTENT_TYPE};
use percent_encoding::percent_decode_str;
use tidegate_edge_core::{
    analytics::{Dimensions, Meter},
    error_keys::{LLM_MODEL_NOT_FOUND, LLM_REQUEST_INVALID, LLM_ROUTE_NOT_FOUND},
};
use tidegate_llm::{Format, Operation, Request, Route};
use tidegate_model::api::LLM_PROXY;
use tidegate_policy::{AiCall, CostEstimate, Exchange, ExchangeRequest, Failure};

use super::{
    credentials::{credentials, prepare_request},
    metering::UsageAccount,
    model_call::call_model,
};
use crate::exchange::{
    call::Transfer,
    failures::{Interruption, failure},
    json_response::{JSON, media_type, message_of, set_json, untemplated_failure},
    protocol::{Admitted, Pending, Protocol},
};

const ANTHROPIC_VERSION: HeaderName = HeaderName::from_static("anthropic-version");

/// A request to an LLM API.
pub(in crate::exchange) struct Llm<'s> {
    models: &'s BTreeSet<String>,
    /// Empty until the request has named one of them.
    model: &'s str,
    format: Format,
    /// What the client has sent in the headers that select an account of a provider.
    client_credentials: Vec<(HeaderName, HeaderValue)>,
    account: Rc<UsageAccount>,
}

impl<'s> Protocol<'s> for Llm<'s> {
    fn enter<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
        transfer: &'a mut Transfer<'s>,
    ) -> Pending<'a, Interruption> {
        transfer.reads_response = true;
        transfer.stream_failure = Some(self.account.failure.clone());
        exchange.ai = Some(Box::new(AiCall::Llm(Vec::new())));
        let request = &mut exchange.request;
        let path = request.path.info();
        if path.ends_with("/messages") || request.headers.find(&ANTHROPIC_VERSION).is_some() {
            self.format = Format::Anthropic;
        }
        // Otherwise a client could avoid the flow of a route, and its budget, by the other spelling.
        let alias = path
            .strip_prefix("/v1/")
            .map_or_else(|| format!("/v1{path}"), |rest| format!("/{rest}"));
        request.path.add_interpretation(alias);
        // The provider gets JSON whatever the client has declared, so steps for JSON must not skip the body.
        if request.method == Method::POST && media_type(&request.headers) != JSON {
            request.headers.set(CONTENT_TYPE, JSON);
        }
        self.client_credentials = credentials(&request.headers);
        None
    }

    fn admit(
        &mut self,
        exchange: &mut Exchange,
        _: &mut Transfer<'s>,
        _: Admitted<'s>,
    ) -> Result<(), Interruption> {
        route(&exchange.request)?;
        Ok(())
    }

    fn call<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
        transfer: &'a mut Transfer<'s>,
    ) -> Pending<'a, Box<Failure>> {
        Some(Box::pin(self.serve(exchange, transfer)))
    }

    fn leave<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
        transfer: &'a mut Transfer<'s>,
    ) -> Pending<'a, Box<Failure>> {
        let failure = untemplated_failure(exchange, transfer)?;
        let (status, code) = (
            exchange.response.status,
            failure.key.as_deref().map(error_code),
        );
        let error = self
            .format
            .error(status.as_u16(), code, message_of(failure));
        set_json(exchange, transfer, error.to_string());
        None
    }

    fn describe<'a>(&'a self, dimensions: &mut Dimensions<&'a str>) {
        (dimensions.entrypoint, dimensions.model_or_tool) = (LLM_PROXY, self.model);
    }

    fn count_with(&self, meter: &Meter) {
        self.account.meter.get_or_init(|| meter.clone());
    }

    fn api_type(&self) -> &'static str {
        "LLM_PROXY"
    }

    fn chooses_endpoint(&self) -> bool {
        true
    }
}

impl<'s> Llm<'s> {
    pub(in crate::exchange) fn new(models: &'s BTreeSet<String>) -> Self {
        Self {
            models,
            model: "",
            format: Format::OpenAi,
            client_credentials: Vec::new(),
            account: Rc::default(),
        }
    }

    /// Responds to the request as its steps have left it.
    async fn serve(
        &mut self,
        exchange: &mut Exchange,
        transfer: &mut Transfer<'s>,
    ) -> Result<(), Box<Failure>> {
        let Self { models, format, .. } = *self;
        let description = match route(&exchange.request)? {
            Route::Models => format.models(&Vec::from_iter(models.iter().map(String::as_str))),
            Route::Model(name) => format.model(listed(
                models,
                &percent_decode_str(name).decode_utf8_lossy(),
            )?),
            Route::Call(operation) => {
                let request = parse(operation, exchange, transfer).await?;
                self.model = listed(models, &request.model)?;
                prepare_request(exchange, &self.client_credentials);
                return call_model(&request, &self.account, exchange, transfer).await;
            }
        };
        exchange.response.headers.set(CONTENT_TYPE, JSON);
        exchange
            .response
            .content
            .set(description.to_string().into());
        Ok(())
    }
}

/// Other routes of a provider could use tokens that no budget counts, or read what other clients have stored.
fn route(request: &ExchangeRequest) -> Result<Route<'_>, Box<Failure>> {
    const SERVED: &str =
        "This API serves only chat completions, responses, embeddings, messages and models";
    Route::parse(request.method.as_str(), request.path.info())
        .ok_or_else(|| failure(StatusCode::NOT_FOUND, LLM_ROUTE_NOT_FOUND, SERVED))
}

/// Returns the `code` of an error: OpenAI's own where clients look for that, and otherwise the error key.
fn error_code(key: &str) -> &str {
    if key == LLM_MODEL_NOT_FOUND {
        "model_not_found"
    } else {
        key
    }
}

fn listed<'s>(models: &'s BTreeSet<String>, name: &str) -> Result<&'s str, Box<Failure>> {
    const UNKNOWN: &str =
        "The field `model` names none of this API's models, which /v1/models lists";
    models
        .get(name)
        .map(String::as_str)
        .ok_or_else(|| failure(StatusCode::NOT_FOUND, LLM_MODEL_NOT_FOUND, UNKNOWN))
}

async fn parse(
    operation: Operation,
    exchange: &mut Exchange,
    transfer: &mut Transfer<'_>,
) -> Result<Request, Box<Failure>> {
    let services = transfer.services;
    transfer.buffer_request(exchange).await?;
    let body = exchange
        .request
        .content
        .bytes()
        .cloned()
        .unwrap_or_default();
    let parsing =
        services.run_or_offload(CostEstimate::for_bytes(body.len()), &body, move |body| {
            Request::parse(operation, body)
        });
    parsing.await?.map_err(|error| {
        failure(
            StatusCode::BAD_REQUEST,
            LLM_REQUEST_INVALID,
            error.to_string(),
        )
    })
}
