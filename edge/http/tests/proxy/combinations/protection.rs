//! A protective step denies its bad requests, or the checks report that it cannot work in its place.

use serde_json::json;
use tidegate_model::NoticeCode;
use tidegate_policy::{ApiTypes, Phase};

use super::{
    api_type::ApiType,
    deployment::{Case, Deployment, Place},
    example::{Example, assert_for_all, assert_found},
};

/// The warnings that say that a step does not run.
const NOT_RUN: [NoticeCode; 3] = [
    NoticeCode::MisplacedStep,
    NoticeCode::NoEffect,
    NoticeCode::UnusedStep,
];

/// The declared phases, also where a type of API lacks them, and the first phase of each type.
fn cases(example: &Example) -> Vec<Case> {
    let (mut cases, declaration) = (Vec::new(), &example.declaration);
    for api_type in ApiType::all() {
        // A response step comes too late to deny a request.
        let mut phases = declaration.phases.to_vec();
        phases.retain(|phase| ![Phase::Response, api_type.phases()[0]].contains(phase));
        phases.push(api_type.phases()[0]);
        for place in [Place::Api, Place::Plan, Place::Organization] {
            // A step of the organisation is meant for those of its APIs that have a declared type.
            if place != Place::Organization
                || ApiType::of(declaration.api_types).contains(&api_type)
                || declaration.api_types == ApiTypes::Kafka
            {
                cases.extend(phases.iter().map(|&phase| Case {
                    api_type,
                    phase,
                    place,
                }));
            }
        }
    }
    cases
}

fn gaps(example: &Example) -> Vec<String> {
    if !example.declaration.protection.is_protective() {
        return Vec::new();
    }
    let (inputs, mut faults) = (&example.inputs, Vec::new());
    if inputs.bad.is_empty() || inputs.bad.iter().any(|bad| bad.reason.is_none()) {
        return vec![format!(
            "a protective policy needs a request that it denies: add `bad: [{{headers: …, body: …, reason: ERROR_KEY}}]` to {:?}",
            example.file
        )];
    }
    let mut is_denied = vec![false; inputs.bad.len()];
    for case in cases(example) {
        let is_declared = case.api_type.runs(&example.declaration, case.phase);
        let verdict = Deployment::new(example, case, &inputs.good).verdict();
        let has_warning = |code| verdict.notices.iter().any(|notice| notice.code == code);
        if !verdict.blockers.is_empty() || NOT_RUN.into_iter().any(has_warning) {
            if is_declared && case.place != Place::Organization {
                faults.push(format!("{case}: declared, but reported: {verdict:?}"));
            }
            continue;
        }
        if !is_declared {
            faults.push(format!("{case}: cannot run, and no check says so"));
            continue;
        }
        let run = |input| Deployment::new(example, case, input).run();
        // An LLM API, for example, rejects XML with or without the step.
        let is_carried = |input| {
            Deployment::new(example, case.at(Place::Nowhere), input)
                .run()
                .is_forwarded
        };
        let all = inputs.bad.iter().enumerate();
        for (index, bad) in all.filter(|(_, bad)| bad.is_for(case.api_type)) {
            let outcome = run(bad);
            if outcome.is_forwarded {
                faults.push(format!(
                    "{case}: bad[{index}] is forwarded\n{:?}",
                    outcome.transcript
                ));
            } else if outcome.transcript.contains(bad.reason.as_ref().unwrap()) {
                is_denied[index] = true;
            } else if is_carried(bad) {
                faults.push(format!(
                    "{case}: bad[{index}] is denied for another reason\n{:?}",
                    outcome.transcript
                ));
            }
        }
        if inputs.never_forwards.is_none() {
            let outcome = run(&inputs.good);
            if !outcome.is_forwarded && is_carried(&inputs.good) {
                faults.push(format!(
                    "{case}: the good request is denied\n{:?}",
                    outcome.transcript
                ));
            }
        }
    }
    if let Some(index) = is_denied.iter().position(|is_denied| !is_denied) {
        faults.push(format!("bad[{index}] is nowhere denied for its reason"));
    }
    faults
}

#[test]
fn every_protective_policy_denies_or_is_reported() {
    assert_for_all(gaps);
}

/// Otherwise a warning about something else, or a broken API, could excuse any step.
#[test]
fn without_a_step_every_api_has_no_warning_and_forwards() {
    let (example, mut faults) = (Example::of("latency"), Vec::new());
    for api_type in ApiType::all() {
        for &phase in api_type.phases() {
            let case = Case {
                api_type,
                phase,
                place: Place::Nowhere,
            };
            let deployment = Deployment::new(&example, case, &example.inputs.good);
            let (verdict, outcome) = (deployment.verdict(), deployment.run());
            if !(verdict.blockers.is_empty() && verdict.notices.is_empty() && outcome.is_forwarded)
            {
                faults.push(format!("{case}: {verdict:?} {}", outcome.transcript));
            }
        }
    }
    assert!(faults.is_empty(), "{faults:#?}");
}

#[test]
fn a_step_that_is_silently_skipped_is_noticed() {
    for (policy, case) in [
        ("token-ratelimit", "Llm/Plan/request"),
        ("message-filtering", "Message/Api/publish"),
        ("kafka-acl", "Kafka/Plan/interact"),
    ] {
        let mut example = Example::of(policy);
        example.step["condition"] = json!("{#api.name == 'another'}");
        assert_found(&gaps(&example), &format!("{case}: bad[0] is forwarded"));
    }
}

#[test]
fn a_step_that_fails_every_request_is_noticed() {
    let mut example = Example::of("token-ratelimit");
    example.step = Example::of("policy-interrupt").step;
    let faults = gaps(&example);
    assert_found(&faults, "denied for another reason");
    assert_found(&faults, "the good request is denied");
    assert_found(&faults, "no check says so");
}

#[test]
fn a_protective_policy_without_a_bad_request_is_noticed() {
    let mut example = Example::of("rbac");
    example.inputs.bad.clear();
    assert_found(&gaps(&example), "rbac/combinations.yaml");
}
