//! Degraded mode of an account, while no owner is available.

use super::state::Account;
use crate::edge::QuotaDecision;
use crate::edge::lease::Lease;
use crate::edge::local_tokens::LocalTokens;
use crate::mode::Unreachable;

/// State of an account in degraded mode.
#[derive(Clone, Copy, Debug)]
pub(super) struct Degraded {
    since_ms: u64,
    used: u64,
}

impl Account {
    /// Decides without an owner, according to the configured strategy.
    pub(super) fn decide_degraded(
        &mut self,
        local_tokens: &LocalTokens,
        weight: u64,
        now_ms: u64,
    ) -> QuotaDecision {
        if self.share == 0
            && let Some(lease) = &self.running
        {
            self.share = lease.granted - lease.returned;
        }
        let degraded = self.degraded.get_or_insert(Degraded {
            since_ms: now_ms,
            used: 0,
        });
        let is_allowed = match self.spec.unreachable {
            Unreachable::Closed => false,
            Unreachable::Open => true,
            Unreachable::LastLease { for_ms } => {
                let time_ms = now_ms.saturating_sub(degraded.since_ms).min(for_ms);
                let due = u128::from(self.share) * u128::from(time_ms)
                    / u128::from(self.spec.length_ms.max(1));
                u128::from(degraded.used) + u128::from(weight) <= due
            }
        };
        if is_allowed {
            degraded.used = degraded.used.saturating_add(weight);
            if self.running.is_none() {
                self.open(local_tokens, Lease::local(now_ms, self.spec.length_ms));
            }
            if let Some(lease) = &mut self.running {
                lease.overdrawn = lease.overdrawn.saturating_add(weight);
                local_tokens.set_held(lease.held());
            }
        }
        QuotaDecision::Degraded { is_allowed }
    }
}
