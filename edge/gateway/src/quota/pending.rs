//! Requests that wait for an owner.

use std::{pin::pin, sync::Arc, time::Duration};

use tidegate_policy::{Decision, LimitRequest, Mode, Receipt, Unreachable, Window, budget::Permit};
use tidegate_quota::{
    CounterId,
    edge::{AcquireAttempt, LimitSpec, Purpose, QuotaDecision, WAIT_MS_MAX},
};
use tokio::time::timeout;

use super::{SharedCounters, owners::OwnerHealth};

/// Owned copy of a request, which outlives the call that submitted it.
#[derive(Debug)]
pub(super) struct OwnedLimitRequest {
    key: Box<str>,
    secret: Option<(usize, usize)>,
    tenant: Box<str>,
    limit: u64,
    window: Window,
    weight: u64,
    now_ms: u64,
    mode: Mode,
    unreachable: Unreachable,
}

impl OwnedLimitRequest {
    pub(super) fn new(request: &LimitRequest<'_>) -> Self {
        Self {
            key: request.key.into(),
            secret: request.secret,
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
            secret: self.secret,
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

/// A request waiting for tokens from the owner.
#[derive(Debug)]
pub(super) struct PendingRequest {
    pub(super) counters: Arc<SharedCounters>,
    pub(super) health: Arc<OwnerHealth>,
    pub(super) _permit: Permit,
    pub(super) purpose: Purpose,
    pub(super) counter: CounterId,
    pub(super) spec: LimitSpec,
    pub(super) request: OwnedLimitRequest,
    pub(super) started_ms: u64,
}

impl PendingRequest {
    /// Retries on each response from the owner, until the deadline passes or the owner is lost.
    pub(super) async fn wait(self) -> (Decision, Option<Receipt>) {
        let deadline_ms = self.started_ms + WAIT_MS_MAX;
        let notifier = self.counters.notifier(self.counter);
        let request = self.request.request();
        loop {
            // Registered before the check, so that a grant in between is not missed.
            let notified = pin!(notifier.notified());
            let now_ms = self.counters.now_ms();
            let since_ms = self.started_ms;
            let is_late = now_ms >= deadline_ms;
            let turn = match (self.health.is_lost(now_ms), is_late) {
                (true, _) => AcquireAttempt::Disconnected,
                (false, true) => AcquireAttempt::Last { since_ms },
                (false, false) => AcquireAttempt::Retry { since_ms },
            };
            let tokens = &self.counters.tokens;
            let result = tokens.acquire_for(
                self.purpose,
                (self.counter, &self.spec),
                request.weight,
                turn,
                now_ms,
            );
            if let QuotaDecision::Wait { until_ms } = result.0 {
                self.counters.report_needed.notify_one();
                // At least a millisecond, so that the clock advances.
                let left_ms = until_ms.min(deadline_ms).saturating_sub(now_ms).max(1);
                // Retries after either a notification or the timeout.
                let _ = timeout(Duration::from_millis(left_ms), notified).await;
                continue;
            }
            // An owner that is silent about one counter may still respond about others.
            let is_unresponsive = is_late && self.health.last_response_ms() <= since_ms;
            if is_unresponsive && matches!(result.0, QuotaDecision::Degraded { .. }) {
                self.health.record_timeout(now_ms);
            }
            let decision = self.counters.decision(result, &request);
            return decision.unwrap_or_else(|| (self.counters.uncounted(false), None));
        }
    }
}
