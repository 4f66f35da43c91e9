//! The routes and errors of an LLM API.

use std::rc::Rc;

use http::{HeaderName, HeaderValue, Method, StatusCode, header::CONTENT_TYPE};
use percent_encoding::percent_decode_str;
use tidegate_edge_core::{
    analytics::Dimensions,
    error_keys::{
        LLM_MODEL_NOT_FOUND, LLM_REQUEST_INVALID, LLM_RESPONSE_NOT_FOUND, LLM_ROUTE_NOT_FOUND,
    },
};
use tidegate_llm::{Format, Operation, Request, Route};
use tidegate_model::api::LLM_PROXY;
use tidegate_policy::{AiCall, CostEstimate, Exchange, ExchangeRequest, Failure, LlmCall};

use super::{
    access::ModelAccess,
    cooldown::caller_hash,
    credentials::{credentials, prepare_request},
    ids::Ids,
    model_call::ModelCall,
    stored::call_stored,
};
use crate::{
    compile::LlmApi,
    exchange::{
        call::{ResponseReader, Transfer},
        failures::{Interruption, failure},
        json_response::{JSON, media_type, message_of, set_json, untemplated_failure},
        protocol::{Admitted, Pending, Protocol},
        signed_id::{owner, owner_after_steps},
        usage_account::UsageAccount,
    },
};

const ANTHROPIC_VERSION: HeaderName = HeaderName::from_static("anthropic-version");

/// A request to an LLM API.
pub(in crate::exchange) struct Llm<'s> {
    api: &'s LlmApi,
    /// The model of the last attempt, or else of the request. It is empty until the request has named a listed one.
    model: &'s str,
    format: Format,
    /// What the client has sent in the headers that select an account of a provider.
    client_credentials: Vec<(HeaderName, HeaderValue)>,
    account: Rc<UsageAccount>,
    /// Whom the plan has identified.
    owner: String,
    caller: u64,
}

impl<'s> Protocol<'s> for Llm<'s> {
    fn enter<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
        transfer: &'a mut Transfer<'s>,
    ) -> Pending<'a, Interruption> {
        transfer.add_reader(ResponseReader::Protocol);
        transfer.stream_failure = Some(self.account.failure.clone());
        transfer.usage = Some(Rc::clone(&self.account));
        exchange.ai = Some(Box::new(AiCall::Llm(LlmCall::default())));
        let request = &mut exchange.request;
        let paths = equivalent_paths(request);
        let is_messages = paths.iter().any(|path| path.ends_with("/messages"));
        if is_messages || request.headers.find(&ANTHROPIC_VERSION).is_some() {
            self.format = Format::Anthropic;
        }
        for path in paths {
            request.path.add_interpretation(path);
        }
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
        admitted: Admitted<'s>,
    ) -> Result<(), Interruption> {
        route(&exchange.request)?;
        self.caller = caller_hash(exchange, admitted.plan);
        self.owner = owner(exchange, admitted.plan);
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
        let mut error = self
            .format
            .error(status.as_u16(), code, message_of(failure));
        // With this code, Anthropic's SDKs send their history again in a new thread.
        if self.format == Format::Anthropic && code == Some(LLM_RESPONSE_NOT_FOUND) {
            error["error"]["details"]["error_code"] = "thread_not_found".into();
        }
        set_json(exchange, transfer, error.to_string());
        None
    }

    fn describe<'a>(&'a self, dimensions: &mut Dimensions<&'a str>) {
        (dimensions.entrypoint, dimensions.model_or_tool) = (LLM_PROXY, self.model);
    }

    fn api_type(&self) -> &'static str {
        "LLM_PROXY"
    }

    fn chooses_endpoint(&self) -> bool {
        true
    }
}

impl<'s> Llm<'s> {
    pub(in crate::exchange) fn new(api: &'s LlmApi) -> Self {
        Self {
            api,
            model: "",
            format: Format::OpenAi,
            client_credentials: Vec::new(),
            account: Rc::default(),
            owner: String::new(),
            caller: 0,
        }
    }

    /// Responds to the request as its steps have left it.
    async fn serve(
        &mut self,
        exchange: &mut Exchange,
        transfer: &mut Transfer<'s>,
    ) -> Result<(), Box<Failure>> {
        let access = ModelAccess::new(self.api, exchange);
        let caller = owner_after_steps(&self.owner, exchange);
        let mut ids = Box::new(Ids::new(&self.api.entrypoint, transfer, &caller));
        let description = match route(&exchange.request)? {
            Route::Models => self.format.models(&access.names()),
            Route::Model(name) => {
                let name = percent_decode_str(name).decode_utf8_lossy();
                access.check(access.resolve(&name)?)?;
                self.format.model(&name)
            }
            Route::Stored { id, suffix } => {
                let id = id.to_owned();
                prepare_request(exchange, &self.client_credentials);
                return call_stored(&mut ids, &id, suffix, exchange, transfer).await;
            }
            Route::Call(operation) => {
                let (request, mut ids) = parse(operation, ids, exchange, transfer).await?;
                return self
                    .call_model(&request, &mut ids, &access, exchange, transfer)
                    .await;
            }
        };
        exchange.response.headers.set(CONTENT_TYPE, JSON);
        exchange
            .response
            .content
            .set(description.to_string().into());
        Ok(())
    }

    async fn call_model(
        &mut self,
        request: &Request,
        ids: &mut Ids,
        access: &ModelAccess<'s>,
        exchange: &mut Exchange,
        transfer: &mut Transfer<'s>,
    ) -> Result<(), Box<Failure>> {
        self.model = access.resolve(&request.model)?;
        let models = access.models_for(request, self.model)?;
        let previous = ids.previous(request)?;
        prepare_request(exchange, &self.client_credentials);
        let call = ModelCall {
            request,
            previous: previous.as_ref(),
            pinned: ids.endpoint(request, previous.as_ref())?,
            affinity: ids.objects.item_endpoint,
            caller: self.caller,
            account: &self.account,
            ignores_client_abort: self.api.entrypoint.ignores_client_abort,
        };
        call.run(models, &mut self.model, exchange, transfer)
            .await?;
        if !exchange.response.status.is_success() {
            return Ok(());
        }
        ids.sign_response(request, self.model, exchange, transfer)
            .await
    }
}

/// Returns the other paths whose flows apply. Otherwise a client could avoid the flow of a route, and its budget, by the
/// other spelling, or by a route below it with the same prompt or output.
fn equivalent_paths(request: &ExchangeRequest) -> Vec<String> {
    let path = request.path.info();
    let respelled = path
        .strip_prefix("/v1/")
        .map_or_else(|| format!("/v1{path}"), |rest| format!("/{rest}"));
    let parent = match Route::parse(request.method.as_str(), path) {
        Some(Route::Call(Operation::Compact | Operation::InputTokens) | Route::Stored { .. }) => {
            "/responses"
        }
        Some(Route::Call(Operation::CountTokens)) => "/messages",
        _ => return vec![respelled],
    };
    vec![respelled, parent.to_owned(), format!("/v1{parent}")]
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

/// Takes `ids` and returns them, because a large body is parsed on another thread.
async fn parse(
    operation: Operation,
    mut ids: Box<Ids>,
    exchange: &mut Exchange,
    transfer: &mut Transfer<'_>,
) -> Result<(Request, Box<Ids>), Box<Failure>> {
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
            let parsed = ids.parse(operation, body);
            parsed.map(|request| (request, ids))
        });
    parsing.await?.map_err(|error| {
        failure(
            StatusCode::BAD_REQUEST,
            LLM_REQUEST_INVALID,
            error.to_string(),
        )
    })
}
