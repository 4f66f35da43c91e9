//! Compiles and runs the `kafka-quota` policy.

use std::sync::Arc;

use tidegate_expression::{Scope, Template};
use tidegate_model::{Notice, NoticeCode};
use tidegate_policy::{
    ApiTypes, BindError, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, KafkaConnection, KafkaMeasure, KafkaPolicy, KafkaRate, KafkaStep, Phase,
    Placement, PolicyKind, Protection, StatedLimit, StepReport, Window,
};

use super::config::{ByteUnit, KafkaQuotaConfig};
use crate::limits::counting::{CustomKey, Number, Sharing, SharingConfig};

/// Limits are per second, as those of brokers.
const WINDOW: Window = Window::Millis(1000);

/// The kind of policy.
#[derive(Debug)]
pub struct KafkaQuota;

impl PolicyKind for KafkaQuota {
    const NAME: &'static str = "kafka-quota";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Kafka,
        phases: &[
            Phase::Connect,
            Phase::Interact,
            Phase::MessageRequest,
            Phase::MessageResponse,
        ],
        body: BodyUse::Streams,
        protection: Protection::Limit,
        caller: CallerUse::UsesSubscription,
    };
    const CHECKS: &'static [Check<Self::Config>] =
        &[Check::Limits(limits), Check::Placement(check_placement)];
    type Config = KafkaQuotaConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let measure = measure_of(ctx.phase);
        let sharing = Sharing::compile(&sharing_of(&config))?;
        sharing.check(WINDOW)?;
        let key = config.key.as_deref().filter(|key| !key.trim().is_empty());
        Ok(Compiled::kafka(Quota {
            measure,
            custom_key: key
                .map(|key| ConfigError::template("key", key))
                .transpose()?,
            use_key_only: config.use_key_only,
            limit: Number::compile(
                config.limit.value.unwrap_or(0),
                config.limit.dynamic_value.as_deref(),
                "limit.value",
                "limit.dynamicValue",
            )?,
            unit: unit(measure, config.limit.unit)?,
            sharing,
        }))
    }
}

fn sharing_of(config: &KafkaQuotaConfig) -> SharingConfig {
    SharingConfig {
        mode: config.mode,
        on_unreachable: config.on_unreachable,
        last_lease_ms: config.last_lease_ms,
        ..SharingConfig::default()
    }
}

fn measure_of(phase: Phase) -> KafkaMeasure {
    match phase {
        Phase::EntrypointConnect | Phase::Connect => KafkaMeasure::Connections,
        Phase::Interact => KafkaMeasure::Requests,
        Phase::MessageRequest => KafkaMeasure::Produced,
        Phase::MessageResponse | Phase::Request | Phase::Response => KafkaMeasure::Fetched,
    }
}

fn limits(config: &KafkaQuotaConfig, phase: Phase) -> Vec<StatedLimit> {
    let factor = unit(measure_of(phase), config.limit.unit).unwrap_or(1);
    let value = config.limit.value.filter(|value| *value > 0);
    let mut depends_on = vec![
        config.key.clone().unwrap_or_default(),
        config.use_key_only.to_string(),
    ];
    if value.is_none() {
        depends_on.extend(config.limit.dynamic_value.clone());
        depends_on.push(factor.to_string());
    }
    let sharing = sharing_of(config);
    vec![StatedLimit {
        unit: match phase {
            Phase::Connect => "connections",
            Phase::Interact => "requests",
            _ => "bytes",
        },
        amount: value.map(|value| value.unsigned_abs().saturating_mul(factor)),
        window: Some(WINDOW),
        depends_on,
        is_per_edge: sharing.is_per_edge(),
        unreachable: sharing.stated_unreachable(),
    }]
}

fn check_placement(_: &KafkaQuotaConfig, placement: &Placement<'_>, report: &mut StepReport) {
    if placement.message_condition.contains("#message") {
        let message = "a quota counts whole requests, so its condition cannot read #message";
        report.notices.push(Notice::new(
            NoticeCode::NoEffect,
            "messageCondition",
            message,
        ));
    }
}

/// Returns the multiplier of the limit's unit.
fn unit(measure: KafkaMeasure, unit: Option<ByteUnit>) -> Result<u64, ConfigError> {
    let is_of_bytes = matches!(measure, KafkaMeasure::Produced | KafkaMeasure::Fetched);
    Ok(match unit.unwrap_or_default() {
        ByteUnit::Bytes => 1,
        unit if !is_of_bytes => {
            let expected = "nothing: connections and requests are counted one by one";
            return Err(ConfigError::new(
                "limit.unit",
                format!("{unit:?}"),
                expected,
            ));
        }
        ByteUnit::Kilobytes => 1024,
        ByteUnit::Megabytes => 1024 * 1024,
    })
}

#[derive(Debug)]
struct Quota {
    measure: KafkaMeasure,
    custom_key: Option<Template>,
    use_key_only: bool,
    limit: Number,
    unit: u64,
    sharing: Sharing,
}

impl Quota {
    /// Returns the counter key: the plan and subscription plus the custom key, or the custom key
    /// alone. An empty custom key is ignored, as for other limits.
    fn counter_key(&self, connection: &KafkaConnection) -> Result<String, BindError> {
        let own = match &self.custom_key {
            None => None,
            Some(own) => own
                .evaluate_text(connection)
                .map_err(|error| BindError::new("key", error.to_string(), "text"))?,
        };
        let api = connection.api.id.as_str();
        let plan = connection
            .plan
            .as_ref()
            .map_or(api, |plan| plan.id.as_str());
        let subscription = connection.subscription.as_ref();
        let subscription = subscription.map_or("", |subscription| subscription.id.as_str());
        let own = CustomKey {
            text: own.as_deref().unwrap_or_default(),
            is_key_only: self.use_key_only,
        };
        Ok(own.full_key(plan, subscription, ""))
    }
}

impl KafkaPolicy for Quota {
    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError> {
        let scope: &dyn Scope = &**connection;
        let limit = self.limit.evaluate(scope);
        let expected = "a whole number above 0";
        let limit =
            limit.map_err(|reason| BindError::new("limit.dynamicValue", reason, expected))?;
        if limit == 0 {
            return Err(BindError::new("limit.dynamicValue", "0", expected));
        }
        let per_second = limit.saturating_mul(self.unit);
        let measure = match self.measure {
            KafkaMeasure::Connections => "connections",
            KafkaMeasure::Requests => "requests",
            KafkaMeasure::Produced => "produced",
            KafkaMeasure::Fetched => "fetched",
        };
        let counter_key = self.counter_key(connection)?;
        Ok(vec![KafkaStep::Rate(KafkaRate {
            measure: self.measure,
            key: format!("kafka:{measure}:{per_second}:{counter_key}").into(),
            per_second,
            mode: self.sharing.mode(WINDOW),
            unreachable: self.sharing.unreachable,
        })])
    }
}
