//! Compiles and runs the `kafka-produce-rules` policy.

use std::sync::Arc;

use bytes::Bytes;
use tidegate_model::{Notice, NoticeCode};
use tidegate_policy::{
    ApiTypes, BindError, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, KafkaBatch, KafkaConnection, KafkaPolicy, KafkaProducing, KafkaStep, Phase,
    Placement, PolicyKind, Protection, StepReport,
};

use super::config::KafkaProduceRulesConfig;
use super::rules::Rules;
use crate::kafka::rules::RuleCompiler;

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
    const CHECKS: &'static [Check<Self::Config>] = &[
        Check::Deployment(invalid_options),
        Check::Placement(check_placement),
    ];
    type Config = KafkaProduceRulesConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let rules = Rules::compile(config, &mut RuleCompiler::default())?;
        Ok(Compiled::kafka(Shared(Arc::new(rules))))
    }
}

fn invalid_options(config: &KafkaProduceRulesConfig) -> Vec<ConfigError> {
    let mut compiler = RuleCompiler::default();
    let error = Rules::compile(config.clone(), &mut compiler).err();
    compiler.blockers.into_iter().chain(error).collect()
}

fn check_placement(
    config: &KafkaProduceRulesConfig,
    placement: &Placement<'_>,
    report: &mut StepReport,
) {
    let mut compiler = RuleCompiler::default();
    if Rules::compile(config.clone(), &mut compiler).is_ok() {
        compiler.report(report);
    }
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

impl KafkaPolicy for Shared {
    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError> {
        let bound = Bound {
            rules: Arc::clone(&self.0),
            connection: Arc::clone(connection),
        };
        Ok(vec![KafkaStep::Producing(Arc::new(bound))])
    }
}

#[derive(Debug)]
struct Bound {
    rules: Arc<Rules>,
    connection: Arc<KafkaConnection>,
}

impl Bound {
    /// Applies the action of a broken rule. The edge logs a rejected batch itself.
    fn act(&self, topic: &str, reason: &str, forbids: bool) -> Result<(), String> {
        if forbids {
            return Err(reason.to_owned());
        }
        self.rules
            .log
            .write(&self.connection, topic, reason, forbids);
        Ok(())
    }
}

impl KafkaProducing for Bound {
    fn check(&self, batch: &KafkaBatch<'_>) -> Result<(), String> {
        if !self.rules.apply_to(batch.topic) {
            return Ok(());
        }
        let mut broken = self.rules.broken(batch).into_iter().flatten();
        broken.try_for_each(|(reason, forbids)| self.act(batch.topic, &reason, forbids))
    }

    fn reads_headers(&self, topic: &str) -> bool {
        !self.rules.headers.is_empty() && self.rules.apply_to(topic)
    }

    fn check_headers(&self, topic: &str, names: &[Bytes]) -> Result<(), String> {
        self.rules
            .headers
            .iter()
            .filter(|rule| rule.test.is_broken_by(names))
            .try_for_each(|rule| self.act(topic, &rule.test.reason, rule.forbids))
    }
}
