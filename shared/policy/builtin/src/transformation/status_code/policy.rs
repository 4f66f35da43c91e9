//! Compiles and runs the `status-code` policy.

use http::StatusCode;
use tidegate_expression::Requirements;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::config::StatusCodeConfig;

/// The `status-code` policy.
#[derive(Debug)]
pub struct StatusCodePolicy;

impl PolicyKind for StatusCodePolicy {
    const NAME: &'static str = "status-code";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Response],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = StatusCodeConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let mut mappings: Vec<(StatusCode, StatusCode)> = Vec::new();
        for (index, mapping) in config.status_mappings.iter().enumerate() {
            let path = format!("statusMappings[{index}]");
            let from = status(mapping.input_status_code, 100, || {
                format!("{path}.inputStatusCode")
            })?;
            let to = status(mapping.output_status_code, 200, || {
                format!("{path}.outputStatusCode")
            })?;
            match mappings.iter_mut().find(|(known, _)| *known == from) {
                Some(known) => known.1 = to,
                None => mappings.push((from, to)),
            }
        }
        mappings.sort_unstable();
        Ok(Compiled::inline(
            Mappings(mappings.into()),
            Requirements::NONE,
        ))
    }
}

fn status(number: u16, min: u16, path: impl Fn() -> String) -> Result<StatusCode, ConfigError> {
    let expected = || format!("a status from {min} to 599");
    StatusCode::from_u16(number)
        .ok()
        .filter(|_| (min..=599).contains(&number))
        .ok_or_else(|| ConfigError::new(path(), number.to_string(), expected()))
}

/// The status mappings, sorted by source status.
#[derive(Debug)]
struct Mappings(Box<[(StatusCode, StatusCode)]>);

impl InlinePolicy for Mappings {
    fn on_response(&self, exchange: &mut Exchange) -> Outcome {
        let status = &mut exchange.response.status;
        if let Ok(found) = self.0.binary_search_by_key(status, |(from, _)| *from) {
            *status = self.0[found].1;
        }
        Outcome::Continue
    }
}
