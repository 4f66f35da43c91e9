//! Names the deployed steps that may admit more than their authors expect.

use tidegate_control_admin_apis::assets::steps_to_review;
use tidegate_control_admin_core::AdminError;
use tidegate_model::FindingCode;
use tidegate_proto::admin::v1::{Finding, finding::Severity};
use tidegate_state::{StateReader, query};

use super::doctor::{finding, names};

pub(super) fn check(state: &dyn StateReader) -> Result<[Option<Finding>; 1], AdminError> {
    let mut steps = Vec::new();
    for environment in query::environments(state, None, query::PAGE_MAX)?.items {
        let environment = environment.value.id;
        let found = steps_to_review(state, &environment)?;
        steps.extend(found.iter().map(|step| format!("{environment}/{step}")));
    }
    let names = names(steps.iter().map(String::as_str));
    let message = format!("these steps may admit more than intended: {names}");
    let remedy = "run `tidegate lint` on each step's file, and follow the warning";
    Ok([(!steps.is_empty()).then(|| {
        finding(
            Severity::Warning,
            FindingCode::StepNeedsReview,
            message,
            remedy,
        )
    })])
}
