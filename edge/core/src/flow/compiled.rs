//! One compiled flow and its selectors.

use tidegate_expression::Condition;
use tidegate_policy::{Chain, Exchange};

use super::{methods::Methods, path_pattern::PathPattern};

/// The http selector of a flow.
#[derive(Debug)]
pub struct HttpSelector {
    /// Path relative to the context path.
    pub path: PathPattern,
    /// Accepted methods.
    pub methods: Methods,
}

/// One enabled flow, compiled.
#[derive(Debug)]
pub struct CompiledFlow {
    /// Present unless the flow has no http selector.
    pub http: Option<HttpSelector>,
    /// Present if the flow has a condition selector.
    pub condition: Option<Condition>,
    /// True for a selector that never matches here (another kind of API, or unknown).
    pub is_foreign: bool,
    /// Steps before the endpoint is called.
    pub request: Chain,
    /// Steps after the endpoint has responded.
    pub response: Chain,
}

impl CompiledFlow {
    /// Returns why the flow does not match this exchange; `None` if it matches any interpretation
    /// of the path.
    pub(super) fn mismatch(&self, exchange: &Exchange) -> Option<&'static str> {
        self.mismatch_if(exchange, |path| {
            let mut readings = exchange.request.path.interpretations();
            readings.any(|path_info| path.matches(path_info))
        })
    }

    /// Like `mismatch`, with `fits` deciding whether a pattern matches the path.
    pub(super) fn mismatch_if(
        &self,
        exchange: &Exchange,
        fits: impl Fn(&PathPattern) -> bool,
    ) -> Option<&'static str> {
        if self.is_foreign {
            return Some("it is for another kind of API");
        }
        if let Some(HttpSelector { path, methods }) = &self.http {
            if !methods.accept(&exchange.request.method) {
                return Some("it is for other methods");
            }
            if !fits(path) {
                return Some("it is for another path");
            }
        }
        let condition = self.condition.as_ref();
        let holds = condition.is_none_or(|condition| exchange.holds(condition));
        (!holds).then_some("its condition does not hold")
    }
}
