//! Finds the protections that Gravitee's version of an API has, and the version that is deployed here lacks.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use tidegate_check::{DictionaryRead, SharedFlows, edition::write_safe_defaults};
use tidegate_control_admin_core::{AdminError, asset_kinds::stored_kind, definition::set_fields};
use tidegate_impact::{Change, Finding, FindingKind, Running, Subject, impact};
use tidegate_migration_item::{ItemKey, ItemKind};
use tidegate_model::{
    Api, Asset, AssetKind, Kind,
    asset::{ORGANIZATION_ID, Organization, SharedPolicyGroup},
    deployed_part::deployed_part,
    release::SUPPORTED,
};
use tidegate_state::{AssetRecord, Collection as _};

use super::{assets, stored};
use crate::{importer::Context, record::Status};

/// An API with the assets whose steps it runs.
struct Version {
    api: Api,
    groups: BTreeMap<String, SharedPolicyGroup>,
    organization: Option<Organization>,
}

/// Names the steps and plans of `wanted` that may reject a request which the deployed version admits.
pub(super) fn missing(
    cx: &Context<'_>,
    wanted: &Value,
    needs: &[ItemKey],
) -> Result<Vec<String>, AdminError> {
    let record = stored::get(cx, &cx.key.id)?;
    let Some(deployed) = stored::deployed_document(cx, &cx.key.id, record.deployed_number)? else {
        return Ok(Vec::new());
    };
    let (mut drafts, mut changed_entries) = (Vec::new(), Vec::new());
    for key in needs.iter().filter(|key| key.kind.is_asset()) {
        let record = cx
            .records()
            .get(&cx.after, key)?
            .map(|stored| stored.record);
        match (record, assets::find(cx, key)?) {
            (Some(record), _) if record.status != Status::Incomplete => {}
            (_, asset) if key.kind == ItemKind::Dictionary => {
                let names = asset
                    .map(|stored| stored.value.alias)
                    .into_iter()
                    .chain([key.id.clone()]);
                changed_entries.extend(names.map(|dictionary| DictionaryRead {
                    dictionary,
                    entry: None,
                }));
            }
            // Only its deployment has failed, so its draft is what Gravitee runs.
            (Some(record), Some(asset)) if record.written == record.restricted => {
                drafts.push(asset.value)
            }
            _ => return Ok(vec![format!("the {key}")]),
        }
    }
    let (Some(here), Some(mut there)) = (
        Version::read(cx, &deployed, &[])?,
        Version::read(cx, wanted, &drafts)?,
    ) else {
        return Ok(vec!["steps that cannot be read here".to_owned()]);
    };
    // At its earlier address, it serves the same clients.
    there.api.listeners.clone_from(&here.api.listeners);
    let compare = |before: &Version, after: &Version| {
        let after = Running {
            changed_entries: &changed_entries,
            ..after.running()
        };
        impact(&Change::new(Some(before.running()), Some(after)))
    };
    let added = compare(&here, &there)
        .into_iter()
        .filter(is_added_protection);
    let opened = compare(&there, &here).into_iter().filter(is_opening);
    let names: BTreeSet<_> = added
        .chain(opened)
        .map(|protection| here.describe(&protection.subject))
        .collect();
    Ok(Vec::from_iter(names))
}

fn is_added_protection(finding: &Finding) -> bool {
    match finding.subject {
        Subject::Step { .. } => finding.kind.may_reject(),
        _ => finding.kind == FindingKind::ProtectionChanged,
    }
}

/// A closed plan with credentials is no opening, because its subscriptions end.
fn is_opening(finding: &Finding) -> bool {
    finding.breaking
        && matches!(
            finding.kind,
            FindingKind::AccessOpens | FindingKind::ProtectionRemoved
        )
}

impl Version {
    /// Returns `None` if a part is unknown. The `drafts` replace the deployed versions of their assets.
    fn read(
        cx: &Context<'_>,
        document: &Value,
        drafts: &[AssetRecord],
    ) -> Result<Option<Self>, AdminError> {
        let key = cx.files.keys.key(cx.environment)?;
        let mut document = stored::opened(deployed_part(document), &cx.key.id, &key);
        if let Some(Value::Array(properties)) = document.get_mut("properties") {
            for property in properties {
                set_fields(property, &json!({"encrypted": false, "encryptable": false}));
            }
        }
        // Only one of the versions may have them, and they are no protection of Gravitee's.
        write_safe_defaults(Kind::Api, &mut document, SUPPORTED);
        let Ok(api) = Api::from_canonical(&document) else {
            return Ok(None);
        };
        let mut groups = BTreeMap::new();
        for reference in api
            .enabled_steps()
            .filter_map(|(_, step)| step.shared_policy_group())
        {
            let Some(Asset::SharedPolicyGroup(group)) =
                asset(cx, AssetKind::SharedPolicyGroup, reference, drafts)?
            else {
                return Ok(None);
            };
            groups.insert(reference.to_owned(), group);
        }
        let organization = match asset(cx, AssetKind::Organization, ORGANIZATION_ID, drafts)? {
            Some(Asset::Organization(organization)) => Some(organization),
            _ => None,
        };
        Ok(Some(Self {
            api,
            groups,
            organization,
        }))
    }

    fn running(&self) -> Running<'_> {
        let shared = SharedFlows {
            groups: &self.groups,
            organization: self.organization.as_ref(),
        };
        Running::new(&self.api, shared)
    }

    fn describe(&self, subject: &Subject) -> String {
        match subject {
            Subject::Step { policy } => format!("the {policy} step"),
            Subject::Plan(id) => {
                let plan = self.api.plans.iter().find(|plan| plan.id == *id);
                format!(
                    "the plan {:?}",
                    plan.map_or(id.as_str(), |plan| plan.name.as_str())
                )
            }
            _ => "its flows or tags".to_owned(),
        }
    }
}

fn asset(
    cx: &Context<'_>,
    kind: AssetKind,
    reference: &str,
    drafts: &[AssetRecord],
) -> Result<Option<Asset>, AdminError> {
    let all = stored_kind(kind);
    let found = all
        .get(&cx.after, cx.environment, reference)?
        .or(all.by_key(&cx.after, cx.environment, reference)?);
    let document: Option<Value> = match found.map(|stored| stored.value) {
        Some(record) if drafts.contains(&record) => serde_json::from_slice(&record.document).ok(),
        Some(record) if record.is_deployed => {
            stored::deployed_document(cx, &all.owner(&record.id), record.deployed_number)?
        }
        _ => None,
    };
    Ok(document.and_then(|document| Asset::from_canonical(kind, &document).ok()))
}
