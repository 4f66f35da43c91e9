//! A step in a shared policy group has the same verdict and the same result as inline.

use serde_json::json;
use tidegate_model::NoticeCode;
use tidegate_policy::Phase;

use super::{
    api_type::ApiType,
    deployment::{Case, Deployment, Place},
    example::{Example, assert_for_all, assert_found},
};

/// The declared phases that each type of API has, or else its first.
fn cases(example: &Example) -> Vec<Case> {
    let mut cases = Vec::new();
    for api_type in ApiType::all() {
        let mut phases = api_type.phases().to_vec();
        phases.retain(|phase| example.declaration.phases.contains(phase));
        // No group has this phase.
        phases.retain(|phase| *phase != Phase::EntrypointConnect);
        if phases.is_empty() {
            phases.push(api_type.phases()[0]);
        }
        cases.extend(phases.into_iter().map(|phase| Case {
            api_type,
            phase,
            place: Place::Api,
        }));
    }
    cases
}

/// The controls use `alter` to change the deployment that has the group.
fn differences(example: &Example, alter: fn(&mut Deployment<'_>)) -> Vec<String> {
    let (inputs, volatile) = (&example.inputs, example.volatile());
    let (mut faults, mut has_forwarded, mut first) = (Vec::new(), false, None);
    for case in cases(example) {
        let both = |input| {
            let mut grouped = Deployment::new(example, case.at(Place::Group), input);
            alter(&mut grouped);
            [Deployment::new(example, case, input), grouped]
        };
        let [inline, grouped] = both(&inputs.good).map(|deployment| deployment.verdict());
        if inline.warnings() != grouped.warnings() {
            faults.push(format!(
                "{case}: the verdicts differ\ninline: {inline:?}\nin a group: {grouped:?}"
            ));
            continue;
        }
        let is_declared =
            case.api_type.runs(&example.declaration, case.phase) && example.is_supported();
        let agrees = match inline.warnings() {
            Some(warnings) => is_declared || !warnings.is_empty(),
            // A script is for one phase.
            None if inline
                .notices
                .iter()
                .any(|notice| notice.code == NoticeCode::UnusedStep) =>
            {
                true
            }
            None => !is_declared || Deployment::new(example, case, &inputs.good).is_excluded(),
        };
        if !agrees {
            faults.push(format!(
                "{case}: the verdict contradicts the declaration: {inline:?}"
            ));
        }
        if !inline.blockers.is_empty() {
            continue;
        }
        let all = [&inputs.good]
            .into_iter()
            .chain(&inputs.bad)
            .chain(&inputs.other);
        for input in all.filter(|input| input.is_for(case.api_type)) {
            let [inline, grouped] = both(input).map(|deployment| {
                let outcome = deployment.run();
                has_forwarded |= is_declared
                    && outcome.is_forwarded
                    && !outcome.transcript.contains("HTTP/1.1 500");
                volatile.replace_all(&outcome.transcript, "…").into_owned()
            });
            if inline != grouped {
                let line = inline
                    .lines()
                    .zip(grouped.lines())
                    .find(|(one, other)| one != other);
                faults.push(format!("{case}: the results differ at {line:?}\ninline: {inline:?}\nin a group: {grouped:?}"));
            }
            first.get_or_insert(inline);
        }
    }
    // Two equal failures would show little.
    if !has_forwarded && inputs.never_forwards.is_none() && example.is_supported() {
        faults.push(format!(
            "the example forwards nothing: set `good` in {:?}\n{first:?}",
            example.file
        ));
    }
    faults
}

#[test]
fn every_example_is_the_same_inline_and_in_a_group() {
    assert_for_all(|example| differences(example, |_| {}));
}

#[test]
fn a_group_that_does_not_run_is_noticed() {
    for policy in [
        "transform-queryparams",
        "cloud-events",
        "kafka-topic-mapping",
    ] {
        let faults = differences(&Example::of(policy), |grouped| {
            grouped.api["flows"][0][grouped.case.phase.flow_field()][0]["enabled"] = json!(false);
        });
        assert_found(&faults, "the results differ");
    }
}

#[test]
fn a_group_that_is_not_checked_with_its_api_is_noticed() {
    let faults = differences(&Example::of("mcp-acl"), |grouped| {
        grouped.api["flows"] = json!([])
    });
    assert_found(&faults, "Proxy/Api/request: the verdicts differ");
}
