//! Completes the response to an MCP client: filtered lists, results of tools, and errors of JSON-RPC.

use std::{io, pin::pin, sync::Arc};

use bytes::Bytes;
use http::{
    HeaderValue, Method, StatusCode,
    header::{
        ALLOW, CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_LENGTH, CONTENT_RANGE, ETAG, LOCATION,
        WWW_AUTHENTICATE,
    },
};
use tidegate_edge_core::error_keys::{
    MCP_LIST_UNREADABLE, MCP_MESSAGE_INVALID, MCP_TASK_NOT_FOUND, MCP_TOOL_FAILED,
};
use tidegate_edge_transport::body::{Body, BodyEncoder, Flush};
use tidegate_mcp::{EventFilter, RpcError};
use tidegate_policies::access::{mcp_acl, oauth2::INSUFFICIENT_SCOPE};
use tidegate_policy::{CostEstimate, Exchange, Failure};

use super::{
    server_response::follow,
    state::{Handling, Mcp},
};
use crate::{
    coding,
    compile::Tools,
    exchange::{
        call::Transfer,
        failures::{failure, request_timeout},
        json_response::{is_event_stream, media_type, message_of, set_json, untemplated_failure},
        timeout::with_timeout,
    },
};

impl Mcp<'_> {
    pub(super) async fn complete_body(
        &mut self,
        exchange: &mut Exchange,
        transfer: &mut Transfer<'_>,
    ) -> Result<(), Box<Failure>> {
        let key = transfer
            .error
            .as_ref()
            .and_then(|error| error.key.as_deref());
        // A client renews its token or its session only for the status itself.
        let needs_login = !self.has_passed_flows
            && matches!(
                exchange.response.status,
                StatusCode::UNAUTHORIZED | StatusCode::TEMPORARY_REDIRECT
            );
        let is_allowed = self.is_admitted && !needs_login && key != Some(mcp_acl::DENIED);
        match (&self.handling, &self.api.tools) {
            (Handling::CallTool, Some(tools)) if is_allowed => {
                self.wrap_result(tools, exchange, transfer).await?;
                self.has_result = true;
            }
            (Handling::Forward, _) if transfer.error.is_none() && transfer.called.is_some() => {
                self.check_challenge(exchange, transfer).await?;
                self.filter_lists(exchange, transfer).await?;
                let signer = self.task_signer.take();
                if signer.is_some() && coding::is_encoded(&exchange.response.headers) {
                    whole_response(exchange, transfer).await?;
                }
                follow(signer, exchange, transfer);
            }
            _ if transfer.error.is_none() => self.filter_lists(exchange, transfer).await?,
            _ => {}
        }
        Ok(())
    }

    /// Makes the response to a tool's request the result of its call.
    async fn wrap_result(
        &self,
        tools: &Tools,
        exchange: &mut Exchange,
        transfer: &mut Transfer<'_>,
    ) -> Result<(), Box<Failure>> {
        let (body, effort) = whole_response(exchange, transfer).await?;
        let response = &mut exchange.response;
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
            transfer
                .error
                .get_or_insert_with(|| failure(status, MCP_TOOL_FAILED, status.to_string()));
        }
        let message = Arc::clone(&self.message);
        let wrapping = transfer
            .services
            .run_or_offload(effort, &tools.server, move |server| {
                server.tool_result(&message, status.as_u16(), &media_type, &body)
            });
        set_json(exchange, transfer, wrapping.await?);
        Ok(())
    }

    /// Runs after all steps, so that a list from a cache is filtered too.
    async fn filter_lists(
        &self,
        exchange: &mut Exchange,
        transfer: &mut Transfer<'_>,
    ) -> Result<(), Box<Failure>> {
        let filter = exchange
            .mcp()
            .map(|call| call.filter.clone())
            .unwrap_or_default();
        let response = &mut exchange.response;
        let may_have_list =
            self.message.method.ends_with("/list") || exchange.request.method == Method::GET;
        let may_offer_tasks = self.api.signs_ids && self.message.method == "initialize";
        let is_filtered = may_offer_tasks || (may_have_list && !filter.0.is_empty());
        if !is_filtered || !response.status.is_success() {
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
                transfer.bytes_max().try_into().unwrap_or(usize::MAX),
            );
            let body = response
                .content
                .take()
                .map_or_else(|| std::mem::take(&mut transfer.response_body), Body::full);
            transfer.replace_body(exchange, body.encoded(Box::new(FilteredEvents(events))));
            return Ok(());
        }
        let (body, effort) = whole_response(exchange, transfer).await?;
        let filtered = transfer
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
            set_json(exchange, transfer, text);
        }
        Ok(())
    }

    pub(super) fn write_error(&self, exchange: &mut Exchange, transfer: &mut Transfer<'_>) {
        let (api, response) = (self.api, &mut exchange.response);
        let lacks_scope = transfer
            .error
            .as_ref()
            .is_some_and(|error| error.key.as_deref() == Some(INSUFFICIENT_SCOPE));
        if response.status == StatusCode::UNAUTHORIZED
            && let Some(challenge) = api
                .resource
                .as_ref()
                .and_then(|resource| resource.challenge(&exchange.request, lacks_scope))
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
        let Some(failure) = untemplated_failure(exchange, transfer) else {
            return;
        };
        let error = match (failure.key.as_deref(), &self.handling) {
            (Some(MCP_MESSAGE_INVALID), Handling::Reject(error)) => error.clone(),
            // Clients take 403 for a fault of the connection, or start OAuth again. MCP has this code for an unknown task too.
            (Some(mcp_acl::DENIED | MCP_TASK_NOT_FOUND), _) if !self.message.id.is_null() => {
                RpcError::new(200, RpcError::INVALID_PARAMS, message_of(failure))
            }
            _ => RpcError::new(status.as_u16(), RpcError::SERVER, message_of(failure)),
        };
        set_json(
            exchange,
            transfer,
            error.response(&self.message.id).to_string(),
        );
        exchange.response.status = StatusCode::from_u16(error.status).unwrap_or(status);
    }
}

pub(super) async fn whole_response(
    exchange: &mut Exchange,
    transfer: &mut Transfer<'_>,
) -> Result<(Bytes, CostEstimate), Box<Failure>> {
    let (limit, bytes_max) = (transfer.timeout(), transfer.bytes_max());
    let read = with_timeout(limit, pin!(transfer.buffer_response(exchange, bytes_max))).await;
    read.map_err(request_timeout)??;
    let body = exchange
        .response
        .content
        .bytes()
        .cloned()
        .unwrap_or_default();
    let effort = CostEstimate::for_bytes(body.len());
    Ok((body, effort))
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
