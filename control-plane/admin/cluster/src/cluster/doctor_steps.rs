//! Finds deployed APIs that cannot be deployed again, that run a shared step which cannot work there, that read a missing dictionary, whose topics can move,
//! whose tenants are ignored, or that may admit more than their authors expect.

use tidegate_control_admin_apis::assets::{
    apis_with_misplaced_steps, missing_dictionaries, steps_to_review, undeployable_definitions,
};
use tidegate_control_admin_kafka::apis_with_movable_topics;
use tidegate_model::FindingCode;
use tidegate_proto::admin::v1::{Finding, finding::Severity};
use tidegate_state::query;

use super::doctor::{CheckContext, CheckResult, listing, warning};

pub(super) fn check(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let state = context.state;
    let mut misplaced = Vec::new();
    let mut reads = Vec::new();
    let mut movable = Vec::new();
    let mut to_review = Vec::new();
    let mut undeployable = Vec::new();
    for environment in query::environments(state, None, query::PAGE_MAX)?.items {
        let environment = &environment.value.id;
        let qualified = |name: &String| format!("{environment}/{name}");
        misplaced.extend(
            apis_with_misplaced_steps(state, environment)?
                .iter()
                .map(qualified),
        );
        reads.extend(missing_dictionaries(state, environment)?);
        movable.extend(
            apis_with_movable_topics(state, environment)?
                .iter()
                .map(qualified),
        );
        to_review.extend(steps_to_review(state, environment)?.iter().map(qualified));
        undeployable.extend(
            undeployable_definitions(state, environment)?
                .iter()
                .map(qualified),
        );
    }
    found.extend(listing(
        Severity::Error,
        FindingCode::NotDeployable,
        "these definitions keep running, but their next deployment is rejected",
        undeployable,
        "run `tidegate export --all DIR --format v2` and `tidegate lint --strict -f DIR`, and correct the fields that it names",
    ));
    found.extend(warning(
        FindingCode::StepMisplaced,
        "a step of a shared policy group or of the organisation cannot work in these APIs",
        misplaced,
        "run `tidegate diff` on each API's file, whose warnings name the step",
    ));
    found.extend(warning(
        FindingCode::DictionaryMissing,
        "expressions read what is not deployed",
        reads,
        "deploy the dictionary with that entry, or correct the expression",
    ));
    found.extend(listing(
        Severity::Notice,
        FindingCode::TopicsCanMove,
        "the topics of these APIs can move without a deployment",
        movable,
        "before such a value changes, stop consumers without a group, and reset their offsets",
    ));
    found.extend(warning(
        FindingCode::StepNeedsReview,
        "these steps may admit more than intended",
        to_review,
        "run `tidegate lint` on each step's file, and follow the warning",
    ));
    Ok(())
}
