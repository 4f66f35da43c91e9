//! Compiles and runs the `quota` policy.

use http::HeaderName;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Decision,
    Declaration, Exchange, Phase, Placement, PolicyKind, Protection, StepReport,
};

use super::config::{LongUnit, QuotaConfig};
use crate::limits::counting::{
    Allowance, CompiledLimit, LimitHeaders, PolicyLabels, WindowLimit, stated_limit,
};

const LABELS: PolicyLabels = PolicyLabels {
    field: "quota",
    suffix: ":q",
    // Raising a quota must keep the usage so far.
    is_limit_in_key: false,
    policy: "quota",
    too_many_key: "QUOTA_TOO_MANY_REQUESTS",
    exceeded_message: "Quota exceeded!",
    server_error_key: "QUOTA_SERVER_ERROR",
    blocked_key: "QUOTA_BLOCK_ON_INTERNAL_ERROR",
    blocked_message: "Quota blocked the query due to internal error",
};

static HEADERS: LimitHeaders = LimitHeaders {
    limit: HeaderName::from_static("x-quota-limit"),
    remaining: HeaderName::from_static("x-quota-remaining"),
    reset: HeaderName::from_static("x-quota-reset"),
};

/// The `quota` policy.
#[derive(Debug)]
pub struct Quota;

impl PolicyKind for Quota {
    const NAME: &'static str = "quota";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Limit,
        caller: CallerUse::NeedsSubscription,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[
        Check::Limits(|config, _| vec![stated_limit(&config.quota, &config.sharing(), "requests")]),
        Check::Placement(check_placement),
    ];
    type Config = QuotaConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let (counting, needs) = CompiledLimit::compile(&LABELS, &config.quota, &config.sharing())?;
        let policy = WindowLimit {
            counting,
            headers: config.add_headers.then_some(&HEADERS),
            on_decision: set_attributes,
        };
        Ok(Compiled::asynchronous(policy, needs))
    }
}

fn check_placement(config: &QuotaConfig, _: &Placement<'_>, report: &mut StepReport) {
    config.quota.check(report);
}

/// Exposes the quota status to later steps as attributes.
fn set_attributes(exchange: &mut Exchange, allowance: &Allowance<LongUnit>, decision: &Decision) {
    let Some(status) = decision.status else {
        return;
    };
    let attributes = &mut exchange.attributes;
    let remaining = allowance.limit.saturating_sub(status.count);
    // If the exchange's attribute limit is reached, these are dropped; counting is unaffected.
    attributes.set_platform("quota.count", status.count);
    attributes.set_platform("quota.remaining", remaining);
    attributes.set_platform("quota.limit", allowance.limit);
    attributes.set_platform("quota.reset.time", status.reset_ms);
}
