//! The manifests `User` and `Members`.

use std::collections::BTreeSet;

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, diff::unified_diff, dry_run, render};
use tidegate_control_admin_users::{
    members::{self, Declared, MembersManifest},
    users,
};
use tidegate_control_rights::{MEMBERSHIPS, Manager, Membership, Target};
use tidegate_model::{
    Violation,
    access::{MEMBERS, MembersSpec, USER_MANIFEST, UserSpec},
};
use tidegate_proto::admin::v1::{ApplyResult, apply_result::Outcome};
use tidegate_state::{Collection as _, EnvironmentId, StateReader};

use super::{ParsedApply, batch::Batch};

impl Batch<'_> {
    /// Creates and updates accounts. Runs before the APIs, which may list them. None is ever pruned.
    pub(super) fn add_users(&mut self, stored: &dyn StateReader) -> Result<(), AdminError> {
        let mut names = BTreeSet::new();
        for (index, source, document) in self.manifests(&USER_MANIFEST) {
            let spec = UserSpec::read(&document.canonical);
            let declared = if names.insert(document.name.to_lowercase()) {
                users::declare(
                    stored,
                    self.principal,
                    &mut self.write,
                    &document.name,
                    spec,
                )
            } else {
                Err(described_twice("name", &document.name))
            };
            let result = declared.map(|(before, after)| {
                let outcome = match &before {
                    Value::Null => Outcome::Created,
                    same if *same == after => Outcome::Unchanged,
                    _ => Outcome::Updated,
                };
                ApplyResult {
                    kind: USER_MANIFEST.manifest_kind().to_owned(),
                    id: document.name.to_lowercase(),
                    name: document.name.to_lowercase(),
                    outcome: outcome.into(),
                    diff: if self.parsed.dry_run {
                        unified_diff(&before, &after, "stored", &source)
                    } else {
                        String::new()
                    },
                    ..ApplyResult::default()
                }
            });
            self.record_step(index, &source, result)?;
        }
        Ok(())
    }

    /// Makes memberships match. Runs last, because the request may create the targets. Returns those targets.
    pub(super) fn add_members(
        &mut self,
        stored: &dyn StateReader,
    ) -> Result<BTreeSet<Target>, AdminError> {
        let manifests = self.manifests(&MEMBERS);
        if manifests.is_empty() || !self.violations.is_empty() {
            return Ok(BTreeSet::new());
        }
        let manager = self.manager();
        let mut after = dry_run::after(stored, &self.write)?;
        let mut targets = BTreeSet::new();
        let preconditions = self.write.preconditions.iter();
        let checked: BTreeSet<_> = preconditions
            .map(|checked| (checked.kind, checked.id.clone()))
            .collect();
        for (index, source, document) in manifests {
            let Some(spec) = MembersSpec::read(&document.canonical) else {
                continue;
            };
            let manifest = MembersManifest {
                name: &document.name,
                spec: &spec,
                manager: manager.as_ref(),
                prunes: self.parsed.prunable.is_some(),
            };
            let result = match members::declare(
                (stored, &after),
                self.principal,
                self.parsed.registry,
                &self.parsed.environment,
                manifest,
            ) {
                Ok(Declared {
                    target: Some(target),
                    ..
                }) if !targets.insert(target.clone()) => {
                    Err(described_twice("target", &target.to_string()))
                }
                Ok(mut declared) => {
                    // An API of this request may have removed a membership, which then seems not to be stored.
                    let preconditions = &mut declared.write.preconditions;
                    preconditions.retain(|own| !checked.contains(&(own.kind, own.id.clone())));
                    dry_run::merge(
                        &mut after,
                        &mut self.write,
                        std::mem::take(&mut declared.write),
                    )?;
                    self.members_result(document.name, &declared)
                }
                Err(error) => Err(error),
            };
            self.record_step(index, &source, result)?;
        }
        Ok(targets)
    }

    /// When pruning, ends the memberships that removed manifests have granted. `described` has the targets of the others.
    pub(super) fn prune_members(
        &mut self,
        stored: &dyn StateReader,
        described: &BTreeSet<Target>,
    ) -> Result<(), AdminError> {
        let prunes = self.parsed.prunable.is_some() && self.violations.is_empty();
        let Some(manager) = self.manager().filter(|_| prunes) else {
            return Ok(());
        };
        let removed = members::of_removed_manifests(stored, &manager, described)?;
        if removed.is_empty() {
            return Ok(());
        }
        let after = dry_run::after(stored, &self.write)?;
        for membership in removed {
            let current = Membership::get(&after, &membership.target, &membership.member)?;
            let is_untouched = current.is_some_and(|(current, _)| current == membership);
            if is_untouched && self.may_prune(stored, &membership)? {
                self.record_removed_member(&membership)?;
                members::delete(stored, &mut self.write, &membership)?;
            }
        }
        Ok(())
    }

    /// Any team can give its manifests the name of another's manager, and make the caller an owner of its objects. So the
    /// caller must be the primary owner of those, or an administrator.
    fn may_prune(
        &self,
        stored: &dyn StateReader,
        membership: &Membership,
    ) -> Result<bool, AdminError> {
        let target = &membership.target;
        if target.is_owned() && !self.principal.rights(target)?.is_admin() {
            let owner = Membership::primary_owner(stored, target)?;
            if !owner.is_some_and(|(owner, _)| self.principal.is(&owner.member)) {
                return Ok(false);
            }
        }
        let deletion = MEMBERSHIPS.delete_op(EnvironmentId::NONE, &membership.id());
        self.parsed
            .registry
            .allows(stored, self.principal, deletion)
    }

    fn manager(&self) -> Option<Manager> {
        (!self.parsed.managed_by.is_empty()).then(|| Manager {
            environment: self.parsed.environment.clone(),
            name: self.parsed.managed_by.clone(),
        })
    }

    fn record_removed_member(&mut self, membership: &Membership) -> Result<(), AdminError> {
        let name = format!("{} in {}", membership.member, membership.target);
        self.record_deletion("Member", &membership.id(), &name, None)
    }

    fn members_result(
        &mut self,
        name: String,
        declared: &Declared,
    ) -> Result<ApplyResult, AdminError> {
        let ParsedApply {
            dry_run, prunable, ..
        } = self.parsed;
        for extra in declared.unlisted.iter().filter(|_| prunable.is_some()) {
            self.record_removed_member(extra)?;
        }
        // `diff` is a dry run, and must show a member who was added by hand.
        let differs = !declared.changes.is_empty()
            || (!declared.unlisted.is_empty() && (*dry_run || prunable.is_some()));
        let removals = declared
            .unlisted
            .iter()
            .map(|extra| format!("-{}", members::line(extra)));
        let lines = declared
            .changes
            .iter()
            .cloned()
            .chain(removals)
            .filter(|_| *dry_run);
        Ok(ApplyResult {
            kind: MEMBERS.manifest_kind().to_owned(),
            id: name.clone(),
            name,
            outcome: if differs {
                Outcome::Updated
            } else {
                Outcome::Unchanged
            }
            .into(),
            diff: lines.map(|line| line + "\n").collect(),
            notices: declared.notices.iter().map(render::notice).collect(),
            ..ApplyResult::default()
        })
    }
}

fn described_twice(field: &str, value: &str) -> AdminError {
    Violation::new(
        field,
        value,
        "one that no other document of the request describes",
    )
    .into()
}
