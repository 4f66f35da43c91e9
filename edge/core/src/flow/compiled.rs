//! One compiled flow and its selectors.

use std::sync::Arc;

use http::{HeaderName, Method};
use tidegate_expression::Condition;
use tidegate_policy::{Chain, Exchange};

use super::{ChannelSelector, methods::Methods, path_pattern::PathPattern};

/// The http selector of a flow.
#[derive(Debug)]
pub struct HttpSelector {
    /// Path relative to the context path.
    pub path: PathPattern,
    /// The path as it is written, for the route of a span.
    pub template: Arc<str>,
    /// Accepted methods.
    pub methods: Methods,
    /// Headers that must have these values.
    pub headers: Box<[(HeaderName, String)]>,
    /// Whether it accepts `HEAD` only in addition to the flow that is the best match for that method.
    pub is_head_implied: bool,
}

impl HttpSelector {
    /// Returns whether a request that it accepts has the written method and letter case.
    pub(super) fn is_written_for(&self, method: &Method, path_info: &str) -> bool {
        !(self.is_head_implied && *method == Method::HEAD) && self.path.has_case_of(path_info)
    }
}

/// How a flow protects its API, in ascending order of reach.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Guard {
    /// It validates content.
    Content,
    /// It can deny or limit requests.
    Requests,
    /// It has an access list of MCP messages.
    Messages,
}

/// One enabled flow, compiled.
#[derive(Debug)]
pub struct CompiledFlow {
    /// Its name; may be empty.
    pub name: Box<str>,
    /// Present unless the flow has no http selector.
    pub http: Option<HttpSelector>,
    /// Present if the flow has a channel selector.
    pub channel: Option<Box<ChannelSelector>>,
    /// Present if the flow has an mcp selector; empty for all methods.
    pub mcp_methods: Option<Box<[String]>>,
    /// Present if the flow has a condition selector.
    pub condition: Option<Condition>,
    /// True for a selector that is unknown, and so never matches.
    pub is_foreign: bool,
    /// Present if its request steps, with those of shared groups, may decide who is served.
    pub guard: Option<Guard>,
    /// Whether a request step denies access, so that the flow also checks other readings of a request.
    pub denies_access: bool,
    /// The position of the endpoint group that gets its requests.
    pub endpoint_group: Option<usize>,
    /// Steps before the endpoint is called.
    pub request: Chain,
    /// Steps after the endpoint has responded.
    pub response: Chain,
    /// Steps for each message from the client.
    pub publish: Chain,
    /// Steps for each message to the client.
    pub subscribe: Chain,
}

impl CompiledFlow {
    /// Whether a request that has not entered the flow must still pass it, if the flow selects another form of that request.
    #[must_use]
    pub fn guards_alias_of(&self, exchange: &Exchange, is_best_match: bool) -> bool {
        match (self.guard, &self.http) {
            (None, _) => false,
            (Some(Guard::Messages), _) => true,
            (Some(_), Some(http)) if !fits_any(&http.path, exchange) => true,
            (Some(Guard::Content), _) => false,
            // Its HTTP methods, a flow that fits better and a condition on tool calls all mean the tool's own request.
            (Some(Guard::Requests), _) => {
                !is_best_match
                    && self.mcp_methods.is_none()
                    && self.selector_mismatch(exchange).is_none()
            }
        }
    }

    /// Returns why a flow that was not selected does not match, without evaluating its condition again. `None` leaves
    /// its condition, or a flow that fits better.
    #[must_use]
    pub fn selector_mismatch(&self, exchange: &Exchange) -> Option<&'static str> {
        self.selector_mismatch_if(exchange, |path| fits_any(path, exchange))
    }

    /// Returns why the flow does not match this exchange; `None` if it matches any interpretation
    /// of the path.
    pub(super) fn mismatch(&self, exchange: &Exchange) -> Option<&'static str> {
        self.mismatch_if(exchange, |path| fits_any(path, exchange))
    }

    /// Like `mismatch`, with `fits` deciding whether a pattern matches the path.
    pub(super) fn mismatch_if(
        &self,
        exchange: &Exchange,
        fits: impl Fn(&PathPattern) -> bool,
    ) -> Option<&'static str> {
        self.selector_mismatch_if(exchange, fits).or_else(|| {
            let condition = self.condition.as_ref();
            let holds = condition.is_none_or(|condition| exchange.holds(condition));
            if exchange.has_condition_failure() {
                return Some("a condition of this flow or another has failed to evaluate");
            }
            (!holds).then_some("its condition does not hold")
        })
    }

    fn selector_mismatch_if(
        &self,
        exchange: &Exchange,
        fits: impl Fn(&PathPattern) -> bool,
    ) -> Option<&'static str> {
        if self.is_foreign {
            return Some("it is for another kind of API");
        }
        if let Some(methods) = &self.mcp_methods
            && !exchange
                .mcp()
                .is_some_and(|call| call.has_any_method(methods))
        {
            return Some("it is for other MCP methods");
        }
        if let Some(selector) = &self.channel {
            let is_other = || (!fits(&selector.channel)).then_some("it is for another channel");
            if let reason @ Some(_) = selector.mismatch(exchange.entrypoint).or_else(is_other) {
                return reason;
            }
        }
        if let Some(HttpSelector {
            path,
            methods,
            headers,
            ..
        }) = &self.http
        {
            if !methods.accept(&exchange.request.method) {
                return Some("it is for other methods");
            }
            if !fits(path) {
                return Some("it is for another path");
            }
            let is_sent = |(name, value): &(HeaderName, String)| {
                let mut values = exchange.request.headers.find_all(name);
                values.any(|sent| sent == value.as_bytes())
            };
            if !headers.iter().all(is_sent) {
                return Some("the request lacks one of its headers");
            }
        }
        None
    }
}

fn fits_any(path: &PathPattern, exchange: &Exchange) -> bool {
    let mut readings = exchange.request.path.interpretations();
    readings.any(|path_info| path.matches(path_info))
}
