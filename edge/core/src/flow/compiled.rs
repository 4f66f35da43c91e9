//! One compiled flow and its selectors.

use tidegate_expression::Condition;
use tidegate_policy::{Chain, Exchange};

use super::{methods::Methods, path_pattern::PathPattern};

/// The http selector of a flow.
#[derive(Debug)]
pub struct HttpSelector {
    /// Path behind the context path.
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
    /// Steps after the endpoint answered.
    pub response: Chain,
}

impl CompiledFlow {
    /// Why the flow is not for this exchange; `None` if it is for something that endpoints may take the path for.
    pub(super) fn mismatch(&self, exchange: &Exchange) -> Option<&'static str> {
        self.mismatch_if(exchange, |path| {
            let mut readings = exchange.request.path.readings();
            readings.any(|path_info| path.matches(path_info))
        })
    }

    /// The same, if `fits` says which patterns the path fits.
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
