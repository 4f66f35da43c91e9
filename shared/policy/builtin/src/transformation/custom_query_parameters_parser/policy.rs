//! Compiles and runs the `custom-query-parameters-parser` policy.

use tidegate_expression::Requirements;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::config::CustomQueryParametersParserConfig;

/// The `custom-query-parameters-parser` policy.
#[derive(Debug)]
pub struct CustomQueryParametersParser;

impl PolicyKind for CustomQueryParametersParser {
    const NAME: &'static str = "custom-query-parameters-parser";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = CustomQueryParametersParserConfig;

    fn compile(_config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        Ok(Compiled::inline(Parser, Requirements::NONE))
    }
}

#[derive(Debug)]
struct Parser;

impl InlinePolicy for Parser {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        // Without a semicolon both readings are equal, and what earlier steps changed may stay.
        if exchange.request.path.uri().contains(';') {
            exchange.request.query.reread_without_semicolons();
        }
        Outcome::Continue
    }
}
