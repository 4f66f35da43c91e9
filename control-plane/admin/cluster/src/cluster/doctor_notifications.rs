//! Finds the notifiers and e-mails that fail, which no notification can report.

use tidegate_control_admin_monitoring::notifiers::{self, SenderFailure};
use tidegate_model::FindingCode;
use tidegate_proto::admin::v1::Finding;

use super::doctor::{CheckContext, CheckResult, warning};

pub(super) fn check(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let mut retrying = Vec::new();
    let mut discarded = Vec::new();
    for (sender, failure) in notifiers::failures(context.state)? {
        match failure {
            SenderFailure::Retrying(error) => retrying.push(format!("{sender} ({error})")),
            SenderFailure::Discarded(reason) => discarded.push(format!("{sender} ({reason})")),
        }
    }
    found.extend(warning(
        FindingCode::NotificationsFailing,
        "notifications are not delivered",
        retrying,
        "correct the notifier, its receiver or the nodes' smtp-url; an event is discarded after a day",
    ));
    found.extend(warning(
        FindingCode::NotificationsFailing,
        "notifiers have discarded an event in the last week",
        discarded,
        "see the receiver's log for the cause; a change of the notifier clears this",
    ));
    Ok(())
}
