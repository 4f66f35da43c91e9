//! Checks a new version of a group, or of the organisation's flows, in the deployed APIs that will run it.

use std::collections::BTreeSet;

use tidegate_check::{SharedFlows, Verdict, check_expanded};
use tidegate_control_admin_core::{AdminError, CheckRule, PendingWrite, write::Notices};
use tidegate_control_rights::{Membership, Target};
use tidegate_model::{
    Api, Asset, AssetKind, Kind, Notice, NoticeCode, Violation,
    access::{Action, Permission},
    lenient::Lenient as _,
    outline::DeployedObject,
};
use tidegate_state::{
    ApiId, AssetKind as StoredKind, EnvironmentId, Op, derived::DerivedIndex as _,
};

use super::{
    deploy::undeployable,
    expansion::{DeployedApi, Profiles},
    stored::{parse, parse_definition},
};
use crate::deployments::without_known;

/// Rejects a group whose steps cannot work in an API of the caller's team. Another team's API only causes a warning, so
/// that it cannot hold up the group. A draft only gets warnings.
pub struct ExpandedApis;

impl CheckRule for ExpandedApis {
    fn check(&self, write: &PendingWrite<'_>, notices: &mut Notices) -> Result<(), AdminError> {
        for op in &write.prepared.ops {
            let (environment, stored_kind, id, document) = match op {
                Op::DeployAsset(op) => (&op.environment, op.kind(), &op.id, &op.object),
                Op::PutAsset(op) => (
                    &op.environment,
                    op.record.kind(),
                    &op.record.id,
                    &op.record.document,
                ),
                _ => continue,
            };
            let (kind, asset_kind) = match stored_kind {
                StoredKind::SharedPolicyGroup => {
                    (Kind::SharedPolicyGroup, AssetKind::SharedPolicyGroup)
                }
                StoredKind::Organization => (Kind::Organization, AssetKind::Organization),
                StoredKind::Dictionary | StoredKind::Unspecified => continue,
            };
            let (document, is_draft) = (parse(document)?, matches!(op, Op::PutAsset(_)));
            let asset = parse_definition(
                asset_kind,
                if is_draft {
                    &document
                } else {
                    DeployedObject::of(&document).definition
                },
            )?;
            let mut impact = Impact {
                write,
                environment,
                id,
                general: tidegate_policies::validate_asset(&asset).1,
                found: Verdict::default(),
            };
            impact.deployed_apis(&asset)?;
            impact.apis_of_the_write(&asset)?;
            let found = impact.found;
            if !is_draft && !found.undeployable.is_empty() {
                return Err(undeployable(asset_kind, found.undeployable));
            }
            for notice in found.into_warnings() {
                notices.add(kind, id, notice);
            }
        }
        Ok(())
    }
}

/// The most findings that one asset collects.
const FINDINGS_MAX: usize = 200;

struct Impact<'a, 'w> {
    write: &'a PendingWrite<'w>,
    environment: &'a EnvironmentId,
    id: &'a str,
    /// The warnings that hold for every API, which the asset's author has already seen.
    general: Vec<Notice>,
    found: Verdict,
}

impl Impact<'_, '_> {
    fn deployed_apis(&mut self, asset: &Asset) -> Result<(), AdminError> {
        let replaced: BTreeSet<_> = self
            .write
            .prepared
            .ops
            .iter()
            .filter_map(|op| match op {
                Op::Deploy(op) => Some(op.api_id.as_str()),
                Op::DeleteApi(op) => Some(op.id.as_str()),
                _ => None,
            })
            .collect();
        let state = self.write.state;
        for mut ids in Profiles::of(state, self.environment)?.running(asset) {
            ids.retain(|id| !replaced.contains(id.as_str()));
            let Some(first) = ids.first() else { continue };
            let own = ids.iter().find(|id| self.is_own(id).unwrap_or(false));
            if let Some(deployed) =
                DeployedApi::read(state, self.environment, own.unwrap_or(first))?
            {
                let (before, mut after) = (deployed.check(None), deployed.check(Some(asset)));
                after.undeployable = without_known(after.undeployable, before.undeployable);
                after
                    .notices
                    .retain(|notice| !before.notices.contains(notice));
                self.add(&deployed.api, ids.len() - 1, after)?;
            }
        }
        Ok(())
    }

    /// These APIs were checked with the groups of the write, but with the previous flows of the organisation.
    fn apis_of_the_write(&mut self, asset: &Asset) -> Result<(), AdminError> {
        let Asset::Organization(organization) = asset else {
            return Ok(());
        };
        let shared = SharedFlows {
            organization: Some(organization),
            ..SharedFlows::NONE
        };
        for op in &self.write.prepared.ops {
            if let Op::Deploy(op) = op
                && let Ok(api) =
                    Api::from_canonical(DeployedObject::of(&parse(&op.object)?).definition)
            {
                self.add(&api, 0, check_expanded(&api, shared).shared)?;
            }
        }
        Ok(())
    }

    /// Adds the findings about an API, which `others` more APIs have too.
    fn add(&mut self, api: &Api, others: usize, mut verdict: Verdict) -> Result<(), AdminError> {
        let is_readable = self.may(&api.id, Action::Read)?;
        let mut subject = if is_readable {
            format!("the API {:?}", api.name)
        } else {
            "another team's API".to_owned()
        };
        if others > 0 {
            subject = format!("{subject} and {others} more");
        }
        if self.is_own(&api.id)? {
            self.found
                .undeployable
                .extend(verdict.undeployable.drain(..).map(|found| {
                    Violation::with_reason(
                        "steps",
                        &format!("{}, run by {subject}", found.value),
                        found.expected,
                    )
                }));
        }
        // The other warnings reveal the API's conditions and paths.
        verdict.notices.retain(|notice| {
            (is_readable
                || matches!(
                    notice.code,
                    NoticeCode::MissingResource | NoticeCode::MisplacedStep
                ))
                && !self
                    .general
                    .iter()
                    .any(|known| notice.message.ends_with(&known.message))
        });

        for mut notice in verdict.into_warnings() {
            let path = std::mem::take(&mut notice.path);
            notice.message = if is_readable && !path.is_empty() {
                format!("in {subject}, {path}: {}", notice.message)
            } else {
                format!("in {subject}: {}", notice.message)
            };
            self.found.notices.push(notice);
        }
        self.found.undeployable.truncate(FINDINGS_MAX);
        self.found.notices.truncate(FINDINGS_MAX);
        Ok(())
    }

    /// An administrator may edit every API, so for one the API must have the group's owner.
    fn is_own(&self, api: &ApiId) -> Result<bool, AdminError> {
        if !self
            .write
            .principal
            .rights(&Target::in_environment(self.environment))?
            .is_admin()
        {
            return self.may(api, Action::Update);
        }
        let owner = |target| {
            Membership::primary_owner(self.write.state, &target)
                .map(|found| found.map(|(owner, _)| owner.member))
        };
        let group = Target::SharedPolicyGroup(self.environment.clone(), self.id.to_owned());
        Ok(owner(group)? == owner(Target::api(self.environment, api))?)
    }

    fn may(&self, api: &ApiId, action: Action) -> Result<bool, AdminError> {
        let target = Target::api(self.environment, api);
        let permission = match action {
            Action::Read => Permission::GatewayDefinition,
            _ => Permission::Definition,
        };
        Ok(self.write.principal.may(&target, permission, action)?)
    }
}
