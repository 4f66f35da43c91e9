//! The manifest of a specification of any kind.

use serde_json::{Value, json};
use tidegate_control_admin_core::managers::Manager;
use tidegate_model::{AssetKind, Notice, NoticeCode, Violation, document::API_VERSION};

use super::{api, application, asset, group};
use crate::{
    json::{is_unset, take},
    object::{ObjectKind, ObjectRef},
};

/// Fields that Tidegate has no feature for.
const IGNORED: &[&str] = &[
    "allowedInApiProducts",
    "allowMultiJwtOauth2Subscriptions",
    "consoleNotification",
    "consoleNotificationConfiguration",
];
/// Fields that identify the object, or that another step applies.
const NOT_IN_MANIFEST: &[&str] = &[
    "hrid",
    "id",
    "members",
    "groups",
    "primaryOwner",
    "notifyMembers",
    "origin",
    "contextRef",
    "deployed",
];

/// What `apply` gets.
pub(crate) struct Converted {
    pub manifest: Value,
    pub deploys: bool,
    pub notices: Vec<Notice>,
}

/// `alias` is that of the stored object. Promotions, flows and expressions refer to it, so it stays by default.
pub(crate) fn to_manifest(
    named: &ObjectRef,
    specification: &Value,
    manager: Manager,
    alias: Option<&str>,
) -> Result<Converted, Violation> {
    let (mut spec, mut notices, id) = (specification.clone(), Vec::new(), named.id());
    for field in IGNORED {
        if !is_unset(&take(&mut spec, field)) {
            notices.push(Notice::new(
                NoticeCode::LeftOut,
                *field,
                "has no effect in Tidegate",
            ));
        }
    }
    if let Some(fields) = spec.as_object_mut() {
        fields
            .retain(|field, value| !NOT_IN_MANIFEST.contains(&field.as_str()) && !value.is_null());
    }
    let mut metadata = json!({"id": id, "managedBy": manager});
    let (alias, mut deploys) = (alias.unwrap_or(&id), false);
    match named.kind {
        ObjectKind::Api => {
            api::to_definition(&mut spec, alias)?;
            deploys = spec["state"] == "STARTED";
        }
        ObjectKind::Asset(kind) => {
            asset::to_definition(kind, &mut spec, alias);
            if kind == AssetKind::Dictionary && alias != named.hrid {
                let message = format!("expressions read this dictionary by the key {alias:?}");
                notices.push(Notice::new(NoticeCode::DictionaryKey, "hrid", message));
            }
            deploys = specification["deployed"] != false;
        }
        ObjectKind::Application => application::to_definition(&mut spec)?,
        ObjectKind::Group => {
            metadata["name"] = json!(id);
            spec = group::to_definition(specification, &mut notices);
        }
        ObjectKind::Subscription => {
            return Err(Violation::new(
                "kind",
                "subscription",
                "a kind that has manifests",
            ));
        }
    }
    let manifest = json!({"apiVersion": API_VERSION, "kind": named.kind.kind().manifest_kind(), "metadata": metadata, "spec": spec});
    Ok(Converted {
        manifest,
        deploys,
        notices,
    })
}
