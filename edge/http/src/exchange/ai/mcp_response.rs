//! Completes the response to an MCP client: filtered lists, results of tools, and errors of JSON-RPC.

use std::{io, pin::pin, sync::Arc};

use bytes::Bytes;
use http::{
    HeaderValue, Method, StatusCode,
    header::{
        ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, ALLOW, CACHE_CONTROL,
        CONTENT_DISPOSITION, CONTENT_LENGTH, CONTENT_RANGE, ETAG, LOCATION, WWW_AUTHENTICATE,
    },
};
use tidegate_edge_core::error_keys::{MCP_LIST_UNREADABLE, MCP_MESSAGE_INVALID, MCP_TOOL_FAILED};
use tidegate_edge_transport::body::{Body, BodyEncoder, Flush};
use tidegate_mcp::{EventFilter, Message, RpcError};
use tidegate_policies::access::{mcp_acl, oauth2::INSUFFICIENT_SCOPE};
use tidegate_policy::{CostEstimate, Failure};

use super::{
    responses::{failure, is_event_stream, media_type, message_of},
    transfer::Handling,
};
use crate::{
    ai::{McpApi, Tools},
    exchange::{
        failures::request_timeout,
        gateway::Context,
        pipeline::{Interruption, RequestPipeline},
        timeout::{Elapsed, with_timeout},
    },
};

impl RequestPipeline<'_> {
    pub(super) async fn end_mcp(&mut self, context: &Context) {
        let Some(mcp) = self.mcp() else {
            return;
        };
        let (api, message) = (mcp.api, Arc::clone(&mcp.message));
        let has_result = mcp.is_admitted
            && matches!(mcp.handling, Handling::CallTool)
            && self
                .error
                .as_ref()
                .is_none_or(|error| error.key.as_deref() != Some(mcp_acl::DENIED));
        self.mark_session();
        let completed = match api.tools.as_ref().filter(|_| has_result) {
            Some(tools) => self.wrap_result(tools, message, context).await,
            None if self.error.is_none() => self.filter_lists(&message, context).await,
            None => {
                self.write_error(api);
                Ok(())
            }
        };
        if let Err(failure) = completed {
            self.has_common_headers = false;
            self.fail(failure).await;
            self.write_error(api);
        }
        self.add_common_headers();
        let headers = &mut self.exchange.response.headers;
        if headers.find(&ACCESS_CONTROL_ALLOW_ORIGIN).is_some() {
            headers.append(
                ACCESS_CONTROL_EXPOSE_HEADERS,
                HeaderValue::from_static("Mcp-Session-Id, WWW-Authenticate"),
            );
        }
    }

    async fn whole_response(
        &mut self,
        context: &Context,
    ) -> Result<(Bytes, CostEstimate), Box<Failure>> {
        let limit = self.timeout(context);
        let read = with_timeout(limit, pin!(self.buffer_response(context))).await;
        if let Err(Interruption::Failed(failure)) = read.map_err(|Elapsed| request_timeout())? {
            return Err(failure);
        }
        let body = self
            .exchange
            .response
            .content
            .bytes()
            .cloned()
            .unwrap_or_default();
        let effort = CostEstimate::for_bytes(body.len());
        Ok((body, effort))
    }

    /// Makes the response to a tool's request the result of its call.
    async fn wrap_result(
        &mut self,
        tools: &Tools,
        message: Arc<Message>,
        context: &Context,
    ) -> Result<(), Box<Failure>> {
        let (body, effort) = self.whole_response(context).await?;
        let response = &mut self.exchange.response;
        let (status, media_type) = (
            std::mem::replace(&mut response.status, StatusCode::OK),
            media_type(&response.headers),
        );
        for name in [
            CACHE_CONTROL,
            CONTENT_DISPOSITION,
            CONTENT_RANGE,
            ETAG,
            LOCATION,
            WWW_AUTHENTICATE,
        ] {
            response.headers.discard(&name);
        }
        if status.is_server_error() {
            self.error
                .get_or_insert_with(|| failure(status, MCP_TOOL_FAILED, status.to_string()));
        }
        let wrapping =
            self.transfer
                .services
                .run_or_offload(effort, &tools.server, move |server| {
                    server
                        .tool_result(&message, status.as_u16(), &media_type, &body)
                        .to_string()
                });
        self.set_json(wrapping.await?);
        Ok(())
    }

    /// Runs after all steps, so that a list from a cache is filtered too.
    async fn filter_lists(
        &mut self,
        message: &Message,
        context: &Context,
    ) -> Result<(), Box<Failure>> {
        let filter = self
            .exchange
            .mcp()
            .map(|call| call.filter.clone())
            .unwrap_or_default();
        let response = &mut self.exchange.response;
        let may_have_list =
            message.method.ends_with("/list") || self.exchange.request.method == Method::GET;
        if filter.0.is_empty() || !may_have_list || !response.status.is_success() {
            return Ok(());
        }
        response.headers.discard(&ETAG);
        response.headers.discard(&CONTENT_LENGTH);
        response
            .headers
            .set(CACHE_CONTROL, HeaderValue::from_static("private, no-cache"));
        if is_event_stream(&response.headers) {
            let events = EventFilter::new(
                filter,
                context
                    .settings
                    .content_bytes_max
                    .try_into()
                    .unwrap_or(usize::MAX),
            );
            let body = response.content.take().map_or_else(
                || std::mem::take(&mut self.transfer.response_body),
                Body::full,
            );
            self.replace_body(body.encoded(Box::new(FilteredEvents(events))));
            return Ok(());
        }
        let (body, effort) = self.whole_response(context).await?;
        let filtered = self
            .transfer
            .services
            .run_or_offload(effort, &body, move |body| filter.apply_to_text(body))
            .await?;
        if let Some(text) = filtered.map_err(|error| {
            failure(
                StatusCode::BAD_GATEWAY,
                MCP_LIST_UNREADABLE,
                error.to_string(),
            )
        })? {
            self.set_json(text);
        }
        Ok(())
    }

    fn write_error(&mut self, api: &McpApi) {
        let response = &mut self.exchange.response;
        let lacks_scope = self
            .error
            .as_ref()
            .is_some_and(|error| error.key.as_deref() == Some(INSUFFICIENT_SCOPE));
        if response.status == StatusCode::UNAUTHORIZED
            && let Some(challenge) = api
                .resource
                .as_ref()
                .and_then(|resource| resource.challenge(&self.exchange.request, lacks_scope))
        {
            response.headers.set(WWW_AUTHENTICATE, challenge);
            if lacks_scope {
                response.status = StatusCode::FORBIDDEN;
            }
        }
        if response.status == StatusCode::METHOD_NOT_ALLOWED {
            response.headers.set(
                ALLOW,
                HeaderValue::from_static(if api.tools.is_some() {
                    "POST"
                } else {
                    "GET, POST, DELETE"
                }),
            );
        }
        let status = response.status;
        let (Some(mcp), Some(failure)) = (self.mcp(), self.untemplated_failure()) else {
            return;
        };
        let error = match (failure.key.as_deref(), &mcp.handling) {
            (Some(MCP_MESSAGE_INVALID), Handling::Reject(error)) => error.clone(),
            // Clients take 403 for a fault of the connection, or start OAuth again.
            (Some(mcp_acl::DENIED), _) if !mcp.message.id.is_null() => {
                RpcError::new(200, RpcError::INVALID_PARAMS, message_of(failure))
            }
            _ => RpcError::new(status.as_u16(), RpcError::SERVER, message_of(failure)),
        };
        self.set_json(error.response(&mcp.message.id).to_string());
        self.exchange.response.status = StatusCode::from_u16(error.status).unwrap_or(status);
    }
}

struct FilteredEvents(EventFilter);

impl BodyEncoder for FilteredEvents {
    fn encode(&mut self, input: &[u8], _flush: Flush) -> io::Result<Bytes> {
        self.0
            .feed(input)
            .map(Bytes::from)
            .map_err(io::Error::other)
    }
}
