//! The manifests `User` and `Members`.

use std::collections::BTreeSet;

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, diff::unified_diff, dry_run, render};
use tidegate_control_admin_users::{
    members::{self, Declared, MembersManifest},
    users,
};
use tidegate_model::{
    Violation,
    access::{MEMBERS, MembersSpec, USER_MANIFEST, UserSpec},
};
use tidegate_proto::admin::v1::{ApplyResult, apply_result::Outcome};
use tidegate_state::StateReader;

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

    /// Makes memberships match. Runs last, because the request may create the targets.
    pub(super) fn add_members(&mut self, stored: &dyn StateReader) -> Result<(), AdminError> {
        let manifests = self.manifests(&MEMBERS);
        if manifests.is_empty() || !self.violations.is_empty() {
            return Ok(());
        }
        let (mut after, mut targets) = (dry_run::after(stored, &self.write)?, BTreeSet::new());
        for (index, source, document) in manifests {
            let Some(spec) = MembersSpec::read(&document.canonical) else {
                continue;
            };
            let manifest = MembersManifest {
                name: &document.name,
                spec: &spec,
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
        Ok(())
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
            self.record_deletion(
                "Member",
                &extra.id(),
                &format!("{} in {}", extra.member, extra.target),
                None,
            )?;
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
