//! Assigns IDs to an API and its plans.

use std::collections::BTreeSet;

use serde_json::Value;
use tidegate_control_admin_core::definition::{PlanStage, plan_id, text};
use tidegate_model::{Notice, NoticeCode, document::entry_key};
use tidegate_state::ApiId;

/// Sets the ID of `document` to `api_id` and gives every plan an ID that is unique in the
/// environment.
///
/// A plan without an ID takes that of its match among the `stored` plans, so that applying a
/// document is idempotent. Plans are matched by cross ID, then by key in a Kubernetes manifest,
/// then by name. A plan ID for which `taken` is true is moved to `crossId` and replaced, with the
/// ID of the `stored` plan that has that cross ID if there is one. `new_id` generates fresh IDs.
pub fn assign_ids(
    document: &mut Value,
    api_id: &ApiId,
    stored: &[Value],
    taken: &dyn Fn(&str) -> bool,
    new_id: &mut dyn FnMut() -> String,
) -> Vec<Notice> {
    let mut notices = Vec::new();
    if let Value::Object(fields) = document {
        fields.insert("id".to_owned(), Value::from(api_id.as_str()));
    }
    let Some(plans) = document.get_mut("plans").and_then(Value::as_array_mut) else {
        return notices;
    };
    let mut used: BTreeSet<String> = plans
        .iter()
        .filter_map(plan_id)
        .filter(|id| !taken(id))
        .map(str::to_owned)
        .collect();
    let cross_ids = plans.iter().filter_map(|plan| text(plan, "crossId"));
    let cross_ids: BTreeSet<String> = cross_ids.map(str::to_owned).collect();
    for (index, plan) in plans.iter_mut().enumerate() {
        let given = plan_id(plan).map(str::to_owned);
        if given.as_deref().is_some_and(|id| !taken(id)) {
            continue;
        }
        let stored_plan = find_stored_plan(plan, stored, &used, &cross_ids);
        let id = stored_plan
            .and_then(plan_id)
            .map_or_else(&mut *new_id, str::to_owned);
        used.insert(id.clone());
        let Value::Object(fields) = plan else {
            continue;
        };
        if let Some(given) = given {
            notices.push(Notice::new(
                NoticeCode::RenamedId,
                format!("plans[{index}].id"),
                format!(
                    "plan id {given:?} belongs to another API; this plan has {id:?} and keeps the \
                     old one as crossId"
                ),
            ));
            fields.insert("crossId".to_owned(), Value::from(given));
        }
        fields.insert("id".to_owned(), Value::from(id));
    }
    notices
}

/// Finds the stored plan that corresponds to `plan`, among those whose IDs are not `used`.
/// `cross_ids` are those of all plans of the document.
fn find_stored_plan<'a>(
    plan: &Value,
    stored: &'a [Value],
    used: &BTreeSet<String>,
    cross_ids: &BTreeSet<String>,
) -> Option<&'a Value> {
    let is_closed = |plan: &Value| PlanStage::of(plan) == PlanStage::Closed;
    let best = |matches: &dyn Fn(&Value) -> bool| {
        let free = stored.iter();
        let free = free.filter(|other| plan_id(other).is_some_and(|id| !used.contains(id)));
        // A closed plan and its successor often have the same name.
        free.filter(|other| matches(other)).min_by_key(|other| {
            let security = |plan: &Value| plan.pointer("/security/type").cloned();
            (
                security(other) != security(plan),
                is_closed(other) != is_closed(plan),
            )
        })
    };
    if let Some(taken_id) = plan_id(plan) {
        return best(&|other| text(other, "crossId") == Some(taken_id));
    }
    let cross_id = text(plan, "crossId");
    // A plan that took the name of a renamed one must not take its subscribers too.
    let is_unclaimed = |other: &Value| {
        !identities(other)
            .iter()
            .flatten()
            .any(|id| cross_ids.contains(*id))
    };
    // Kubernetes manifests identify plans by key, which survives a rename.
    let (key, name) = (entry_key(plan), text(plan, "name"));
    best(&|other| cross_id.is_some() && identities(other).contains(&cross_id))
        .or_else(|| best(&|other| key.is_some() && entry_key(other) == key && is_unclaimed(other)))
        .or_else(|| {
            best(&|other| name.is_some() && text(other, "name") == name && is_unclaimed(other))
        })
}

/// Returns the cross IDs that refer to a plan. A copy has the ID of its original as cross ID.
fn identities(plan: &Value) -> [Option<&str>; 2] {
    [text(plan, "crossId"), plan_id(plan)]
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_control_admin_core::definition::plans_of;

    use super::*;

    #[test]
    fn plan_without_id_reuses_stored_id() {
        let stored = json!({"plans": [{"id": "old", "name": "one"}]});
        let mut document = json!({"plans": [{"name": "one"}, {"name": "two"}]});
        let mut next = 0;
        let notices = assign_ids(
            &mut document,
            &"a".into(),
            plans_of(&stored),
            &|_| false,
            &mut || {
                next += 1;
                format!("new-{next}")
            },
        );
        assert!(notices.is_empty());
        assert_eq!(document["id"], "a");
        assert_eq!(document["plans"][0]["id"], "old");
        assert_eq!(document["plans"][1]["id"], "new-1");
    }

    #[test]
    fn taken_plan_id_is_replaced_stably() {
        let document = json!({"plans": [{"id": "shared", "name": "one"}]});
        let taken = |id: &str| id == "shared";
        let mut first = document.clone();
        let notices = assign_ids(&mut first, &"a".into(), &[], &taken, &mut || {
            "fresh".to_owned()
        });
        assert_eq!(notices.len(), 1);
        assert_eq!(notices[0].path, "plans[0].id");
        assert_eq!(first["plans"][0]["id"], "fresh");
        assert_eq!(first["plans"][0]["crossId"], "shared");
        let mut second = document;
        assign_ids(
            &mut second,
            &"a".into(),
            plans_of(&first),
            &taken,
            &mut || unreachable!(),
        );
        assert_eq!(first, second);
    }

    #[test]
    fn cross_id_wins_over_the_name_of_an_earlier_plan() {
        let copy = json!({"id": "old", "crossId": "x", "name": "Gold"});
        let original = json!({"id": "x", "name": "Gold"});
        for stored in [copy, original] {
            let mut document = json!({"plans": [
                {"crossId": "y", "name": "Gold"},
                {"crossId": "x", "name": "Legacy"},
            ]});
            let id = stored["id"].clone();
            assign_ids(
                &mut document,
                &"a".into(),
                &[stored],
                &|_| false,
                &mut || "new".to_owned(),
            );
            assert_eq!(document["plans"][0]["id"], "new");
            assert_eq!(document["plans"][1]["id"], id);
        }
    }
}
