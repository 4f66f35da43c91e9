//! What steps know and decide about a call of a language model or of an MCP server.

use std::{fmt::Debug, sync::Arc};

use bytes::Bytes;
use http::{
    HeaderName, HeaderValue,
    header::{CONTENT_LENGTH, CONTENT_TYPE},
};
use tidegate_llm::Assumptions;
use tidegate_mcp::{ListFilter, Message};

use super::{Exchange, ExchangeRequest, Query, RequestPath};
use crate::{Services, future::BoxFuture, limiter::Reservation, outcome::Failure};

/// The state of an exchange in one of these protocols.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "an exchange holds it in a box")]
pub enum AiCall {
    /// A request to an LLM API.
    Llm(LlmCall),
    /// A request of an MCP client.
    Mcp(McpCall),
}

/// What the steps have decided about a request to an LLM API.
#[derive(Clone, Debug, Default)]
pub struct LlmCall {
    /// The budgets that each attempt reserves from.
    pub budgets: Vec<Arc<dyn TokenBudget>>,
    /// The list of each step that restricts models. All lists must allow a model.
    pub allowed_models: Vec<Arc<[String]>>,
}

/// A request of an MCP client.
#[derive(Clone, Debug, Default)]
pub struct McpCall {
    /// Its message; an empty one unless it is a POST.
    pub message: Arc<Message>,
    /// Whether it resumes a stream, in which the server may repeat any result.
    pub is_resumed: bool,
    /// Whether the edge responds itself, so that it is no operation of the API.
    pub is_local: bool,
    /// What its steps let it see of lists.
    pub filter: ListFilter,
    /// The `aud` of its token, if a plan has introspected that.
    pub audience: serde_json::Value,
    /// The MCP path of its API, if the message is valid.
    pub path: Option<RequestPath>,
    /// Present if the request of a tool has replaced the message.
    pub replaced: Option<ReplacedMessage>,
}

/// The parts of an MCP message that the request of its tool lacks.
#[derive(Clone, Debug)]
pub struct ReplacedMessage {
    pub(super) query: Query,
    pub(super) headers: Vec<(HeaderName, HeaderValue)>,
    pub(super) body: Bytes,
}

impl ReplacedMessage {
    /// Copies those parts of a request whose body is buffered.
    #[must_use]
    pub fn of(request: &ExchangeRequest) -> Self {
        let body = request.content.bytes().cloned().unwrap_or_default();
        let headers = request
            .headers
            .iter()
            .filter(|(name, _)| *name == CONTENT_TYPE || name.as_str().starts_with("mcp-"));
        let mut headers: Vec<_> = headers
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect();
        headers.push((CONTENT_LENGTH, body.len().into()));
        Self {
            query: request.query.clone(),
            headers,
            body,
        }
    }
}

impl McpCall {
    /// Returns whether a selector with these methods, or with none, matches. The filters of lists apply to a resumed stream.
    #[must_use]
    pub fn has_any_method(&self, methods: &[String]) -> bool {
        methods.is_empty()
            || methods.iter().any(|method| {
                // Stored deployments can have these methods in upper case.
                method.eq_ignore_ascii_case(&self.message.method)
                    || (self.is_resumed && method.to_ascii_lowercase().ends_with("/list"))
            })
    }
}

/// What a budget counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BudgetUnit {
    /// Input and output tokens.
    Tokens,
    /// Millionths of the currency of the models' prices.
    Money,
}

/// A reservation that a budget has not granted.
#[derive(Debug)]
pub struct BudgetDenial {
    /// The error for the client.
    pub failure: Box<Failure>,
    /// What the budget has left; `None` if its counter is unreachable.
    pub remaining: Option<u64>,
}

/// A limit on tokens or their cost. The data plane reserves for each attempt, after all request steps, so that neither a retry nor a
/// step that changes the prompt escapes it.
pub trait TokenBudget: Debug + Send + Sync {
    /// Returns the key and the limit of its counter.
    fn counter(&self) -> (&str, u64);

    /// Returns what it assumes where a request has no bound.
    fn assumptions(&self) -> Assumptions;

    /// Returns the unit of its limit and of its reservations.
    fn unit(&self) -> BudgetUnit;

    /// Takes `amount` from the budget. If too little is left, sets `Retry-After` on the response.
    fn reserve<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
        amount: u64,
    ) -> BoxFuture<'a, Result<Reservation, BudgetDenial>>;
}

impl Exchange {
    /// Returns the request to an LLM API, if this is one.
    #[must_use]
    pub fn llm(&self) -> Option<&LlmCall> {
        match self.ai.as_deref()? {
            AiCall::Llm(call) => Some(call),
            AiCall::Mcp(_) => None,
        }
    }

    /// Returns the request of an MCP client, if this is one.
    #[must_use]
    pub fn mcp(&self) -> Option<&McpCall> {
        match self.ai.as_deref()? {
            AiCall::Mcp(call) => Some(call),
            AiCall::Llm(_) => None,
        }
    }
}
