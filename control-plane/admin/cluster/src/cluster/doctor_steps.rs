//! Finds deployed APIs that run a shared step which cannot work there, or that read a missing dictionary.

use tidegate_control_admin_apis::assets::{apis_with_misplaced_steps, missing_dictionaries};
use tidegate_control_admin_core::AdminError;
use tidegate_model::FindingCode;
use tidegate_proto::admin::v1::{Finding, finding::Severity};
use tidegate_state::{StateReader, query};

use super::doctor::{finding, names};

pub(super) fn check(state: &dyn StateReader) -> Result<[Option<Finding>; 2], AdminError> {
    let (mut apis, mut reads) = (Vec::new(), Vec::new());
    for environment in query::environments(state, None, query::PAGE_MAX)?.items {
        let environment = environment.value.id;
        reads.extend(missing_dictionaries(state, &environment)?);
        apis.extend(
            apis_with_misplaced_steps(state, &environment)?
                .iter()
                .map(|name| format!("{environment}/{name}")),
        );
    }
    let warning = |code, found: Vec<String>, what: &str, remedy: &'static str| {
        let message = format!("{what}: {}", names(found.iter().map(String::as_str)));
        (!found.is_empty()).then(|| finding(Severity::Warning, code, message, remedy))
    };
    Ok([
        warning(
            FindingCode::StepMisplaced,
            apis,
            "a step of a shared policy group or of the organisation cannot work in these APIs",
            "run `tidegate diff` on each API's file, whose warnings name the step",
        ),
        warning(
            FindingCode::DictionaryMissing,
            reads,
            "expressions read what is not deployed",
            "deploy the dictionary with that entry, or correct the expression",
        ),
    ])
}
