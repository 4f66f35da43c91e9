//! Counts a request against a limit and decides its outcome.

use http::StatusCode;
use tidegate_expression::{Needs, Text};
use tidegate_policy::{
    ConfigError, Decision, Exchange, Failure, LimitRequest, Mode, Outcome, Progress, Services,
    Take, Window,
};

use super::config::WindowConfig;
use super::headers;
use super::key::CounterKey;
use super::number::{Number, is_written};
use super::period::PeriodUnit;
use super::sharing::{Sharing, SharingConfig};

/// The words in which a counting policy speaks.
#[derive(Debug)]
pub(crate) struct Words {
    /// Member of the configuration that holds the window; empty for the configuration itself.
    pub(crate) member: &'static str,
    /// What the counter's key ends with, before limit and period.
    pub(crate) suffix: &'static str,
    /// Whether steps with different limits count apart. A limit that is changed then begins anew, so that this is for
    /// short periods only.
    pub(crate) is_limit_in_key: bool,
    /// Name of the policy in standard headers.
    pub(crate) policy: &'static str,
    /// Key of the failure when the limit is passed.
    pub(crate) too_many: &'static str,
    /// First sentence of its text.
    pub(crate) exceeded: &'static str,
    /// Key of the failure when an expression cannot be evaluated.
    pub(crate) server_error: &'static str,
    /// Key of the failure when nobody can count and the strategy is to block.
    pub(crate) blocked: &'static str,
    /// Text of the failure when nobody can count and the strategy is to block.
    pub(crate) blocked_message: &'static str,
}

impl Words {
    /// The place of a member of the window.
    pub(super) fn place(&self, member: &str) -> String {
        match self.member {
            "" => member.to_owned(),
            window => format!("{window}.{member}"),
        }
    }

    /// The end of the counter's key, such as `:rl:100/10s`: 100 in 10 seconds. What a request computes is `*`.
    fn key_suffix(&self, limit: &Number, period: &Number, unit: impl PeriodUnit) -> String {
        let text = |number: &Number| match number {
            Number::Fixed(number) => number.to_string(),
            Number::Computed(_) => "*".to_owned(),
        };
        let limit = match self.is_limit_in_key {
            true => text(limit) + "/",
            false => String::new(),
        };
        let unit = unit.name()[..1].to_ascii_lowercase();
        format!("{}:{limit}{}{unit}", self.suffix, text(period))
    }
}

/// A limit, its window and the key of its counter, ready to run.
#[derive(Debug)]
pub(crate) struct Counting<U: 'static> {
    words: &'static Words,
    key: CounterKey,
    limit: Number,
    period: Number,
    unit: U,
    sharing: Sharing,
}

/// What this request may do and in which time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Allowance<U> {
    /// Most that fits in the period.
    pub(crate) limit: u64,
    /// Number of units of the period.
    pub(crate) period: u64,
    /// Unit of the period.
    pub(crate) unit: U,
}

/// The weight of one request, and the limit that it counts against.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WeightedRequest {
    pub(crate) limit: u64,
    pub(crate) window: Window,
    pub(crate) weight: u64,
}

impl<U: PeriodUnit> Counting<U> {
    /// Compiles the window at the member that `words` names; tells which bodies its expressions read.
    pub(crate) fn compile(
        words: &'static Words,
        config: &WindowConfig<U>,
        sharing: &SharingConfig,
    ) -> Result<(Self, Needs), ConfigError> {
        let at = |member: &str| words.place(member);
        let limit = Number::compile(
            config.limit.unwrap_or(0),
            config.dynamic_limit.as_deref(),
            &at("limit"),
            &at("dynamicLimit"),
        )?;
        let (period, unit) = match config.period_time {
            None | Some(..=0) if is_written(config.dynamic_period_time.as_deref()) => {
                let path = at("dynamicPeriodTime");
                let source = config.dynamic_period_time.as_deref();
                (Number::compile(0, source, &path, &path)?, U::COMPUTED)
            }
            time => (
                Number::compile(time.unwrap_or(1), None, &at("periodTime"), "")?,
                config.period_time_unit.unwrap_or_default(),
            ),
        };
        let sharing = Sharing::compile(sharing)?;
        if let Number::Fixed(time) = period {
            let window = unit.window(time);
            let Some(window) = window.filter(|window| window.end_ms(0).is_some()) else {
                let found = format!("{time} {}", unit.name());
                let expected = "a shorter period";
                return Err(ConfigError::new(at("periodTime"), found, expected));
            };
            sharing.check(window)?;
        }
        let suffix = words.key_suffix(&limit, &period, unit);
        let key = CounterKey::compile(words, config.key.as_deref(), config.use_key_only, suffix)?;
        let needs = key.needs() | limit.needs() | period.needs();
        let counting = Self {
            words,
            key,
            limit,
            period,
            unit,
            sharing,
        };
        Ok((counting, needs))
    }

    /// Limit and period if both are known at deployment.
    pub(crate) fn fixed(&self) -> Option<Allowance<U>> {
        match (&self.limit, &self.period) {
            (Number::Fixed(limit), Number::Fixed(period)) => Some(Allowance {
                limit: *limit,
                period: *period,
                unit: self.unit,
            }),
            _ => None,
        }
    }

    /// Checks that edges can share a limit in a window as the step says.
    pub(crate) fn check(&self, window: Window) -> Result<(), ConfigError> {
        self.sharing.check(window)
    }

    /// Evaluates limit and period for this request.
    pub(crate) fn allowance(&self, exchange: &Exchange) -> Result<Allowance<U>, Box<Failure>> {
        let evaluate = |number: &Number, name: &str| {
            number
                .evaluate(exchange)
                .map_err(|cause| self.broken(&format!("{name}: {cause}")))
        };
        Ok(Allowance {
            limit: evaluate(&self.limit, "limit")?,
            period: evaluate(&self.period, "period")?.max(1),
            unit: self.unit,
        })
    }

    /// Counts this request against `limit` in `window` and hands the decision to `finish`. Waits only if it is made
    /// elsewhere.
    pub(crate) fn count<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &Services,
        limit: u64,
        window: Window,
        finish: impl FnOnce(&mut Exchange, Decision) -> Outcome + 'a,
    ) -> Progress<'a> {
        let request = WeightedRequest {
            limit,
            window,
            weight: 1,
        };
        self.count_weight(exchange, services, request, finish)
    }

    /// As [`Counting::count`], for a request with a weight other than 1.
    pub(crate) fn count_weight<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &Services,
        request: WeightedRequest,
        finish: impl FnOnce(&mut Exchange, Decision) -> Outcome + 'a,
    ) -> Progress<'a> {
        let key = match self.key.text(exchange) {
            Ok(key) => key,
            Err(cause) => return Progress::Done(Outcome::Fail(self.broken(&cause))),
        };
        let take = services.limiter.take(&LimitRequest {
            key: &key,
            tenant: &exchange.api.id,
            limit: request.limit,
            window: request.window,
            weight: request.weight,
            now_ms: exchange.request.timestamp_ms,
            mode: self.sharing.mode(request.window),
            unreachable: self.sharing.unreachable,
        });
        match take {
            Take::Decided(decision) => Progress::Done(finish(exchange, decision)),
            Take::Waiting(future) => {
                Progress::waiting(async move { finish(exchange, future.await) })
            }
        }
    }

    /// What becomes of a request: it goes on, fails because nobody could count, or for the reason that `exceeded` makes.
    pub(crate) fn outcome(
        &self,
        decision: &Decision,
        exceeded: impl FnOnce() -> Failure,
    ) -> Outcome {
        match decision {
            Decision {
                is_allowed: true, ..
            } => Outcome::Continue,
            Decision {
                standing: Some(_), ..
            } => Outcome::fail(exceeded()),
            Decision { standing: None, .. } => Outcome::fail(
                Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                    .with_key(self.words.blocked)
                    .with_message(Text::constant(self.words.blocked_message))
                    .with_cause("nobody who counts can be reached"),
            ),
        }
    }

    /// Tells the client in standard headers where it stands; see [`headers::tell`].
    pub(crate) fn tell(
        &self,
        exchange: &mut Exchange,
        limit: u64,
        window: Window,
        decision: &Decision,
    ) {
        let is_approximate = matches!(self.sharing.mode(window), Mode::Async { .. });
        headers::tell(
            exchange,
            self.words.policy,
            is_approximate,
            limit,
            window,
            decision,
        );
    }

    /// The failure of a request beyond its limit, which `reached` spells out.
    pub(crate) fn exceeded(&self, reached: &str, allowance: &Allowance<U>) -> Failure {
        let first = self.words.exceeded;
        let mut failure = Failure::new(StatusCode::TOO_MANY_REQUESTS)
            .with_key(self.words.too_many)
            .with_message(format!("{first} You reached the limit of {reached}"));
        failure.parameters = vec![
            (Text::constant("limit"), allowance.limit.into()),
            (Text::constant("period_time"), allowance.period.into()),
            (
                Text::constant("period_unit"),
                Text::constant(allowance.unit.name()).into(),
            ),
        ];
        failure
    }

    fn broken(&self, cause: &str) -> Box<Failure> {
        Box::new(
            Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                .with_key(self.words.server_error)
                .with_message(Text::constant("Internal Server Error"))
                .with_cause(cause),
        )
    }
}

impl<U: PeriodUnit> Allowance<U> {
    /// The window of the period. A computed period longer than can be said does not end.
    pub(crate) fn window(&self) -> Window {
        let window = self.unit.window(self.period);
        window.unwrap_or(Window::Millis(u64::MAX))
    }

    /// `<limit> requests per <time> <unit>`, as the texts of failures say it.
    pub(crate) fn sentence(&self) -> String {
        format!(
            "{} requests per {} {}",
            self.limit,
            self.period,
            self.unit.name().to_ascii_lowercase()
        )
    }
}
