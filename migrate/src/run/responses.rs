//! Combines the responses for one object into its entry of the report.

use tidegate_migration_item::ItemKind;
use tidegate_model::NoticeCode;
use tidegate_proto::admin::v1::{
    MigrateItemResponse, MigratedObject, Notice, migrate_item_request::Action,
    migrate_item_response::Outcome as Reported,
};

use super::{outage::is_active, target::Call};
use crate::{
    apis::WAITS_FOR_ASSET,
    output::{Finding, Severity},
    report::{Entry, Outcome},
};

/// Adds a response. `before` is the object as it was before the run.
pub(super) fn record(
    entry: &mut Entry,
    call: Call<'_>,
    before: Option<&MigratedObject>,
    response: &MigrateItemResponse,
) {
    let is_put = call.action == Action::Put;
    let is_restrict = call.action == Action::Restrict;
    let reported = response.outcome();
    // Translation describes Gravitee's version, which no longer matters once the owner has replaced it. An API that does not
    // run may have had only an unrelated edit. The restriction is the first call, so no response is lost.
    let is_replaced = before.is_some_and(|before| {
        before.is_edited && (before.is_active || call.key.kind != ItemKind::Api)
    });
    if (is_restrict && is_replaced && !call.overwrite)
        || (is_put && reported == Reported::DeletedHere)
    {
        entry.findings.clear();
    }
    if is_put && reported != Reported::Failed {
        entry
            .findings
            .retain(|finding| finding.code != WAITS_FOR_ASSET);
    }
    if is_put
        && reported == Reported::Updated
        && call.item.is_some_and(|item| is_active(&item.body))
    {
        // It runs again, whatever an earlier call has done.
        entry.is_stopped = response.stopped;
    }
    entry.outcome = match (entry.outcome, reported) {
        (_, Reported::Failed | Reported::Unspecified) => Outcome::Failed,
        (_, Reported::Created) => Outcome::Created,
        // The first attempt has stored a part of it.
        (_, Reported::Updated) if before.is_none() => Outcome::Created,
        (_, Reported::Updated) => Outcome::Updated,
        (_, Reported::Removed) => Outcome::Removed,
        // Access that could not be withdrawn is still there.
        (Outcome::Failed, _) => Outcome::Failed,
        (_, Reported::EditedHere) => Outcome::EditedHere,
        (_, Reported::DeletedHere) => Outcome::DeletedHere,
        (Outcome::Planned, Reported::Unchanged) if !is_restrict => Outcome::Unchanged,
        (earlier, Reported::Unchanged) => earlier,
    };
    add(entry, Severity::Differs, &response.notices);
    add(entry, Severity::NeedsWork, &response.problems);
}

fn add(entry: &mut Entry, severity: Severity, notices: &[Notice]) {
    for notice in notices {
        let message = match notice.remedy.as_str() {
            "" => notice.message.clone(),
            remedy => format!("{}. {remedy}", notice.message.trim_end_matches('.')),
        };
        let finding = Finding::new(&entry.key, severity, &notice.code, &notice.path, message);
        // Translation and the node word the same page differently.
        let is_page = finding.code == NoticeCode::PageLeftOut.as_str();
        let is_same = |known: &Finding| {
            *known == finding
                || (is_page && known.code == finding.code && known.path == finding.path)
        };
        if !entry.findings.iter().any(is_same) {
            entry.findings.push(finding);
        }
    }
}
