//! Compiles and runs the `quota` policy.

use http::HeaderName;
use tidegate_policy::{
    CompileContext, Compiled, ConfigError, Decision, Exchange, Phase, PolicyKind,
};

use super::config::{LongUnit, QuotaConfig};
use crate::limits::counting::{Allowance, Counting, LimitHeaders, WindowLimit, Words};

const WORDS: Words = Words {
    member: "quota",
    suffix: ":q",
    // Who gets a larger quota keeps what was used of the old one.
    is_limit_in_key: false,
    policy: "quota",
    too_many: "QUOTA_TOO_MANY_REQUESTS",
    exceeded: "Quota exceeded!",
    server_error: "QUOTA_SERVER_ERROR",
    blocked: "QUOTA_BLOCK_ON_INTERNAL_ERROR",
    blocked_message: "Quota blocked the query due to internal error",
};

static HEADERS: LimitHeaders = LimitHeaders {
    limit: HeaderName::from_static("x-quota-limit"),
    remaining: HeaderName::from_static("x-quota-remaining"),
    reset: HeaderName::from_static("x-quota-reset"),
};

/// The kind of policy.
#[derive(Debug)]
pub struct Quota;

impl PolicyKind for Quota {
    const NAME: &'static str = "quota";
    const PHASES: &'static [Phase] = &[Phase::Request];
    type Config = QuotaConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let (counting, needs) = Counting::compile(&WORDS, &config.quota, &config.sharing())?;
        let policy = WindowLimit {
            counting,
            headers: config.add_headers.then_some(&HEADERS),
            note: set_attributes,
        };
        Ok(Compiled::asynchronous(policy, needs))
    }
}

/// Tells the steps behind this one where the client stands.
fn set_attributes(exchange: &mut Exchange, allowance: &Allowance<LongUnit>, decision: &Decision) {
    let Some(standing) = decision.standing else {
        return;
    };
    let attributes = &mut exchange.attributes;
    let remaining = allowance.limit.saturating_sub(standing.count);
    // Beyond the most attributes of an exchange they are left out: counting goes on.
    attributes.set_platform("quota.count", standing.count);
    attributes.set_platform("quota.remaining", remaining);
    attributes.set_platform("quota.limit", allowance.limit);
    attributes.set_platform("quota.reset.time", standing.reset_ms);
}
