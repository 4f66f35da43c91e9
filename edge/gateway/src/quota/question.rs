//! Requests that wait for an owner.

use std::{pin::pin, sync::Arc, time::Duration};

use tidegate_policy::{Decision, LimitRequest, Mode, Unreachable, Window};
use tidegate_quota::{
    CounterId,
    edge::{Answer, Terms, Turn, WAIT_MS_MAX},
};
use tokio::time::timeout;

use super::{SharedCounters, counters::Place, owners::Reach};

/// A request that outlives the call that brought it.
#[derive(Debug)]
pub(super) struct Kept {
    key: Box<str>,
    tenant: Box<str>,
    limit: u64,
    window: Window,
    weight: u64,
    now_ms: u64,
    mode: Mode,
    unreachable: Unreachable,
}

impl Kept {
    pub(super) fn new(request: &LimitRequest<'_>) -> Self {
        Self {
            key: request.key.into(),
            tenant: request.tenant.into(),
            limit: request.limit,
            window: request.window,
            weight: request.weight,
            now_ms: request.now_ms,
            mode: request.mode,
            unreachable: request.unreachable,
        }
    }

    pub(super) fn request(&self) -> LimitRequest<'_> {
        LimitRequest {
            key: &self.key,
            tenant: &self.tenant,
            limit: self.limit,
            window: self.window,
            weight: self.weight,
            now_ms: self.now_ms,
            mode: self.mode,
            unreachable: self.unreachable,
        }
    }
}

/// A request that asks for the owner's tokens.
#[derive(Debug)]
pub(super) struct Question {
    pub(super) counters: Arc<SharedCounters>,
    pub(super) reach: Arc<Reach>,
    pub(super) _place: Place,
    pub(super) counter: CounterId,
    pub(super) terms: Terms,
    pub(super) request: Kept,
    pub(super) asked_ms: u64,
}

impl Question {
    /// Asks again whenever the owner has answered, until the time is over or the owner is lost.
    pub(super) async fn wait(self) -> Decision {
        let last_ms = self.asked_ms + WAIT_MS_MAX;
        let bell = self.counters.bell(self.counter);
        let request = self.request.request();
        loop {
            // Before the question: an answer that comes in between is heard.
            let answered = pin!(bell.notified());
            let now_ms = self.counters.now_ms();
            let since_ms = self.asked_ms;
            let is_late = now_ms >= last_ms;
            let turn = match (self.reach.is_lost(now_ms), is_late) {
                (true, _) => Turn::Lost,
                (false, true) => Turn::Last { since_ms },
                (false, false) => Turn::Again { since_ms },
            };
            let tokens = &self.counters.tokens;
            let answer = tokens.ask(self.counter, &self.terms, request.weight, turn, now_ms);
            if let Answer::Wait { until_ms } = answer {
                self.counters.asked.notify_one();
                // A millisecond at least, so that the clock has moved.
                let left_ms = until_ms.min(last_ms).saturating_sub(now_ms).max(1);
                // Whether the bell rang or the time is over, it asks again.
                let _ = timeout(Duration::from_millis(left_ms), answered).await;
                continue;
            }
            // An owner that has nothing to say about one counter may answer about others.
            let is_silent = is_late && self.reach.answered_ms() <= since_ms;
            if is_silent && matches!(answer, Answer::Alone { .. }) {
                self.reach.was_silent(now_ms);
            }
            let decision = self.counters.decision(answer, &request);
            return decision.unwrap_or_else(|| self.counters.uncounted(false));
        }
    }
}
