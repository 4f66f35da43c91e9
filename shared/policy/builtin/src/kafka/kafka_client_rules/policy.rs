//! Compiles and runs the `kafka-client-rules` policy.

use std::sync::Arc;

use tidegate_expression::Condition;
use tidegate_policy::{
    ApiTypes, BindError, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, KafkaClient, KafkaConnection, KafkaPolicy, KafkaStep, Phase, PolicyKind,
    Protection,
};

use super::config::KafkaClientRulesConfig;

/// The kind of policy.
#[derive(Debug)]
pub struct KafkaClientRules;

impl PolicyKind for KafkaClientRules {
    const NAME: &'static str = "kafka-client-rules";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Kafka,
        phases: &[Phase::Connect],
        body: BodyUse::Streams,
        protection: Protection::Access,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = KafkaClientRulesConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let software = config.software.iter().enumerate();
        let software = software.map(|(index, software)| {
            let min_version = software.min_version.as_deref().unwrap_or_default();
            let version = version(min_version);
            if version.is_empty() && !min_version.is_empty() {
                let path = format!("software[{index}].minVersion");
                return Err(ConfigError::new(
                    path,
                    format!("{min_version:?}"),
                    "a version, such as 2.3",
                ));
            }
            Ok((software.name.trim().into(), version))
        });
        let conditions = config.conditions.iter().enumerate();
        let conditions = conditions.map(|(index, rule)| {
            let path = format!("conditions[{index}].condition");
            let condition = ConfigError::condition(path, &rule.condition)?;
            let reason = match &rule.reason {
                Some(reason) => reason.clone(),
                None => format!("condition is not met: {}", rule.condition),
            };
            Ok((condition, reason))
        });
        Ok(Compiled::kafka(Rules {
            software: software.collect::<Result<_, ConfigError>>()?,
            conditions: conditions.collect::<Result<_, ConfigError>>()?,
        }))
    }
}

#[derive(Debug)]
struct Rules {
    software: Box<[(Box<str>, Vec<u64>)]>,
    conditions: Box<[(Condition, String)]>,
}

impl Rules {
    /// Returns the reason to reject a client, if any.
    fn rejection_reason(&self, connection: &KafkaConnection) -> Option<String> {
        if !self.software.is_empty() && !self.allows(&connection.client) {
            let KafkaClient {
                software_name,
                software_version,
                ..
            } = &connection.client;
            let name = software_name.as_deref().unwrap_or("unknown software");
            let version = software_version.as_deref().unwrap_or("of unknown version");
            return Some(format!("clients may not use {name} {version}"));
        }
        let mut conditions = self.conditions.iter();
        let failed = conditions.find(|(condition, _)| !condition.holds(connection));
        failed.map(|(_, reason)| reason.clone())
    }

    fn allows(&self, client: &KafkaClient) -> bool {
        let name = client.software_name.as_deref().unwrap_or_default();
        let found = version(client.software_version.as_deref().unwrap_or_default());
        let mut software = self.software.iter();
        software.any(|(allowed_name, min_version)| **allowed_name == *name && *min_version <= found)
    }
}

/// Parses the leading numbers of a version: 3 and 7 of `3.7-rc1`.
fn version(text: &str) -> Vec<u64> {
    let digits = text.split(|character: char| !character.is_ascii_digit() && character != '.');
    let numbers = digits.take(1).flat_map(|numbers| numbers.split('.'));
    numbers.map_while(|number| number.parse().ok()).collect()
}

impl KafkaPolicy for Rules {
    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError> {
        Ok(self
            .rejection_reason(connection)
            .map(KafkaStep::Reject)
            .into_iter()
            .collect())
    }
}
