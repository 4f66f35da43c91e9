//! Finds the limits whose counters are shared, or divided, in a way that their steps do not show.

use std::collections::HashMap;

use tidegate_model::{
    Violation,
    api::{Api, SecurityKind, Step},
};
use tidegate_policy::PolicyKind as _;

use super::steps;
use crate::{
    configuration::read,
    limits::{
        counting::{Per, PeriodUnit, WindowConfig},
        quota::{Quota, QuotaConfig},
        rate_limit::{RateLimit, RateLimitConfig},
        spike_arrest::{SpikeArrest, SpikeArrestConfig},
    },
};

/// A setting that a limit must state, because its author may expect other counters than it has.
#[derive(Debug)]
pub struct UnstatedCounter {
    /// The rejection, whose path is that of the setting.
    pub violation: Violation,
    /// The value that states what the limit does.
    pub value: &'static str,
}

/// What tells the counters of one plan and caller apart, besides a `key`.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Counter {
    /// The field that has the window, which differs between policies.
    field: &'static str,
    per: &'static str,
    limit: Option<i64>,
    period: Option<i64>,
    unit: &'static str,
}

struct Limit {
    counter: Counter,
    key: String,
    is_per_subscription: bool,
}

impl Limit {
    fn of(step: &Step) -> Option<Self> {
        let configuration = &step.configuration;
        if step.policy == RateLimit::NAME {
            let config: RateLimitConfig = read(configuration).ok()?;
            Some(Self::new("rate", config.rate))
        } else if step.policy == SpikeArrest::NAME {
            let config: SpikeArrestConfig = read(configuration).ok()?;
            Some(Self::new("spike", config.spike))
        } else if step.policy == Quota::NAME {
            let config: QuotaConfig = read(configuration).ok()?;
            let mut limit = Self::new("quota", config.quota);
            // A quota keeps its count when its limit changes.
            limit.counter.limit = None;
            Some(limit)
        } else {
            None
        }
    }

    fn new<U: PeriodUnit + Default>(field: &'static str, window: WindowConfig<U>) -> Self {
        let default_period = window.dynamic_period_time.is_none().then_some(1);
        Self {
            counter: Counter {
                field,
                per: window.per.name(),
                limit: window.limit.filter(|limit| *limit > 0),
                period: window
                    .period_time
                    .filter(|time| *time > 0)
                    .or(default_period),
                unit: window.period_time_unit.unwrap_or_default().name(),
            },
            is_per_subscription: window.per == Per::Subscription && !window.use_key_only,
            key: window.key.unwrap_or_default(),
        }
    }

    fn has_user_in_key(&self) -> bool {
        self.key.contains("['user']") || self.key.contains("claims")
    }
}

/// Lists the settings that the limits of an API must state in `tidegate/v2`.
#[must_use]
pub fn unstated_counters(api: &Api) -> Vec<UnstatedCounter> {
    let mut unstated = Vec::new();
    let mut without_key = Vec::new();
    let mut step_counts: HashMap<(Counter, Option<usize>), usize> = HashMap::new();
    let mut total_counts: HashMap<Counter, usize> = HashMap::new();
    for placed in steps::of_api(api) {
        let Some(limit) = Limit::of(placed.step) else {
            continue;
        };
        let plan = placed.plan_index();
        let window = format!("{}.configuration.{}", placed.path, limit.counter.field);
        if limit.key.trim().is_empty() {
            *step_counts.entry((limit.counter, plan)).or_default() += 1;
            *total_counts.entry(limit.counter).or_default() += 1;
            without_key.push((limit.counter, plan, window));
        } else if limit.has_user_in_key() && limit.is_per_subscription && runs_keyless(api, plan) {
            unstated.push(divided_by_address(&window));
        }
    }
    for (counter, plan, window) in without_key {
        // The API's own steps run under every plan, and count with that plan's.
        let is_shared = match plan {
            Some(_) => {
                step_counts[&(counter, plan)] > 1 || step_counts.contains_key(&(counter, None))
            }
            None => total_counts[&counter] > 1,
        };
        if is_shared {
            unstated.push(shared_with_another(&window));
        }
    }
    unstated
}

fn shared_with_another(window: &str) -> UnstatedCounter {
    let reason = "no key, so it shares its counter with another step of the same period";
    let expected =
        "a `key` of its own, such as its path, or the same `key` in the steps that count together";
    UnstatedCounter {
        violation: Violation::with_reason(format!("{window}.key"), reason, expected),
        value: "shared",
    }
}

fn divided_by_address(window: &str) -> UnstatedCounter {
    let reason = "on a keyless plan, a user gets a new counter for each address";
    let expected = "`per: user`, or `per: address` to count by both";
    UnstatedCounter {
        violation: Violation::with_reason(format!("{window}.per"), reason, expected),
        value: Per::Address.name(),
    }
}

/// Returns whether a step of this plan, or else of the API, has only the clients of keyless plans.
fn runs_keyless(api: &Api, own_plan: Option<usize>) -> bool {
    let plans = api.plans.iter().enumerate();
    let mut served = plans
        .filter(|(index, plan)| plan.status.is_served() && own_plan.is_none_or(|own| own == *index))
        .peekable();
    served.peek().is_some() && served.all(|(_, plan)| plan.has_security(SecurityKind::KeyLess))
}
