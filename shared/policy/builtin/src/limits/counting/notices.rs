//! What the checks of an API need to know about a limit.

use tidegate_policy::{CallerUse, StepReport};

use super::{OnUnreachable, Per, SharingConfig, SharingMode, WindowConfig};

impl SharingConfig {
    /// Returns whether all edges together never exceed the limit.
    pub(crate) fn is_strict(&self) -> bool {
        !self.is_async
            && matches!(
                self.mode.unwrap_or_default(),
                SharingMode::Lease | SharingMode::Exact
            )
            && OnUnreachable::resolve(self.on_unreachable, self.error_strategy)
                == OnUnreachable::Closed
    }
}

impl<U: Default> WindowConfig<U> {
    /// Reports how the counter's key depends on the subscription.
    pub(crate) fn check(&self, report: &mut StepReport) {
        if self.use_key_only || self.per == Per::Api {
            report.caller = CallerUse::None;
        } else if self.per == Per::Address {
            report.caller = CallerUse::UsesAddress;
        } else if self.per == Per::User {
            report.caller = CallerUse::NeedsUser;
        } else if self.key.as_deref().is_some_and(|key| !key.is_empty()) {
            report.caller = CallerUse::UsesSubscription;
        }
    }
}
