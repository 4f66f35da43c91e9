//! The points at which MCP joins the pipeline.

use http::{
    HeaderValue, Method,
    header::{ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, CONTENT_TYPE},
};
use tidegate_edge_core::analytics::Dimensions;
use tidegate_model::api::{HTTP_PROXY, MCP, MCP_PROXY};
use tidegate_policy::{Exchange, Failure, RequestPath};

use super::state::{Handling, Mcp};
use crate::exchange::{
    call::Transfer,
    failures::Interruption,
    json_response::{JSON, respond},
    protocol::{Admitted, EnteredFlows, Pending, Protocol},
};

/// The longest name of a tool that MCP recommends.
const TOOL_BYTES_MAX: usize = 128;

impl<'s> Protocol<'s> for Mcp<'s> {
    fn enter<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
        transfer: &'a mut Transfer<'s>,
    ) -> Pending<'a, Interruption> {
        Some(Box::pin(self.read(exchange, transfer)))
    }

    /// Tells a client where to get a token.
    fn serve_public(&self, exchange: &Exchange) -> Result<(), Interruption> {
        match (&self.handling, &self.api.resource) {
            (Handling::Metadata, Some(resource)) => {
                Err(respond(Some(&resource.metadata(&exchange.request))))
            }
            _ => Ok(()),
        }
    }

    fn admit(
        &mut self,
        exchange: &mut Exchange,
        transfer: &mut Transfer<'s>,
        admitted: Admitted<'s>,
    ) -> Result<(), Interruption> {
        if !self.is_plain() {
            self.check_access(exchange, admitted)?;
            self.is_admitted = true;
            self.pin_session(exchange, transfer, admitted.plan)?;
        }
        Ok(())
    }

    /// Returns the message as a request on the MCP path. It keeps the current headers, which steps may have verified.
    fn alias(&self, exchange: &Exchange) -> Option<Exchange> {
        let body = match &self.handling {
            Handling::CallTool(body) => Some(body),
            Handling::Forward | Handling::ListTools | Handling::Respond(_) => None,
            Handling::Plain | Handling::Metadata | Handling::Reject(_) | Handling::Fail(_) => {
                return None;
            }
        };
        let mut alias = exchange.clone();
        let (request, context_path) = (&mut alias.request, exchange.request.path.context_path());
        let path = self.api.tools.as_ref().map_or("/mcp", |tools| &tools.path);
        let target = [context_path.trim_end_matches('/'), path].concat();
        request.path = RequestPath::new(target.parse().ok()?, context_path.into());
        if self.api.tools.is_none() {
            request.path.add_interpretation("/".to_owned());
        }
        if let Some(body) = body {
            request.method = Method::POST;
            request.headers.set(CONTENT_TYPE, JSON);
            request.content.set(body.clone());
        }
        Some(alias)
    }

    /// Keeps the caller and the filters of lists. Changes to the message must not reach a tool's request.
    fn merge_alias(&self, exchange: &mut Exchange, alias: Exchange) {
        exchange.adopt_caller(&alias);
        exchange.ai = alias.ai;
    }

    /// Responds to a message that calls no endpoint.
    fn prepare_call<'a>(
        &'a mut self,
        _: &'a mut Exchange,
        _: &'a mut Transfer<'s>,
        _: &'a EnteredFlows<'_>,
    ) -> Pending<'a, Interruption> {
        let response = match (&self.handling, &self.api.tools) {
            (Handling::ListTools, Some(tools)) => respond(Some(&tools.server.list(&self.message))),
            (Handling::Respond(response), _) => respond(response.as_ref()),
            _ => return None,
        };
        Some(Box::pin(std::future::ready(Err(response))))
    }

    fn leave<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
        transfer: &'a mut Transfer<'s>,
    ) -> Pending<'a, Box<Failure>> {
        if self.is_plain() {
            return None;
        }
        self.mark_session(exchange, transfer);
        Some(Box::pin(self.complete_body(exchange, transfer)))
    }

    fn finish(&self, exchange: &mut Exchange, transfer: &mut Transfer<'s>) {
        if transfer.error.is_some() && !self.has_result {
            self.write_error(exchange, transfer);
        }
        let headers = &mut exchange.response.headers;
        if headers.find(&ACCESS_CONTROL_ALLOW_ORIGIN).is_some() {
            headers.append(
                ACCESS_CONTROL_EXPOSE_HEADERS,
                HeaderValue::from_static("Mcp-Session-Id, WWW-Authenticate"),
            );
        }
    }

    fn describe<'a>(&'a self, dimensions: &mut Dimensions<&'a str>) {
        let tool = self.message.tool().filter(|_| self.is_admitted);
        let tool = tool.unwrap_or_default();
        dimensions.model_or_tool = &tool[..tool.floor_char_boundary(TOOL_BYTES_MAX)];
        dimensions.entrypoint = match self.api.tools {
            None => MCP_PROXY,
            Some(_) if self.is_plain() => HTTP_PROXY,
            Some(_) => MCP,
        };
    }

    fn api_type(&self) -> &'static str {
        match self.api.tools {
            None => "MCP_PROXY",
            Some(_) => "HTTP_PROXY",
        }
    }
}
