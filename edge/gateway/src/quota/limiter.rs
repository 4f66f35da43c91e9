//! Decides requests on their worker, and lets those wait that need the owner of their counter.

use std::{pin::pin, sync::Arc, time::Duration};

use tidegate_policy::{
    Decision, LimitRequest, Limiter, Mode, Standing, Take, UNCOUNTED_PAUSE, Unreachable,
};
use tidegate_quota::{
    CounterId, TenantId,
    edge::{self, Answer, Terms, Turn, WAIT_MS_MAX},
};
use tokio::time::timeout;

use super::{
    SharedCounters,
    counters::Place,
    owners::Ownership,
    question::{Kept, Question},
    tally::Outcome,
};

/// How long after its start an edge may expect to hear of owners.
const START_MS: u64 = 3000;

/// Limits that hold for all edges together.
#[derive(Debug)]
pub(crate) struct SharedLimiter(Arc<SharedCounters>);

impl SharedLimiter {
    pub(crate) fn new(counters: Arc<SharedCounters>) -> Self {
        Self(counters)
    }

    /// Decides a request for which the tokens in hand say nothing.
    #[cold]
    fn ask(&self, request: &LimitRequest<'_>, counter: CounterId, now_ms: u64) -> Take {
        let counters = &self.0;
        let owners = counters.owners.load();
        let owners = match &**owners {
            // A limit that must hold is not kept by an edge that knows nothing of the others.
            Ownership::Unheard if request.unreachable == Unreachable::Closed => {
                return match counters.place().filter(|_| now_ms < START_MS) {
                    Some(place) => self.ask_later(request, place),
                    None => Take::Decided(counters.uncounted(false)),
                };
            }
            Ownership::Unheard | Ownership::Nobody => {
                return Take::Decided(counters.decide_alone(request));
            }
            Ownership::Shared(owners) => owners,
        };
        let terms = counters.terms(request);
        let reach = owners.reach(counter);
        let reach = reach.filter(|reach| reach.may_wait(now_ms));
        let place = reach.and_then(|reach| Some((Arc::clone(reach), counters.place()?)));
        let turn = match place {
            Some(_) => Turn::First,
            None => Turn::Only,
        };
        let answer = counters
            .tokens
            .ask(counter, &terms, request.weight, turn, now_ms);
        match (counters.decision(answer, request), place) {
            (Some(decision), _) => Take::Decided(decision),
            (None, Some((reach, place))) => {
                counters.keep_key(counter, request.key);
                counters.tally.count(Outcome::Waited);
                counters.asked.notify_one();
                let question = Question {
                    counters: Arc::clone(counters),
                    reach,
                    _place: place,
                    counter,
                    terms,
                    request: Kept::new(request),
                    asked_ms: now_ms,
                };
                Take::Waiting(Box::pin(question.wait()))
            }
            // Only who has a place is told to wait.
            (None, None) => Take::Decided(counters.uncounted(false)),
        }
    }

    /// Waits for the first news of owners after a start.
    fn ask_later(&self, request: &LimitRequest<'_>, place: Place) -> Take {
        let limiter = Self(Arc::clone(&self.0));
        let kept = Kept::new(request);
        Take::Waiting(Box::pin(async move {
            let request = kept.request();
            let heard = pin!(limiter.0.bell(limiter.0.name(request.key)).notified());
            if matches!(**limiter.0.owners.load(), Ownership::Unheard) {
                // What is known when the time is over decides.
                let _ = timeout(Duration::from_millis(WAIT_MS_MAX), heard).await;
            }
            if matches!(**limiter.0.owners.load(), Ownership::Unheard) {
                return limiter.0.uncounted(false);
            }
            drop(place);
            limiter.take(&request).answer().await
        }))
    }

    /// Charges what the tokens in hand do not pay.
    #[cold]
    fn charge_more(&self, request: &LimitRequest<'_>, counter: CounterId, now_ms: u64) -> Duration {
        let counters = &self.0;
        if request.mode == Mode::Local {
            return counters.alone.charge_now(request);
        }
        let owners = counters.owners.load();
        let owners = match &**owners {
            Ownership::Shared(owners) => owners,
            Ownership::Unheard => return counters.charge_unshared(request),
            Ownership::Nobody => return counters.alone.charge_now(request),
        };
        let reach = owners.reach(counter);
        let is_lost = reach.is_none_or(|reach| reach.is_lost(now_ms));
        let terms = counters.terms(request);
        let pause_ms = counters
            .tokens
            .charge(counter, &terms, request.weight, is_lost, now_ms);
        let Some(pause_ms) = pause_ms else {
            counters.tally.count(Outcome::Crowded);
            return counters.charge_unshared(request);
        };
        counters.keep_key(counter, request.key);
        counters.asked.notify_one();
        Duration::from_millis(pause_ms)
    }
}

impl Limiter for SharedLimiter {
    fn take(&self, request: &LimitRequest<'_>) -> Take {
        let counters = &self.0;
        if request.mode == Mode::Local {
            return Take::Decided(counters.decide_alone(request));
        }
        let counter = counters.name(request.key);
        let now_ms = counters.now_ms();
        let taken = counters
            .tokens
            .take(counter, request.limit, request.weight, now_ms);
        match taken {
            edge::Take::Yes(standing) => Take::Decided(counters.counted(true, standing)),
            edge::Take::No(standing) => Take::Decided(counters.counted(false, standing)),
            edge::Take::Ask => self.ask(request, counter, now_ms),
        }
    }

    fn charge(&self, request: &LimitRequest<'_>) -> Take<Duration> {
        let counters = &self.0;
        let counter = counters.name(request.key);
        let now_ms = counters.now_ms();
        let (limit, weight) = (request.limit, request.weight);
        let has_tokens = request.mode != Mode::Local
            && matches!(
                counters.tokens.take(counter, limit, weight, now_ms),
                edge::Take::Yes(_)
            );
        let pause = match has_tokens {
            true => Duration::ZERO,
            false => self.charge_more(request, counter, now_ms),
        };
        counters.tally.count(outcome(pause.is_zero()));
        Take::Decided(pause)
    }
}

impl SharedCounters {
    fn terms(&self, request: &LimitRequest<'_>) -> Terms {
        Terms {
            // APIs share the room for counters.
            tenant: TenantId((self.name(request.tenant).0 >> 64) as u64),
            limit: request.limit,
            length_ms: request.window.length_ms(request.now_ms),
            mode: request.mode,
            unreachable: request.unreachable,
        }
    }

    /// What an answer says; `None` if that is to wait.
    pub(super) fn decision(&self, answer: Answer, request: &LimitRequest<'_>) -> Option<Decision> {
        match answer {
            Answer::Yes(standing) => Some(self.counted(true, standing)),
            Answer::No(standing) => Some(self.counted(false, standing)),
            Answer::Alone { is_allowed } => Some(self.uncounted(is_allowed)),
            Answer::Crowded => {
                self.tally.count(Outcome::Crowded);
                Some(self.decide_unshared(request))
            }
            Answer::Wait { .. } => None,
        }
    }

    /// Keeps a limit for this edge alone that others should know of. One that must hold is not kept in this way.
    fn decide_unshared(&self, request: &LimitRequest<'_>) -> Decision {
        match request.unreachable {
            Unreachable::Closed => self.uncounted(false),
            Unreachable::Open | Unreachable::LastLease { .. } => self.decide_alone(request),
        }
    }

    /// As [`SharedCounters::decide_unshared`], for what was used already.
    fn charge_unshared(&self, request: &LimitRequest<'_>) -> Duration {
        let pause = self.alone.charge_now(request);
        match request.unreachable {
            Unreachable::Closed => pause.max(UNCOUNTED_PAUSE),
            Unreachable::Open | Unreachable::LastLease { .. } => pause,
        }
    }

    fn decide_alone(&self, request: &LimitRequest<'_>) -> Decision {
        let decision = self.alone.take_now(request);
        self.tally.count(outcome(decision.is_allowed));
        decision
    }

    #[inline]
    fn counted(&self, is_allowed: bool, standing: edge::Standing) -> Decision {
        self.tally.count(outcome(is_allowed));
        Decision {
            is_allowed,
            standing: Some(Standing {
                count: standing.count,
                reset_ms: self.clock.shown_ms(standing.reset_ms),
            }),
        }
    }

    pub(super) fn uncounted(&self, is_allowed: bool) -> Decision {
        self.tally.count(match is_allowed {
            true => Outcome::UncountedAllowed,
            false => Outcome::UncountedDenied,
        });
        Decision {
            is_allowed,
            standing: None,
        }
    }
}

fn outcome(is_allowed: bool) -> Outcome {
    match is_allowed {
        true => Outcome::Allowed,
        false => Outcome::Denied,
    }
}
