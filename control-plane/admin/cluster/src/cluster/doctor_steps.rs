//! Finds deployed APIs that run a shared step which cannot work there, that read a missing dictionary, whose topics can move,
//! whose tenants are ignored, or whose producers get no tags.

use tidegate_control_admin_apis::assets::{
    apis_with_misplaced_steps, apis_with_movable_topics, missing_dictionaries,
};
use tidegate_control_admin_core::AdminError;
use tidegate_model::FindingCode;
use tidegate_proto::admin::v1::{Finding, finding::Severity};
use tidegate_state::{StateReader, query};

use super::doctor::{finding, names};
use crate::tenants::apis_with_ignored_tenants;

pub(super) fn check(state: &dyn StateReader) -> Result<[Option<Finding>; 4], AdminError> {
    let (mut apis, mut reads, mut movable) = (Vec::new(), Vec::new(), Vec::new());
    let mut ignoring = Vec::new();
    for environment in query::environments(state, None, query::PAGE_MAX)?.items {
        let environment = environment.value.id;
        ignoring.extend(apis_with_ignored_tenants(state, &environment)?);
        reads.extend(missing_dictionaries(state, &environment)?);
        let found = apis_with_movable_topics(state, &environment)?;
        movable.extend(found.iter().map(|api| format!("{environment}/{api}")));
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
        warning(
            FindingCode::TenantsIgnored,
            ignoring,
            "edges of all tenants serve these Kafka APIs, whose `tenants` count from their next deployment",
            "check or remove `tenants`, and run `tidegate deploy`",
        ),
        (!movable.is_empty()).then(|| {
            let apis = names(movable.iter().map(String::as_str));
            finding(
                Severity::Notice,
                FindingCode::TopicsCanMove,
                format!("the topics of these APIs can move without a deployment: {apis}"),
                "before such a value changes, stop consumers without a group, and reset their offsets",
            )
        }),
    ])
}
