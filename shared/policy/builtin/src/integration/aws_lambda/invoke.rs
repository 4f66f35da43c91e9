//! Invokes the function and converts its response.

use std::sync::Arc;

use bytes::Bytes;
use http::{
    HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode, Uri, header::CONTENT_TYPE,
};
use tidegate_expression::{Escaping, Requirements, Template, Text};
use tidegate_policy::{
    CallError, CallOptions, CostEstimate, Exchange, Failure, Invoker, MockResponse, OutboundCall,
    Outcome, Progress, Services,
};

use super::policy::{INVALID_RESPONSE, INVALID_STATUS_CODE, VARIABLE_EXCEPTION};
use crate::support::failures::offload_failure;
use crate::{
    integration::aws_signature::{Signer, encoded},
    support::{
        half::{EitherHalf, MessageSide},
        outbound::absolute,
        variables::{Variable, Variables},
    },
};

const FUNCTION_ERROR: HeaderName = HeaderName::from_static("x-amz-function-error");
const INVOCATION_TYPE: HeaderName = HeaderName::from_static("x-amz-invocation-type");
const LOG_TYPE: HeaderName = HeaderName::from_static("x-amz-log-type");

/// Statuses with which the service rejects a payload, which may come from the client. Throttling, wrong keys and failures of
/// the service are not the client's fault.
const PAYLOAD_REJECTED: [StatusCode; 3] = [
    StatusCode::BAD_REQUEST,
    StatusCode::PAYLOAD_TOO_LARGE,
    StatusCode::UNSUPPORTED_MEDIA_TYPE,
];

pub(super) struct Lambda {
    pub(super) base: String,
    pub(super) region: String,
    pub(super) access_key: Template,
    pub(super) secret_key: Template,
    pub(super) function: Template,
    pub(super) qualifier: Option<String>,
    pub(super) invocation: &'static str,
    pub(super) log: &'static str,
    pub(super) payload: Option<Template>,
    pub(super) escaping: Escaping,
    pub(super) variables: Variables,
    pub(super) variable_needs: Requirements,
    pub(super) sends_to_client: bool,
    pub(super) options: Arc<CallOptions>,
}

impl EitherHalf for Lambda {
    fn run<'a>(
        &'a self,
        half: MessageSide,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let call = match self.call(exchange, services.time_and_random.now_ms()) {
            Ok(call) => call,
            Err(cause) => return Progress::Done(invalid_response(cause)),
        };
        Progress::waiting(async move {
            match services.http.send(call).await {
                Ok(response) => {
                    self.handle_response(half, exchange, response, services)
                        .await
                }
                Err(CallError::Overloaded(shed)) => Outcome::Fail(shed.into()),
                Err(error) => invalid_response(error),
            }
        })
    }
}

impl Lambda {
    /// Makes the signed call (Lambda API, `Invoke`).
    fn call(&self, exchange: &Exchange, now_ms: u64) -> Result<OutboundCall, String> {
        let text = |template: &Template, name: &str, escaping: Escaping| {
            let text = template.evaluate_document(exchange, escaping);
            let text = text.map_err(|error| format!("{name}: {error}"))?;
            Ok::<_, String>(text.unwrap_or_default().into_owned())
        };
        let payload = match &self.payload {
            None => Bytes::new(),
            Some(payload) => Bytes::from(text(payload, "payload", self.escaping)?),
        };
        let mut request = Request::new(payload);
        *request.method_mut() = Method::POST;
        *request.uri_mut() = self.uri(&text(&self.function, "function", Escaping::None)?)?;
        let headers = request.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        headers.insert(INVOCATION_TYPE, HeaderValue::from_static(self.invocation));
        headers.insert(LOG_TYPE, HeaderValue::from_static(self.log));
        let signer = Signer {
            access_key: &text(&self.access_key, "accessKey", Escaping::None)?,
            secret_key: &text(&self.secret_key, "secretKey", Escaping::None)?,
            region: &self.region,
            service: "lambda",
        };
        signer
            .sign(&mut request, now_ms)
            .ok_or("the request cannot be signed")?;
        Ok(OutboundCall {
            request,
            options: Arc::clone(&self.options),
        })
    }

    fn uri(&self, function: &str) -> Result<Uri, String> {
        let (base, function) = (&self.base, encoded(function));
        let mut url = format!("{base}/2015-03-31/functions/{function}/invocations");
        if let Some(qualifier) = &self.qualifier {
            url += "?Qualifier=";
            url += &encoded(qualifier);
        }
        absolute(&url)
    }

    async fn handle_response(
        &self,
        half: MessageSide,
        exchange: &mut Exchange,
        response: http::Response<Bytes>,
        services: &Services,
    ) -> Outcome {
        if response.headers().contains_key(FUNCTION_ERROR) {
            return invalid_response("the function failed");
        }
        if !response.status().is_success() {
            if !PAYLOAD_REJECTED.contains(&response.status()) {
                return invalid_response(format!("the service responded {}", response.status()));
            }
            return Outcome::fail(
                Failure::new(StatusCode::BAD_REQUEST)
                    .with_key(INVALID_STATUS_CODE)
                    .with_message(Text::constant(
                        "Invalid status code from lambda function response.",
                    ))
                    .with_cause(response.status()),
            );
        }
        if !self.variables.is_empty() {
            let effort = exchange.effort(self.variable_needs);
            let effort = effort.max(CostEstimate::for_bytes(response.body().len()));
            let lambda_response = response.clone();
            let setting = exchange.run_or_offload(
                services,
                effort,
                &self.variables,
                move |variables, exchange| {
                    variables.set(
                        exchange,
                        &Variable::response("lambdaResponse", &lambda_response),
                    )
                },
            );
            let set = match setting.await {
                Ok(set) => set,
                Err(error) => return offload_failure(error),
            };
            if let Err(cause) = set {
                return Outcome::fail(
                    Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                        .with_key(VARIABLE_EXCEPTION)
                        .with_message(Text::constant(
                            "An error occurs while processing context variables.",
                        ))
                        .with_cause(cause),
                );
            }
        }
        if self.sends_to_client {
            use_as_response(half, exchange, response);
        }
        Outcome::Continue
    }
}

/// Uses the function's response instead of the endpoint's.
fn use_as_response(half: MessageSide, exchange: &mut Exchange, response: http::Response<Bytes>) {
    let (parts, content) = response.into_parts();
    match half {
        MessageSide::Request => {
            let mut headers = HeaderMap::new();
            if let Some(content_type) = parts.headers.get(CONTENT_TYPE) {
                headers.insert(CONTENT_TYPE, content_type.clone());
            }
            exchange.invoker = Invoker::Mock(Box::new(MockResponse {
                status: parts.status,
                headers,
                content,
            }));
        }
        MessageSide::Response => {
            exchange.response.status = parts.status;
            half.replace_body(exchange, content);
        }
    }
}

pub(super) fn invalid_response(cause: impl std::fmt::Display) -> Outcome {
    Outcome::fail(
        Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
            .with_key(INVALID_RESPONSE)
            .with_message(Text::constant(
                "An error occurs while invoking lambda function.",
            ))
            .with_cause(cause),
    )
}
