//! Says what a draft loses when it is reset to an earlier deployment.

use serde_json::{Map, Value};
use tidegate_control_admin_core::definition::{PlanStage, plan_id, plan_name, plans_of};
use tidegate_model::{Notice, NoticeCode, deployed_part::deployed_part, deployment::differences};

/// Paths that one notice names.
const PATHS_MAX: usize = 10;

/// `newest` is the definition of the last deployment, and `restored` the draft after the reset.
pub(super) fn notices(newest: &Value, draft: &Value, restored: &Value) -> Vec<Notice> {
    let is_staged = |plan: &&Value| {
        PlanStage::of(plan).is_live()
            && find(restored, plan).map(PlanStage::of) == Some(PlanStage::Staging)
    };
    let staged = plans_of(draft).iter().filter(is_staged).map(|plan| {
        let message = format!(
            "plan {:?} is not deployed, and returns to staging",
            plan_name(plan)
        );
        Notice::new(NoticeCode::DraftChangesLost, "", message)
    });
    staged
        .chain(lost_changes(
            newest,
            &deployed_part(draft),
            &deployed_part(restored),
        ))
        .collect()
}

fn lost_changes(newest: &Value, draft: &Value, restored: &Value) -> Option<Notice> {
    // Plans that come or go have notices of their own, and would shift the positions of the others.
    let kept: Vec<_> = plans_of(draft)
        .iter()
        .filter(|plan| find(restored, plan).is_some())
        .collect();
    let comparable = |document: &Value| {
        let plans = kept
            .iter()
            .filter_map(|plan| Some((plan_name(plan).to_owned(), find(document, plan)?.clone())));
        let mut fields = document.as_object().cloned().unwrap_or_default();
        fields.insert("plans".to_owned(), plans.collect::<Map<_, _>>().into());
        Value::Object(fields)
    };
    let (draft, newest, restored) = (comparable(draft), comparable(newest), comparable(restored));
    let lost = differences(&newest, &draft);
    let reset = differences(&draft, &restored);
    let overlaps = |path: &str| {
        reset
            .iter()
            .any(|other| path.starts_with(&other.path) || other.path.starts_with(path))
    };
    let mut paths: Vec<_> = lost
        .into_iter()
        .map(|one| one.path)
        .filter(|path| overlaps(path))
        .take(PATHS_MAX + 1)
        .collect();
    if let Some(last) = paths.get_mut(PATHS_MAX) {
        "and more".clone_into(last);
    }
    let message = format!(
        "changes of the draft that were never deployed are lost: {}",
        paths.join(", ")
    );
    (!paths.is_empty()).then(|| Notice::new(NoticeCode::DraftChangesLost, "", message))
}

fn find<'a>(document: &'a Value, plan: &Value) -> Option<&'a Value> {
    plans_of(document)
        .iter()
        .find(|other| plan_id(other) == plan_id(plan))
}
