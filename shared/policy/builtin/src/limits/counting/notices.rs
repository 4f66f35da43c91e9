//! What the checks of an API need to know about a limit.

use tidegate_policy::{CallerUse, StepReport};

use super::{Per, WindowConfig};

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
