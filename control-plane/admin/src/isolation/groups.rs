//! References from APIs to shared policy groups and dictionaries: who may make one, and that none is captured or moved.

use memchr::memmem;
use tidegate_control_access::{AccessError, Membership, Target};
use tidegate_model::Notice;
use tidegate_state::{AssetKind, AssetRecord, Collection as _, Op, query};

use super::{Notices, Write};
use crate::{AdminError, authorization, page};

/// Page size when reading drafts.
const PAGE: usize = 100;

pub(super) fn check(write: Write<'_>, notices: &mut Notices) -> Result<(), AdminError> {
    for op in write.ops {
        match op {
            Op::PutApi(op) if !op.record.groups.is_empty() => {
                let before = query::api(write.state, &op.environment, &op.record.id)?
                    .map(|api| api.value)
                    .unwrap_or_default();
                let added = op.record.groups.iter().filter(|id| {
                    !before.groups.contains(id) && !before.deployed_groups.contains(id)
                });
                added.into_iter().try_for_each(|id| {
                    check_use(write, &op.environment, &op.record.id, id, notices)
                })?;
            }
            Op::Deploy(op) if !op.groups.is_empty() => {
                let before = query::api(write.state, &op.environment, &op.api_id)?
                    .map(|api| api.value)
                    .unwrap_or_default();
                let added = op
                    .groups
                    .iter()
                    .filter(|id| !before.deployed_groups.contains(id));
                added.into_iter().try_for_each(|id| {
                    check_use(write, &op.environment, &op.api_id, id, notices)
                })?;
            }
            Op::PutAsset(op) => keep_references(write, &op.environment, &op.record)?,
            _ => {}
        }
    }
    Ok(())
}

/// Requires the right to use a group, and says whose steps the API then runs.
fn check_use(
    write: Write<'_>,
    environment: &str,
    api: &str,
    id: &str,
    notices: &mut Notices,
) -> Result<(), AdminError> {
    // The caller's write creates it.
    let Some(group) = AssetKind::SharedPolicyGroup.get(write.state, environment, id)? else {
        return Ok(());
    };
    let (name, target) = (
        &group.value.name,
        Target::SharedPolicyGroup(environment.to_owned(), id.to_owned()),
    );
    if !authorization::may_use_asset(write.principal, environment, &group.value)? {
        let message =
            "a step names a shared policy group of another team, and you are not a member of it";
        return Err(AccessError::Denied(message.to_owned()).into());
    }
    if let Some((owner, _)) = Membership::primary_owner(write.state, &target)?
        && !write.principal.is(&owner.member)
    {
        let message = format!(
            "the shared policy group {name:?} belongs to {}, whose changes to it reach this API and its secrets",
            owner.member
        );
        notices.add("Api", api, Notice::new("foreign-group", "flows", message));
    }
    Ok(())
}

/// Rejects taking or giving up an ID or an alias that the draft of another team's API refers to.
fn keep_references(
    write: Write<'_>,
    environment: &str,
    record: &AssetRecord,
) -> Result<(), AdminError> {
    let kind = record.kind();
    let before = kind
        .get(write.state, environment, &record.id)?
        .map(|before| before.value)
        .unwrap_or_default();
    let (old, new) = ([&before.id, &before.alias], [&record.id, &record.alias]);
    let changed = old
        .iter()
        .chain(&new)
        .filter(|text| !text.is_empty() && old.contains(text) != new.contains(text));
    let changed: Vec<_> = changed
        .flat_map(|text| {
            spellings(kind, text)
                .into_iter()
                .map(move |spelling| (*text, spelling))
        })
        .collect();
    if changed.is_empty() || write.administers(environment)? {
        return Ok(());
    }
    let mut referring = Vec::new();
    page::for_each(
        |after| query::apis(write.state, environment, after, PAGE),
        |api| {
            let found = changed.iter().find(|(_, spelling)| {
                memmem::find(&api.value.document, spelling.as_bytes()).is_some()
            });
            referring.extend(found.map(|(text, _)| (api.value.id, *text)));
        },
    )?;
    for (api, text) in referring {
        if !write.may_edit(&Target::api(environment, &api))? {
            let message = format!(
                "another team's API refers to {text:?}, so only an administrator may change which {} that is",
                kind.name()
            );
            return Err(AdminError::precondition("ASSET_IN_USE", message));
        }
    }
    Ok(())
}

/// Returns the ways in which a stored draft refers to an asset by `text`.
fn spellings(kind: AssetKind, text: &str) -> Vec<String> {
    let quoted = |text: String| serde_json::Value::from(text).to_string();
    let inner = |text: String| quoted(text).trim_matches('"').to_owned();
    match kind {
        AssetKind::SharedPolicyGroup => vec![format!(
            "\"sharedPolicyGroupId\":{}",
            quoted(text.to_owned())
        )],
        AssetKind::Dictionary => vec![
            inner(format!("#dictionaries['{text}']")),
            inner(format!("#dictionaries[\"{text}\"]")),
            inner(format!("#dictionaries.{text}.")),
            inner(format!("#dictionaries.{text}[")),
        ],
        AssetKind::Organization | AssetKind::Unspecified => Vec::new(),
    }
}
