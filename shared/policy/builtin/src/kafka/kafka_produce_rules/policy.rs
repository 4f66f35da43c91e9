//! Compiles and runs the `kafka-produce-rules` policy.

use std::sync::Arc;

use tidegate_model::{Notice, NoticeCode};
use tidegate_policy::{
    ApiTypes, BindError, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, KafkaBatch, KafkaConnection, KafkaPolicy, KafkaProducing, KafkaStep, Phase,
    Placement, PolicyKind, Protection, StepReport,
};

use super::config::KafkaProduceRulesConfig;
use crate::kafka::support::NamePattern;

/// The kind of policy.
#[derive(Debug)]
pub struct KafkaProduceRules;

impl PolicyKind for KafkaProduceRules {
    const NAME: &'static str = "kafka-produce-rules";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Kafka,
        phases: &[Phase::MessageRequest],
        body: BodyUse::Streams,
        protection: Protection::Validation,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(check_placement)];
    type Config = KafkaProduceRulesConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let topics = config.topics.iter().enumerate();
        let topics = topics
            .map(|(index, topic)| NamePattern::topic(topic, || format!("topics[{index}]")))
            .collect::<Result<_, _>>()?;
        for (index, acks) in config.acks.iter().enumerate() {
            if !(-1..=1).contains(acks) {
                let path = format!("acks[{index}]");
                return Err(ConfigError::new(path, acks.to_string(), "-1, 0 or 1"));
            }
        }
        Ok(Compiled::kafka(Shared(Arc::new(Rules { topics, config }))))
    }
}

fn check_placement(
    _: &KafkaProduceRulesConfig,
    placement: &Placement<'_>,
    report: &mut StepReport,
) {
    if placement
        .message_condition
        .split("#message")
        .skip(1)
        .any(|rest| !rest.starts_with(".topic"))
    {
        let message = "the rules apply to whole batches, so of #message their condition can read only the topic";
        report.notices.push(Notice::new(
            NoticeCode::NoEffect,
            "messageCondition",
            message,
        ));
    }
}

/// Rules that are the same on all connections.
#[derive(Debug)]
struct Shared(Arc<Rules>);

#[derive(Debug)]
struct Rules {
    topics: Box<[NamePattern]>,
    config: KafkaProduceRulesConfig,
}

impl KafkaPolicy for Shared {
    fn bind(&self, _connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError> {
        let rules = Arc::clone(&self.0);
        Ok(vec![KafkaStep::Producing(rules)])
    }
}

impl KafkaProducing for Rules {
    fn check(&self, batch: &KafkaBatch<'_>) -> Result<(), String> {
        let mut topics = self.topics.iter();
        if !self.topics.is_empty() && !topics.any(|topic| topic.rest(batch.topic).is_some()) {
            return Ok(());
        }
        let config = &self.config;
        if !config.acks.is_empty() && !config.acks.contains(&batch.acks) {
            let allowed = config.acks.iter().map(|acks| match acks {
                -1 => "all".to_owned(),
                acks => acks.to_string(),
            });
            return Err(must_be_one_of("acks", allowed));
        }
        let allowed = config.compression.iter().map(|allowed| allowed.text());
        if !config.compression.is_empty() && !allowed.clone().any(|name| name == batch.compression)
        {
            return Err(must_be_one_of(
                "compression.type",
                allowed.map(str::to_owned),
            ));
        }
        let most = config.batch_bytes_max.unwrap_or(u64::MAX);
        if u64::try_from(batch.bytes).unwrap_or(u64::MAX) > most {
            return Err(format!("batches may have at most {most} bytes"));
        }
        if config.idempotent.unwrap_or(false) && !batch.is_idempotent {
            return Err("enable.idempotence must be true".to_owned());
        }
        if config.transactional.unwrap_or(false) && !batch.is_transactional {
            return Err("records must belong to a transaction".to_owned());
        }
        Ok(())
    }
}

/// Builds the error message that lists the allowed values of a producer setting.
fn must_be_one_of(setting: &str, allowed: impl Iterator<Item = String>) -> String {
    let allowed: Vec<String> = allowed.collect();
    format!("{setting} must be {}", allowed.join(" or "))
}
