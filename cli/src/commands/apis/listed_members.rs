//! Writes the members that an API's manifest has granted back into its export.

use serde_json::{Value, json};
use tidegate_proto::admin::v1::{MemberKind, Target, TargetKind};

use crate::{
    args::Global,
    commands::users::members,
    failure::{Failure, if_permitted},
};

/// Adds them to the `members` and `groups` of a canonical document. Applying a manifest without them would end their memberships.
pub(super) async fn add(global: &Global, api: &str, canonical: &mut Value) -> Result<(), Failure> {
    let target = Target {
        kind: TargetKind::Api.into(),
        environment: global.environment.clone(),
        id: api.to_owned(),
        name: String::new(),
    };
    let listed = if_permitted(members::list(global, Some(target), None).await)?;
    let granted = listed
        .into_iter()
        .flatten()
        .filter(|membership| membership.is_in_definition);
    for membership in granted {
        let member = membership.member.unwrap_or_default();
        if member.kind() == MemberKind::Group {
            push(canonical, "groups", member.name.into());
            continue;
        }
        for role in membership.roles {
            push(
                canonical,
                "members",
                json!({"sourceId": member.name, "role": role}),
            );
        }
    }
    Ok(())
}

fn push(canonical: &mut Value, field: &str, entry: Value) {
    match &mut canonical[field] {
        Value::Array(entries) => entries.push(entry),
        absent => *absent = Value::Array(vec![entry]),
    }
}
