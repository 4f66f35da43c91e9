//! Hides the secrets of an API from a caller who may not edit it, and how it is implemented from one who may only see how to call it.

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, document_text, document_text::to_bytes, masks};
use tidegate_control_rights::{Principal, Target};
use tidegate_model::{
    Kind,
    access::{Action, Permission},
    deployed_part::is_management_field,
};
use tidegate_proto::admin::v1::Api;
use tidegate_state::{ApiId, EnvironmentId};

/// Fields of a definition that show how to call an API, and not how it is implemented.
const INTERFACE_FIELDS: &[&str] = &[
    "id",
    "name",
    "apiVersion",
    "definitionVersion",
    "type",
    "tags",
    "tagMatch",
    "deprecation",
    "listeners",
    "plans",
];

const PLAN_FIELDS: &[&str] = &[
    "id",
    "name",
    "description",
    "status",
    "deprecation",
    "mode",
    "validation",
    "order",
    "tags",
    "tagMatch",
    "security",
];

/// Returns an API with as much of its document as the caller may see.
pub(crate) fn redact(
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    api: Api,
) -> Result<Api, AdminError> {
    let target = Target::api(environment, &ApiId::unchecked(&api.id));
    let may_read = principal.may(&target, Permission::GatewayDefinition, Action::Read)?;
    if may_read && masks::sees_secrets(principal, &target)? {
        return Ok(api);
    }
    let mut document: Value = serde_json::from_slice(&api.document).unwrap_or_default();
    if may_read {
        masks::mask(Kind::Api, &mut document);
    } else {
        retain_interface(&mut document);
    }
    let document = to_bytes(&document)?;
    Ok(Api {
        document_text: document_text::of(&document),
        document,
        feed: api.feed.filter(|_| may_read),
        ..api
    })
}

/// Removes endpoints, flows, properties and every other configuration.
fn retain_interface(document: &mut Value) {
    retain(document, |field| {
        INTERFACE_FIELDS.contains(&field)
            || (is_management_field(field) && !["members", "pages", "metadata"].contains(&field))
    });
    for plan in items(document, "plans") {
        retain(plan, |field| PLAN_FIELDS.contains(&field));
        if let Some(security) = plan.get_mut("security") {
            retain(security, |field| field == "type");
        }
    }
    for entrypoint in
        items(document, "listeners").flat_map(|listener| items(listener, "entrypoints"))
    {
        retain(entrypoint, |field| field == "type" || field == "qos");
    }
}

fn retain(object: &mut Value, keeps: impl Fn(&str) -> bool) {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|field, _| keeps(field));
    }
}

fn items<'a>(object: &'a mut Value, field: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    object
        .get_mut(field)
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
}
