//! Compiles the `groovy` policy.

use http::StatusCode;
use tidegate_expression::Requirements;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::config::GroovyConfig;

/// The `groovy` policy.
#[derive(Debug)]
pub struct Groovy;

impl PolicyKind for Groovy {
    const NAME: &'static str = "groovy";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request, Phase::Response],
        body: BodyUse::Configurable,
        protection: Protection::Custom,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Support(unsupported)];
    type Config = GroovyConfig;

    fn compile(_config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        Ok(Compiled::inline(Unsupported, Requirements::NONE))
    }
}

fn unsupported(config: &GroovyConfig) -> Option<ConfigError> {
    let scripts = [
        ("script", &config.script),
        ("onRequestScript", &config.on_request_script),
        ("onResponseScript", &config.on_response_script),
        ("onRequestContentScript", &config.on_request_content_script),
        (
            "onResponseContentScript",
            &config.on_response_content_script,
        ),
    ];
    // A step without a script is a no-op in the reference engine. Reject it anyway, so that
    // adding a script later causes no surprise.
    let (field, _) = scripts
        .into_iter()
        .find(|(_, script)| {
            script
                .as_deref()
                .is_some_and(|script| !script.trim().is_empty())
        })
        .unwrap_or(scripts[0]);
    Some(ConfigError::new(
        field,
        "a Groovy script",
        "a `javascript` step or expressions (Tidegate runs no Groovy; disable the step to deploy without it)",
    ))
}

/// Fails the request. Never runs, since such steps are not deployed, but would fail closed if one
/// were.
#[derive(Debug)]
struct Unsupported;

impl Unsupported {
    fn outcome() -> Outcome {
        Outcome::fail(
            Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                .with_key("GROOVY_EXECUTION_FAILURE")
                .with_message("Internal Server Error")
                .with_cause("Groovy scripts are not run"),
        )
    }
}

impl InlinePolicy for Unsupported {
    fn on_request(&self, _exchange: &mut Exchange) -> Outcome {
        Self::outcome()
    }

    fn on_response(&self, _exchange: &mut Exchange) -> Outcome {
        Self::outcome()
    }
}
