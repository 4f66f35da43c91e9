//! Compiles and runs the `cloud-events` policy.

use tidegate_expression::Needs;
use tidegate_policy::{CompileContext, Compiled, ConfigError, InlinePolicy, Phase, PolicyKind};

use super::config::CloudEventsConfig;

/// Longest name of an attribute that producers should use (CloudEvents §3).
const NAME_BYTES_MAX: usize = 20;

/// Attributes that extensions cannot replace.
const CORE: [&str; 9] = [
    "id",
    "source",
    "specversion",
    "type",
    "datacontenttype",
    "dataschema",
    "subject",
    "time",
    "data",
];

/// The `cloud-events` policy.
#[derive(Debug)]
pub struct CloudEvents;

impl PolicyKind for CloudEvents {
    const NAME: &'static str = "cloud-events";
    const PHASES: &'static [Phase] = &[Phase::MessageRequest, Phase::MessageResponse];
    type Config = CloudEventsConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let fields = [
            ("id", &config.id),
            ("type", &config.kind),
            ("source", &config.source),
            ("subject", &config.subject),
        ];
        for (path, source) in fields {
            if let Some(source) = source {
                ConfigError::template(path, source)?;
            }
        }
        for (name, source) in &config.extensions {
            let path = format!("extensions.{name}");
            let is_name = !name.is_empty()
                && name.len() <= NAME_BYTES_MAX
                && name
                    .bytes()
                    .all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit());
            if !is_name || CORE.contains(&name.as_str()) {
                let expected = format!(
                    "lower-case letters and digits, at most {NAME_BYTES_MAX}, and none of the core's names"
                );
                return Err(ConfigError::new(path, format!("{name:?}"), expected));
            }
            ConfigError::template(path, source)?;
        }
        Ok(Compiled::inline(ValidatedOnly, Needs::NONE))
    }
}

/// Placeholder for a validated configuration. No HTTP phase runs it.
#[derive(Debug)]
struct ValidatedOnly;

impl InlinePolicy for ValidatedOnly {}
