//! Compiles and runs the `policy-override-request-method` policy.

use http::Method;
use tidegate_expression::{Requirements, Text};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::config::OverrideRequestMethodConfig;
use crate::support::failures::internal_error;

/// The `policy-override-request-method` policy.
#[derive(Debug)]
pub struct OverrideRequestMethod;

impl PolicyKind for OverrideRequestMethod {
    const NAME: &'static str = "policy-override-request-method";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(|_, _, report| {
        report.overrides_method = true
    })];
    type Config = OverrideRequestMethodConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let method = config.method.as_deref().map_or("GET", str::trim);
        let method = method.to_ascii_uppercase();
        // CONNECT opens a tunnel: what follows would be no HTTP response.
        match Method::from_bytes(method.as_bytes()) {
            Ok(parsed) if parsed != Method::CONNECT => {
                let policy = Override(Text::from(method));
                Ok(Compiled::inline(policy, Requirements::NONE))
            }
            _ => Err(ConfigError::new(
                "method",
                format!("{method:?}"),
                "a method such as GET or POST, not CONNECT",
            )),
        }
    }
}

#[derive(Debug)]
struct Override(Text);

impl InlinePolicy for Override {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        let attributes = &mut exchange.attributes;
        if attributes.set_platform("request.method", self.0.clone()) {
            Outcome::Continue
        } else {
            internal_error("too many attributes")
        }
    }
}
