//! Finds deployed APIs that run a shared step which cannot work there.

use tidegate_control_admin_apis::assets::apis_with_misplaced_steps;
use tidegate_control_admin_core::AdminError;
use tidegate_model::FindingCode;
use tidegate_proto::admin::v1::{Finding, finding::Severity};
use tidegate_state::{StateReader, query};

use super::doctor::{finding, names};

pub(super) fn check(state: &dyn StateReader) -> Result<[Option<Finding>; 1], AdminError> {
    let mut apis = Vec::new();
    for environment in query::environments(state, None, query::PAGE_MAX)?.items {
        let environment = environment.value.id;
        apis.extend(
            apis_with_misplaced_steps(state, &environment)?
                .iter()
                .map(|name| format!("{environment}/{name}")),
        );
    }
    let names = names(apis.iter().map(String::as_str));
    let message = format!(
        "a step of a shared policy group or of the organisation cannot work in these APIs: {names}"
    );
    let remedy = "run `tidegate diff` on each API's file, whose warnings name the step";
    Ok([(!apis.is_empty()).then(|| {
        finding(
            Severity::Warning,
            FindingCode::StepMisplaced,
            message,
            remedy,
        )
    })])
}
