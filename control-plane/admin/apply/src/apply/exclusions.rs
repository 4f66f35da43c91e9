//! Finds the plans that exclude a group which does not exist.

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, definition::plans_of};
use tidegate_control_rights::{GROUPS, is_uuid, unknown_name_effect};
use tidegate_model::{
    Notice, NoticeCode, Violation, api::PlanStatus, check_name, lenient::Lenient as _,
    lenient_structs,
};
use tidegate_state::{Collection as _, EnvironmentId, StateReader};

lenient_structs! {
    struct Plan<'a> {
        status: &'a str = "status",
        excluded_groups: Vec<&'a str> = "excludedGroups",
    }
}

/// Adds a violation for each name of such a group, which would exclude no one, unless the version `tolerated` has it too.
/// Returns a warning for those, and for each unknown ID, which excludes everyone.
pub(super) fn unknown_groups(
    state: &dyn StateReader,
    document: &Value,
    tolerated: Option<&Value>,
    violations: &mut Vec<Violation>,
) -> Result<Vec<Notice>, AdminError> {
    // REST sends the whole API for any change, such as closing a plan, which a stored name must not prevent.
    let stored = tolerated.into_iter().flat_map(plans_of).map(Plan::of);
    let stored: Vec<_> = stored.flat_map(|plan| plan.excluded_groups).collect();
    let mut notices = Vec::new();
    let plans = plans_of(document).iter().map(Plan::of).enumerate();
    for (index, plan) in plans.filter(|(_, plan)| plan.status != PlanStatus::Closed.as_str()) {
        for (position, name) in plan.excluded_groups.into_iter().enumerate() {
            let id = name.to_lowercase();
            if check_name(&id).is_ok() && GROUPS.get(state, EnvironmentId::NONE, &id)?.is_some() {
                continue;
            }
            let path = format!("plans[{index}].excludedGroups[{position}]");
            if is_uuid(name) || stored.contains(&name) {
                let effect = unknown_name_effect(name, true);
                notices.push(Notice::new(NoticeCode::UnknownAccess, path, effect));
            } else {
                let expected = "the name of a group that exists";
                violations.push(Violation::new(path, format!("{name:?}"), expected));
            }
        }
    }
    Ok(notices)
}
