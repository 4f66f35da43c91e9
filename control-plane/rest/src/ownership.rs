//! Fields of an API that follow from its members and its review, not from its stored document.

use serde_json::{Value, json};
use tidegate_proto::admin::v1::{self as proto, MemberKind};
use tidegate_wire::problem::Problem;

use crate::definition::{Fields, ManagementDocument};

/// Returns the definition of an API with its current primary owner, groups and review state.
pub(crate) fn shown_fields(api: &proto::Api) -> Result<Fields, Problem> {
    let mut fields = ManagementDocument::of(&api.document)?.api;
    fields.extend(derived_fields(api));
    if !api.groups.is_empty() {
        // The document may list groups that do not exist here.
        let stored = fields.get("groups").and_then(Value::as_array);
        let mut groups = stored.cloned().unwrap_or_default();
        for name in &api.groups {
            if !groups.iter().any(|listed| listed == name) {
                groups.push(name.as_str().into());
            }
        }
        fields.insert("groups".to_owned(), groups.into());
    }
    Ok(fields)
}

/// Resets the derived fields of an update to their stored values. Otherwise sending a response back would change the
/// draft, and withdraw its acceptance.
pub(crate) fn reset_derived_fields(update: &mut Fields, api: &proto::Api) -> Result<(), Problem> {
    let mut stored = ManagementDocument::of(&api.document)?.api;
    for (name, _) in derived_fields(api) {
        match stored.remove(&name) {
            Some(value) => update.insert(name, value),
            None => update.shift_remove(&name),
        };
    }
    Ok(())
}

fn derived_fields(api: &proto::Api) -> Fields {
    let mut fields = Fields::new();
    if let Some(owner) = api.primary_owner.as_ref().and_then(primary_owner) {
        fields.insert("primaryOwner".to_owned(), owner);
    }
    if !api.review_state.is_empty() {
        fields.insert("workflowState".to_owned(), api.review_state.as_str().into());
    }
    fields
}

/// Returns the JSON of a primary owner, unless only administrators own the object.
pub(crate) fn primary_owner(owner: &proto::MemberRef) -> Option<Value> {
    let kind = match owner.kind() {
        MemberKind::User => "USER",
        MemberKind::Group => "GROUP",
        MemberKind::Administrator | MemberKind::Unspecified => return None,
    };
    Some(json!({"id": owner.name, "displayName": display_name(owner), "type": kind}))
}

/// Returns the display name of a member, or else its name.
pub(crate) fn display_name(member: &proto::MemberRef) -> &str {
    match member.display_name.as_str() {
        "" => &member.name,
        name => name,
    }
}
