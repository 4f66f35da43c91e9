//! The organisation, and the category, dictionary and shared policy groups that every installation has.

use serde_json::{Value, json};

use super::{
    json::{date, merged},
    steps::{add_header, flow_v2, groovy},
};
use crate::gravitee::{
    id::uuid,
    model::{Generated, PAST_MS},
};

pub(super) const CATEGORY_KEY: &str = "online-sales";

pub(crate) struct SharedGroup {
    pub draft: Value,
    /// Oldest first.
    pub history: [Value; 2],
}

/// Returns an `OrganizationEntity`.
pub(crate) fn organization(model: &Generated) -> Value {
    let mut steps = vec![add_header("x-organization", "example")];
    steps.extend(model.has_groovy_flow.then(groovy));
    json!({
        "id": "DEFAULT", "hrids": ["default"], "name": "Default organization",
        "flowMode": "DEFAULT", "flows": [flow_v2(&steps)],
    })
}

/// Returns an `EnvironmentEntity`.
pub(crate) fn environment(id: &str) -> Value {
    json!({"id": id, "hrids": [id.to_lowercase()], "name": id, "organizationId": "DEFAULT"})
}

/// Returns a `CategoryEntity`.
pub(crate) fn category() -> Value {
    json!({
        "id": uuid("category", 0), "key": CATEGORY_KEY, "name": "Online sales",
        "hidden": false, "order": 0, "totalApis": 0, "createdAt": PAST_MS,
    })
}

/// Returns a `DictionaryEntity`. A manual one is `STOPPED` although it is deployed.
pub(crate) fn dictionary() -> Value {
    json!({
        "id": uuid("dictionary", 0), "key": "regions", "name": "Sales regions",
        "type": "MANUAL", "state": "STOPPED", "properties": {"main": "eu"},
        "created_at": PAST_MS - 2000, "updated_at": PAST_MS, "deployed_at": PAST_MS,
    })
}

/// Returns a `DictionaryListItem`, which only counts the properties.
pub(crate) fn listed_dictionary() -> Value {
    merged(dictionary(), json!({"properties": 1}))
}

/// Returns an `EventEntity` from before the dictionary's last deployment.
pub(crate) fn dictionary_undeployment() -> Value {
    json!({
        "id": uuid("event", 0), "type": "UNPUBLISH_DICTIONARY", "environments": ["DEFAULT"],
        "properties": {"dictionary_id": uuid("dictionary", 0)}, "created_at": PAST_MS - 1000,
    })
}

pub(super) fn shared_cross_id(index: usize) -> String {
    uuid("shared/cross", index)
}

/// Returns a group that APIs use and that has undeployed edits, and a group that was undeployed.
pub(crate) fn shared_groups() -> [SharedGroup; 2] {
    let group = |index: usize, version: i64, state: &str, value: &str| {
        let time = date(PAST_MS + 1000 * version);
        json!({
            "id": uuid("shared", index), "crossId": shared_cross_id(index),
            "name": format!("Shared steps {index}"), "version": version, "lifecycleState": state,
            "apiType": "PROXY", "phase": "REQUEST", "steps": [add_header("x-shared", value)],
            "createdAt": date(PAST_MS), "updatedAt": time, "deployedAt": time,
        })
    };
    [
        SharedGroup {
            draft: group(0, 2, "PENDING", "draft"),
            history: [
                group(0, 1, "DEPLOYED", "old"),
                group(0, 2, "DEPLOYED", "deployed"),
            ],
        },
        SharedGroup {
            draft: group(1, 2, "UNDEPLOYED", "old"),
            history: [
                group(1, 1, "DEPLOYED", "old"),
                group(1, 2, "UNDEPLOYED", "old"),
            ],
        },
    ]
}
