//! Compiles the `kafka-record-encryption` policy.

use std::sync::Arc;

use tidegate_model::{Notice, NoticeCode, NoticeSeverity, RECORD_ENCRYPTION, api::ApiKind};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration, Phase,
    Placement, PolicyKind, Protection, Requirements, StepReport,
};

use super::{
    config::KafkaRecordEncryptionConfig, keyring::Keyring, messages::MessageEncryption,
    records::RecordEncryption,
};
use crate::kafka::support::{ProtectedTopics, warn_of_growth};

/// The kind of policy.
#[derive(Debug)]
pub struct KafkaRecordEncryption;

impl PolicyKind for KafkaRecordEncryption {
    const NAME: &'static str = RECORD_ENCRYPTION;
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::KafkaAndMessage,
        phases: &[Phase::MessageRequest, Phase::MessageResponse],
        body: BodyUse::Streams,
        protection: Protection::Access,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(check)];
    type Config = KafkaRecordEncryptionConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let keyring = Keyring::new(&config, ctx.phase)?;
        let topics = Arc::new(ProtectedTopics::new(
            Self::NAME,
            &config.topics,
            &config.broker_topics,
        )?);
        Ok(if ctx.is_kafka {
            Compiled::kafka(RecordEncryption {
                topics,
                keyring: Arc::new(keyring),
            })
        } else {
            Compiled::asynchronous(MessageEncryption(keyring), Requirements::NONE)
        })
    }
}

fn check(config: &KafkaRecordEncryptionConfig, placement: &Placement<'_>, report: &mut StepReport) {
    report.hides_records = true;
    report.lists_topics = !config.topics.is_empty();
    report.keys = config.keys().unwrap_or_default();
    if placement.has_lossy_polls && placement.phase == Some(Phase::MessageResponse) {
        report.unmet = Some(
            "another `qos` for the entrypoint http-get, such as auto: at none, a page would lose its messages while \
             their key is unavailable",
        );
    }
    if matches!(
        config.key.split('/').collect::<Vec<_>>()[..],
        [_, _, _, .., "keys", _]
    ) {
        let message = "this looks like a path of Vault's API, and not like /PROVIDER/MOUNT/NAME";
        let notice = Notice::new(NoticeCode::NeverMatches, "configuration.key", message)
            .with_severity(NoticeSeverity::Warning);
        report
            .notices
            .push(notice.with_remedy("Remove `/keys`, unless it is part of the mount."));
    }
    match placement.api {
        Some(ApiKind::Native) => warn_of_growth("configuration.key", placement, report),
        Some(_) => {
            let message = "has no effect in a message API, where the step applies to all messages of its flow";
            for (path, list) in [
                ("configuration.topics", &config.topics),
                ("configuration.brokerTopics", &config.broker_topics),
            ] {
                if !list.is_empty() {
                    report
                        .notices
                        .push(Notice::new(NoticeCode::NoEffect, path, message));
                }
            }
        }
        None => {}
    }
}
