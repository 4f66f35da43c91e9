//! Compiles and runs the `message-filtering` policy.

use tidegate_expression::Needs;
use tidegate_policy::{CompileContext, Compiled, ConfigError, InlinePolicy, Phase, PolicyKind};

use super::config::MessageFilteringConfig;

/// The `message-filtering` policy.
#[derive(Debug)]
pub struct MessageFiltering;

impl PolicyKind for MessageFiltering {
    const NAME: &'static str = "message-filtering";
    const PHASES: &'static [Phase] = &[Phase::MessageRequest, Phase::MessageResponse];
    type Config = MessageFilteringConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        if config.filter.trim().is_empty() {
            return Err(ConfigError::new("filter", "nothing", "a condition"));
        }
        ConfigError::condition("filter", &config.filter)?;
        Ok(Compiled::inline(ValidatedOnly, Needs::NONE))
    }
}

/// Placeholder for a validated configuration. No HTTP phase runs it.
#[derive(Debug)]
struct ValidatedOnly;

impl InlinePolicy for ValidatedOnly {}
