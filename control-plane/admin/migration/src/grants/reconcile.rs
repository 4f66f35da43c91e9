//! Merges all memberships of one user, API or application.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tidegate_control_access::Membership;
use tidegate_control_admin_core::AdminError;
use tidegate_migration_item::{Grant, ItemKind, Party};
use tidegate_model::access::PRIMARY_OWNER;

use super::{
    merge::{Mode, Roles, Versions},
    stored,
};
use crate::importer::Context;

/// Maximum memberships that one call changes. With their audit records, they must fit in a transaction.
const CHANGES_MAX: usize = 1000;

/// The roles that runs have written.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Memo {
    organization: Roles,
    /// By the environments here and in Gravitee, because all migrations share the record of a user.
    environments: BTreeMap<String, Vec<(Party, Roles)>>,
}

/// The memo of one migration.
type Written = BTreeMap<Party, Roles>;

/// A membership that Gravitee has, or had in an earlier run.
struct Entry {
    party: Party,
    membership: Membership,
    before: Versions,
    /// `None` if Gravitee has withdrawn it.
    wanted: Option<Roles>,
}

/// Brings the memberships of the object `id` in line with `wanted`. Those that only exist here stay.
pub(crate) fn reconcile(
    cx: &mut Context<'_>,
    id: &str,
    wanted: &[Grant],
    memo: &mut Memo,
    mode: Mode,
) -> Result<(), AdminError> {
    let section = format!("{}/{}", cx.environment, cx.source.environment);
    let mut written = Written::from_iter(memo.environments.remove(&section).unwrap_or_default());
    if !memo.organization.is_empty() {
        written.insert(Party::Organization, memo.organization.clone());
    }
    let mut entries = entries(cx, id, wanted, &mut written, mode)?;
    // A new primary owner comes last, when the previous one has lost the role.
    entries.sort_by_key(|entry| {
        entry
            .wanted
            .as_ref()
            .map(|roles| roles.contains(PRIMARY_OWNER))
    });
    let edited = entries
        .iter()
        .filter(|entry| entry.before.is_edited() && !entry.before.written.is_empty());
    let edited_groups: BTreeSet<_> = edited
        .filter_map(|entry| source_group(&entry.party))
        .collect();
    let mut changes = 0;
    for entry in &entries {
        let after = entry.decide(cx, &edited_groups, mode)?;
        if after.here != entry.before.here {
            if changes == CHANGES_MAX {
                let message =
                    format!("a run changes at most {CHANGES_MAX} of its memberships; run again");
                cx.needs_work("too-many-members", "members", message);
                break;
            }
            changes += 1;
            if let Some(previous) = entry.displaced_owner(cx, &after)? {
                stored::write(cx, &previous, &Roles::new())?;
            }
            stored::write(cx, &entry.membership, &after.here)?;
        }
        if mode == Mode::Full
            && entry
                .wanted
                .as_ref()
                .is_some_and(|roles| *roles != after.here)
        {
            entry.report_edit(cx);
        }
        written.insert(entry.party.clone(), after.written);
    }
    written.retain(|_, roles| !roles.is_empty());
    memo.organization = written.remove(&Party::Organization).unwrap_or_default();
    if !written.is_empty() {
        memo.environments.insert(section, Vec::from_iter(written));
    }
    Ok(())
}

/// Reads the memberships to merge, and forgets those whose user or group no longer exists.
fn entries(
    cx: &mut Context<'_>,
    id: &str,
    wanted: &[Grant],
    written: &mut Written,
    mode: Mode,
) -> Result<Vec<Entry>, AdminError> {
    let mut grants: BTreeMap<Party, Option<&Grant>> =
        written.keys().map(|party| (party.clone(), None)).collect();
    let mut unread = BTreeSet::new();
    for grant in wanted {
        if let Party::UnreadGroup(group) = &grant.with {
            unread.insert(group.as_str());
        } else {
            grants.insert(grant.with.clone(), Some(grant));
        }
    }
    grants.retain(|party, _| source_group(party).is_none_or(|group| !unread.contains(group)));
    let mut entries = Vec::new();
    for (party, grant) in grants {
        let Some((membership, here)) = stored::find(cx, id, &party)? else {
            if let (Party::Item(key), Some(_)) = (&party, grant) {
                stored::report_missing(cx, key, mode);
            }
            written.remove(&party);
            continue;
        };
        // The claims of the OpenID provider decide it at each login.
        if membership.is_mapped {
            continue;
        }
        let wanted = grant
            .map(|grant| stored::roles(cx, &membership.target, grant, mode))
            .transpose()?;
        let before = Versions {
            written: written.get(&party).cloned().unwrap_or_default(),
            here,
        };
        entries.push(Entry {
            party,
            membership,
            before,
            wanted,
        });
    }
    Ok(entries)
}

impl Entry {
    /// Returns the versions after this call. `edited_groups` has the Gravitee groups of the memberships that were edited here.
    fn decide(
        &self,
        cx: &Context<'_>,
        edited_groups: &BTreeSet<&str>,
        mode: Mode,
    ) -> Result<Versions, AdminError> {
        let mut after = self.before.merge(self.wanted.as_ref(), mode);
        if mode == Mode::Overwrite {
            return Ok(after);
        }
        if self.displaced_owner(cx, &after)?.is_some() {
            return Ok(self.before.clone());
        }
        // A group's roles move between it and its role groups when its members change. That must not undo an edit.
        if let Party::Item(key) = &self.party
            && let Some(group) = key.source_group()
            && edited_groups.contains(group)
            && (cx.key.kind != ItemKind::User || key.id != group)
        {
            if self.before.written.is_empty() && self.before.here.is_empty() {
                after = Versions::default();
            } else if self.wanted.is_none() && self.before.is_edited() {
                after.written.clone_from(&self.before.written);
            }
        }
        Ok(after)
    }

    /// Returns the membership of another primary owner, if this member is to become it.
    fn displaced_owner(
        &self,
        cx: &Context<'_>,
        after: &Versions,
    ) -> Result<Option<Membership>, AdminError> {
        if !after.here.contains(PRIMARY_OWNER) || self.membership.is_primary_owner() {
            return Ok(None);
        }
        Ok(Membership::primary_owner(&cx.after, &self.membership.target)?.map(|(owner, _)| owner))
    }

    fn report_edit(&self, cx: &mut Context<'_>) {
        let Membership { member, target, .. } = &self.membership;
        let message = format!(
            "the membership of {member} in {target} differs because of a change here; `--overwrite {}/{}` takes Gravitee's version",
            cx.key.kind, cx.key.id
        );
        cx.differs("membership-edited", "members", message);
    }
}

fn source_group(party: &Party) -> Option<&str> {
    match party {
        Party::Item(key) => key.source_group(),
        _ => None,
    }
}
