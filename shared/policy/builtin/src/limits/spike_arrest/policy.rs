//! Compiles and runs the `spike-arrest` policy.

use http::{HeaderName, HeaderValue};
use tidegate_expression::Text;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Decision, Declaration, Exchange, Failure, Outcome, Phase, Placement, PolicyKind, Progress,
    Protection, Services, StepReport, Window,
};

use super::config::SpikeArrestConfig;
use crate::limits::{
    counting::{Allowance, CompiledLimit, PolicyLabels, stated_limit},
    rate_limit::ShortUnit,
};

const LABELS: PolicyLabels = PolicyLabels {
    field: "spike",
    suffix: ":sa",
    is_limit_in_key: true,
    policy: "spike-arrest",
    too_many_key: "SPIKE_ARREST_TOO_MANY_REQUESTS",
    exceeded_message: "Spike limit exceeded!",
    server_error_key: "SPIKE_ARREST_SERVER_ERROR",
    blocked_key: "SPIKE_ARREST_BLOCK_ON_INTERNAL_ERROR",
    blocked_message: "Spike arrest blocked the query due to internal error",
};

const LIMIT: HeaderName = HeaderName::from_static("x-spike-arrest-limit");
const SLICE_PERIOD: HeaderName = HeaderName::from_static("x-spike-arrest-slice-period");
const RESET: HeaderName = HeaderName::from_static("x-spike-arrest-reset");

/// Shortest slice in milliseconds.
const SLICE_MS_MIN: u128 = 100;

/// The `spike-arrest` policy.
#[derive(Debug)]
pub struct SpikeArrest;

impl PolicyKind for SpikeArrest {
    const NAME: &'static str = "spike-arrest";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Limit,
        caller: CallerUse::UsesSubscription,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[
        Check::Limits(|config, _| vec![stated_limit(&config.spike, &config.sharing(), "requests")]),
        Check::Placement(check_placement),
    ];
    type Config = SpikeArrestConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let (counting, needs) = CompiledLimit::compile(&LABELS, &config.spike, &config.sharing())?;
        if let Some(allowance) = counting.fixed() {
            counting.check(Slice::of(&allowance).window())?;
        }
        let policy = SpikeArrestStep {
            counting,
            has_headers: config.add_headers,
        };
        Ok(Compiled::asynchronous(policy, needs))
    }
}

fn check_placement(config: &SpikeArrestConfig, _: &Placement<'_>, report: &mut StepReport) {
    config.spike.check(report);
}

/// One slice of the period and its limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Slice {
    pub(super) limit: u64,
    pub(super) period_ms: u64,
}

impl Slice {
    fn of(allowance: &Allowance<ShortUnit>) -> Self {
        let period_ms = allowance.unit.millis(allowance.period);
        Self::new(allowance.limit, period_ms.unwrap_or(u64::MAX))
    }

    fn window(self) -> Window {
        Window::Millis(self.period_ms)
    }

    /// Cuts a period into slices for one request each, or for more if such slices were too short.
    pub(super) fn new(limit: u64, period_ms: u64) -> Self {
        if limit == 0 {
            // Nothing may pass, whatever the slice.
            return Self { limit, period_ms };
        }
        let (all, period) = (u128::from(limit), u128::from(period_ms).max(1));
        let requests = if period < SLICE_MS_MIN * all {
            // 100 ms divided by the slice of one request, rounded to the nearest.
            (2 * SLICE_MS_MIN * all + period) / (2 * period)
        } else {
            1
        };
        let narrow = |number: u128| u64::try_from(number).unwrap_or(u64::MAX);
        Self {
            limit: narrow(requests),
            period_ms: narrow(period * requests / all).max(1),
        }
    }
}

#[derive(Debug)]
struct SpikeArrestStep {
    counting: CompiledLimit<ShortUnit>,
    has_headers: bool,
}

impl AsyncPolicy for SpikeArrestStep {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let allowance = match self.counting.allowance(exchange) {
            Ok(allowance) => allowance,
            Err(failure) => return Progress::Done(Outcome::Fail(failure)),
        };
        let slice = Slice::of(&allowance);
        self.counting.count(
            exchange,
            services,
            slice.limit,
            slice.window(),
            move |exchange, decision| self.finish(exchange, &allowance, slice, &decision),
        )
    }
}

impl SpikeArrestStep {
    fn finish(
        &self,
        exchange: &mut Exchange,
        allowance: &Allowance<ShortUnit>,
        slice: Slice,
        decision: &Decision,
    ) -> Outcome {
        if self.has_headers {
            set_headers(exchange, slice, decision);
            self.counting
                .set_standard_headers(exchange, slice.limit, slice.window(), decision);
        }
        self.counting
            .outcome(decision, || self.exceeded(allowance, slice))
    }

    fn exceeded(&self, allowance: &Allowance<ShortUnit>, slice: Slice) -> Failure {
        let reached = format!("{} requests per {} ms.", slice.limit, slice.period_ms);
        let mut failure = self.counting.exceeded(&reached, allowance);
        failure.parameters.extend([
            (Text::constant("slice_limit"), slice.limit.into()),
            (Text::constant("slice_period_time"), slice.period_ms.into()),
            (
                Text::constant("slice_period_unit"),
                Text::constant("MILLISECONDS").into(),
            ),
        ]);
        failure
    }
}

fn set_headers(exchange: &mut Exchange, slice: Slice, decision: &Decision) {
    let headers = &mut exchange.response.headers;
    headers.set(LIMIT, slice.limit.into());
    if let Ok(period) = HeaderValue::try_from(format!("{}ms", slice.period_ms)) {
        headers.set(SLICE_PERIOD, period);
    }
    let reset = match decision.status {
        Some(status) => HeaderValue::from(status.reset_ms),
        None => HeaderValue::from_static("-1"),
    };
    headers.set(RESET, reset);
}
