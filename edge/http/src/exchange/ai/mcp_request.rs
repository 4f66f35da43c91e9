//! Reads the message of an MCP client, and replaces a tool call by its HTTP request.

use std::sync::Arc;

use bytes::Bytes;
use http::{
    HeaderName, HeaderValue, Method,
    header::{ACCEPT, CONTENT_LENGTH, CONTENT_TYPE, UPGRADE},
    uri::PathAndQuery,
};
use tidegate_mcp::{Dispatch, HttpCall, Message, RpcError};
use tidegate_policy::{
    AiCall, CostEstimate, Failure, McpCall, Query, RequestPath, alternative_interpretations,
};

use super::{
    responses::{JSON, media_type},
    transfer::{Handling, McpTransfer},
};
use crate::{
    ai::{METADATA_PATH, McpApi, Tools},
    exchange::{
        gateway::Context,
        pipeline::{Interruption, RequestPipeline, no_entrypoint},
    },
};

const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
const PROTOCOL_VERSION: HeaderName = HeaderName::from_static("mcp-protocol-version");
/// The starts of the headers that describe the MCP message, or with which a server could run another operation than the tool's.
const NOT_FOR_TOOLS: [&str; 6] = [
    "mcp-",
    "content-",
    "x-http-method",
    "x-method-override",
    "x-original-url",
    "x-rewrite-url",
];

impl From<RpcError> for Handling {
    fn from(error: RpcError) -> Self {
        Self::Reject(error)
    }
}

impl<'s> RequestPipeline<'s> {
    /// Returns `None` for a plain request to an API that also has tools.
    pub(super) async fn begin_mcp(
        &mut self,
        api: &'s McpApi,
        context: &Context,
    ) -> Result<Option<McpTransfer<'s>>, Interruption> {
        let (request, mut call) = (&self.exchange.request, McpCall::default());
        let path = request.path.info();
        let described = path
            .strip_suffix(METADATA_PATH)
            .or_else(|| path.strip_prefix(METADATA_PATH));
        let described = described.filter(|_| {
            api.resource.is_some()
                && matches!(request.method, Method::GET | Method::OPTIONS)
                && !self.is_client_excluded()
        });
        if let Some(tools) = &api.tools
            && described.unwrap_or(path).trim_end_matches('/') != tools.path
        {
            return if tools.has_http_proxy {
                Ok(None)
            } else {
                Err(no_entrypoint())
            };
        }
        let handling = match request.method {
            Method::GET if described.is_some() => Handling::Metadata,
            // The server's other routes would get the endpoint's credential, without any check.
            _ if api.tools.is_none() && !matches!(path, "" | "/" | "/mcp" | "/mcp/") => {
                RpcError::new(404, RpcError::SERVER, "Not found").into()
            }
            Method::POST => self
                .read_message(api, &mut call, context)
                .await
                .unwrap_or_else(|rejection| rejection),
            Method::GET | Method::DELETE if api.tools.is_none() => {
                call.is_resumed = request.headers.find(&LAST_EVENT_ID).is_some();
                // A body would be a message that nothing has checked.
                self.exchange.request.content.set(Bytes::new());
                Handling::Forward
            }
            _ => RpcError::new(405, RpcError::SERVER, "Method not allowed").into(),
        };
        self.exchange.request.headers.discard(&UPGRADE);
        self.exchange
            .attributes
            .set_platform("mcp.method", call.message.method.as_str());
        if let Some(tool) = call.message.tool() {
            self.exchange.attributes.set_platform("mcp.tool", tool);
        }
        call.is_local = !matches!(handling, Handling::Forward | Handling::CallTool);
        let message = Arc::clone(&call.message);
        self.exchange.ai = Some(Box::new(AiCall::Mcp(call)));
        Ok(Some(McpTransfer {
            api,
            message,
            handling,
            is_admitted: false,
            caller: String::new(),
        }))
    }

    async fn read_message(
        &mut self,
        api: &McpApi,
        call: &mut McpCall,
        context: &Context,
    ) -> Result<Handling, Handling> {
        let failed = |error| Handling::Fail(Box::<Failure>::from(error));
        if let Err(Interruption::Failed(failure)) = self.buffer_request(context).await {
            return Err(Handling::Fail(failure));
        }
        let request = &mut self.exchange.request;
        // A server that reads the body as a form, or in another charset, could find another message in it.
        if media_type(&request.headers) != JSON {
            return Err(RpcError::new(
                415,
                RpcError::SERVER,
                "The Content-Type must be application/json",
            )
            .into());
        }
        request.headers.set(CONTENT_TYPE, JSON);
        let body = request.content.bytes().cloned().unwrap_or_default();
        let (services, effort) = (self.transfer.services, CostEstimate::for_bytes(body.len()));
        call.message = Arc::new(
            services
                .run_or_offload(effort, &body, |body| Message::parse(body))
                .await
                .map_err(failed)??,
        );
        call.message.check_headers(|name| {
            request
                .headers
                .find_all(&HeaderName::from_static(name))
                .map(|value| String::from_utf8_lossy(value).into_owned())
                .collect()
        })?;
        let Some(tools) = &api.tools else {
            return Ok(Handling::Forward);
        };
        let (message, version) = (
            Arc::clone(&call.message),
            request
                .headers
                .find_text(&PROTOCOL_VERSION)
                .map(str::to_owned),
        );
        let dispatching = services.run_or_offload(effort, &tools.server, move |server| {
            server.dispatch(&message, &body, version.as_deref())
        });
        Ok(match dispatching.await.map_err(failed)?? {
            Dispatch::Accept => Handling::Respond(None),
            Dispatch::Respond(response) => Handling::Respond(Some(response)),
            Dispatch::ListTools => Handling::ListTools,
            Dispatch::Call(http) => {
                self.replace_request(http, tools, context).ok_or_else(|| {
                    RpcError::new(
                        200,
                        RpcError::INVALID_PARAMS,
                        "The arguments give no valid request to this API",
                    )
                })?;
                Handling::CallTool
            }
        })
    }

    /// Makes the request that of a tool, with the client's credentials.
    fn replace_request(&mut self, call: HttpCall, tools: &Tools, context: &Context) -> Option<()> {
        let request = &mut self.exchange.request;
        let context_path = request.path.context_path();
        let target: PathAndQuery = [context_path.trim_end_matches('/'), &call.target]
            .concat()
            .parse()
            .ok()?;
        // An argument must not lead below the path of another API, past its plans.
        let router = self.snapshot.routers().for_server(self.server_id);
        let api_of = |path: &str| {
            router
                .find(Some(request.host()), path)
                .map(|found| found.target)
        };
        let mut paths = alternative_interpretations(target.path())
            .into_iter()
            .chain([target.path().to_owned()]);
        if paths.any(|path| api_of(&path) != api_of(request.path.raw())) {
            return None;
        }

        let mut query = Query::new(target.query());
        for parameter in request.query.parameters() {
            if tools
                .credential_parameters
                .iter()
                .any(|name| name == parameter.name.as_str())
            {
                query.set(&parameter.name, parameter.value.clone());
            }
        }
        (request.method, request.path, request.query) = (
            call.method.parse().ok()?,
            RequestPath::new(target, context_path.into()),
            query,
        );

        let headers = &mut request.headers;
        let is_dropped = |name: &&HeaderName| {
            let name = name.as_str().replace(['_', '.'], "-");
            NOT_FOR_TOOLS.iter().any(|start| name.starts_with(start))
        };
        for name in Vec::from_iter(headers.keys().filter(is_dropped).cloned()) {
            headers.discard(&name);
        }
        headers.set(
            ACCEPT,
            HeaderValue::from_static("application/json, */*;q=0.8"),
        );
        for (name, value) in call.headers {
            let name = name
                .parse()
                .ok()
                .filter(|name| context.certificate_header.as_ref() != Some(name))?;
            headers.set(name, value.try_into().ok()?);
        }
        headers.set(CONTENT_LENGTH, call.body.len().into());
        request.has_unsized_body = false;
        request.content.set(call.body.into());
        Some(())
    }
}
