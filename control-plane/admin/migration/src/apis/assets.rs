//! Stores dictionaries, shared policy groups and the organisation's flows.

use serde_json::{Value, json};
use tidegate_control_admin_apis::assets::{Assets as AssetType, deployed_part};
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    asset_kinds::stored_kind,
    resource::{self, ResourceType as _},
};
use tidegate_migration_item::{AssetBody, Body, Deployed, Item, ItemKey, ItemKind};
use tidegate_model::{AssetKind, ErrorCode, asset::ORGANIZATION_ID};
use tidegate_state::{AssetRecord, Collection as _, Resource, op::WithdrawAsset};

use super::{
    documents,
    stored::{self, deployed_document},
};
use crate::importer::{Context, Importer};

/// An asset is never closed, because it may be what protects an API. The APIs that need it are closed instead.
pub(crate) struct Assets;

impl Importer for Assets {
    fn local_id(&self, item: &Item) -> String {
        id_of(&item.key).to_owned()
    }

    fn observe(&self, cx: &mut Context<'_>, id: &str) -> Result<Option<Value>, AdminError> {
        let kind = kind_of(cx.key);
        let Some(stored) = find(cx, cx.key)? else {
            return Ok(None);
        };
        resource::require_revision(&mut cx.write, cx.environment, AssetType(kind), &stored);
        let draft = AssetType(kind).canonical(&stored.value)?;
        let deployed = deployed_document(
            cx,
            &stored_kind(kind).owner(id),
            stored.value.deployed_number,
        )?;
        let deployed = deployed
            .as_ref()
            .filter(|_| stored.value.is_deployed)
            .map(deployed_part);
        // An organisation without flows has nothing that a migration would overwrite.
        let has_flows = |document: &Value| document.pointer("/flows/0").is_some();
        if kind == AssetKind::Organization && !draft.iter().chain(&deployed).any(has_flows) {
            return Ok(None);
        }
        Ok(Some(json!({"draft": draft, "deployed": deployed})))
    }

    fn steps(&self) -> u32 {
        2
    }

    fn put(&self, cx: &mut Context<'_>, item: &Item, step: u32) -> Result<(), AdminError> {
        let Body::Asset(body) = &item.body else {
            return Err(documents::wrong_body());
        };
        if step > 0 {
            return deploy(cx, body);
        }
        let first = if let Deployed::Earlier(earlier) = &body.deployed {
            earlier
        } else {
            &body.draft
        };
        documents::store(cx, kind_of(&item.key).kind(), &first.0).map(drop)
    }

    fn restrict(&self, _cx: &mut Context<'_>, _id: &str, _item: &Item) -> Result<(), AdminError> {
        Ok(())
    }

    fn close(&self, _cx: &mut Context<'_>, _id: &str) -> Result<(), AdminError> {
        Ok(())
    }

    fn remove(&self, cx: &mut Context<'_>, _id: &str) -> Result<(), AdminError> {
        if cx.is_edited {
            let message = "it is gone from Gravitee, but was edited here and may protect an API: delete it if it does not";
            return Err(AdminError::precondition(ErrorCode::AssetInUse, message));
        }
        let mut write = PreparedWrite::default();
        if let Some(stored) = find(cx, cx.key)? {
            resource::delete(
                &cx.after,
                &mut write,
                cx.environment,
                AssetType(kind_of(cx.key)),
                &stored,
            )?;
        }
        cx.merge(write).map_err(still_in_use)
    }
}

/// Makes edges run what Gravitee's gateways run, or fails.
fn deploy(cx: &mut Context<'_>, body: &AssetBody) -> Result<(), AdminError> {
    let kind = kind_of(cx.key);
    match (&body.deployed, is_deployed(cx, cx.key)?) {
        (Deployed::Draft, _) => documents::deploy(cx, kind.kind(), &body.draft.0),
        (Deployed::Earlier(earlier), _) => {
            documents::deploy(cx, kind.kind(), &earlier.0)?;
            let stored = documents::store(cx, kind.kind(), &body.draft.0).map(drop);
            documents::report_draft(cx, stored)
        }
        (Deployed::Nothing, true) => {
            let op = WithdrawAsset {
                environment: cx.environment.clone(),
                kind: stored_kind(kind).into(),
                id: id_of(cx.key).to_owned(),
            };
            stored::write(cx, op.into()).map_err(still_in_use)
        }
        // An edit in Gravitee hides its deployed version, which an earlier run has brought.
        (Deployed::Unknown, true) | (Deployed::Nothing, false) => Ok(()),
        (Deployed::Unknown, false) | (Deployed::Unsupported, _) => {
            let message = "only its draft is stored, so the APIs that use it stay stopped";
            Err(AdminError::precondition(
                ErrorCode::AssetNotDeployable,
                message,
            ))
        }
    }
}

fn still_in_use(error: AdminError) -> AdminError {
    match error {
        AdminError::FailedPrecondition {
            code: code @ ErrorCode::AssetInUse,
            message,
            ..
        } => {
            let message = format!(
                "Gravitee no longer runs it, but it stays here until no API has a step with it ({message}): remove those steps, and run again"
            );
            AdminError::precondition(code, message)
        }
        other => other,
    }
}

/// Fails unless edges have every asset among `needs`. One that was edited here is not deployed when Gravitee deploys it.
pub(super) fn require_deployed(cx: &Context<'_>, needs: &[ItemKey]) -> Result<(), AdminError> {
    for key in needs.iter().filter(|key| key.kind.is_asset()) {
        if !is_deployed(cx, key)? {
            let message =
                format!("it needs the {key}, which is not deployed: deploy that, and run again");
            return Err(AdminError::precondition(
                ErrorCode::ApiNotDeployable,
                message,
            ));
        }
    }
    Ok(())
}

fn is_deployed(cx: &Context<'_>, key: &ItemKey) -> Result<bool, AdminError> {
    Ok(find(cx, key)?.is_some_and(|stored| stored.value.is_deployed))
}

pub(super) fn find(
    cx: &Context<'_>,
    key: &ItemKey,
) -> Result<Option<Resource<AssetRecord>>, AdminError> {
    Ok(stored_kind(kind_of(key)).get(&cx.after, cx.environment, id_of(key))?)
}

fn kind_of(asset: &ItemKey) -> AssetKind {
    match asset.kind {
        ItemKind::Dictionary => AssetKind::Dictionary,
        ItemKind::Organization => AssetKind::Organization,
        _ => AssetKind::SharedPolicyGroup,
    }
}

fn id_of(asset: &ItemKey) -> &str {
    if asset.kind == ItemKind::Organization {
        ORGANIZATION_ID
    } else {
        &asset.id
    }
}
