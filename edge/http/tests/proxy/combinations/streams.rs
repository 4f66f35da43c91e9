//! A step that reads no body holds back no stream, and neither does failover.

use std::time::Duration;

use serde_json::json;
use tidegate_policy::{BodyUse, CompileContext, Phase};

use super::{
    api_type::ApiType,
    deployment::{Case, Deployment, Place},
    example::{Example, assert_for_all, assert_found},
    stream_run::{Protocol, streaming_endpoint},
};

/// Only a stream that is held back waits so long.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Whether the compiled example asks for a whole HTTP body.
fn needs_body(example: &Example, phase: Phase) -> bool {
    let ctx = CompileContext {
        phase,
        environment: "default",
        api: "shop",
        files: None,
        has_strict_conditions: false,
        is_kafka: false,
    };
    let needs = example
        .policy
        .compile(&example.step["configuration"], &ctx)
        .unwrap()
        .needs;
    !phase.is_per_message() && (needs.request_content || needs.response_content)
}

fn contradictions(example: &Example) -> Vec<String> {
    let declaration = &example.declaration;
    let reads = declaration
        .phases
        .iter()
        .any(|&phase| needs_body(example, phase));
    match (declaration.body, reads) {
        (BodyUse::Streams, true) => {
            vec!["declares `Streams`, but its example needs a body".to_owned()]
        }
        (BodyUse::Reads, false) => {
            vec!["declares `Reads`, but its example needs no body".to_owned()]
        }
        (BodyUse::Streams, false) | (BodyUse::Reads, true) | (BodyUse::Configurable, _) => {
            Vec::new()
        }
    }
}

fn held_streams(example: &Example, place: Place, timeout: Duration) -> Vec<String> {
    let (declaration, good) = (&example.declaration, &example.inputs.good);
    if example.inputs.never_forwards.is_some() || !example.is_supported() {
        return Vec::new();
    }
    let mut phases = declaration.phases.to_vec();
    phases.retain(|&phase| match declaration.body {
        BodyUse::Streams => true,
        // Only a step of the request leaves the events as they are.
        BodyUse::Configurable => phase == Phase::Request && !needs_body(example, phase),
        BodyUse::Reads => false,
    });
    let (endpoint, mut faults) = (streaming_endpoint(), Vec::new());
    for api_type in ApiType::all() {
        // These serve only their own paths.
        if good.path.is_some() && matches!(api_type, ApiType::Llm | ApiType::Mcp) {
            continue;
        }
        // The backends of a rule replace the named endpoints of its API.
        if api_type == ApiType::Route && example.step.to_string().contains("#endpoints[") {
            continue;
        }
        for &phase in phases
            .iter()
            .filter(|&&phase| api_type.runs(declaration, phase))
        {
            for &protocol in Protocol::of(api_type) {
                let (case, input) = (
                    Case {
                        api_type,
                        phase,
                        place,
                    },
                    protocol.opening(api_type, good),
                );
                let deployment = Deployment::new(example, case, &input);
                if let Err(error) = deployment.first_event(protocol, &endpoint, timeout) {
                    faults.push(format!("{case}: {protocol:?}: {error:#}"));
                }
            }
        }
    }
    faults
}

#[test]
fn every_policy_that_reads_no_body_passes_the_first_event() {
    assert_for_all(|example| held_streams(example, Place::Api, TIMEOUT));
}

#[test]
fn failover_passes_the_first_event() {
    for (policy, place) in [
        ("retry", Place::Nowhere),
        ("retry", Place::Group),
        ("cache", Place::Group),
    ] {
        let mut example = Example::of(policy);
        example.declaration.body = BodyUse::Streams;
        example.inputs.api["failover"] = json!({"enabled": true, "slowCallDuration": 20_000});
        assert_eq!(held_streams(&example, place, TIMEOUT), [""; 0], "{policy}");
    }
}

#[test]
fn a_step_that_does_not_apply_to_a_stream_passes_the_first_event() {
    for (policy, condition) in [
        ("json-validation", "{#request.pathInfo == '/other'}"),
        ("json-threat-protection", ""),
    ] {
        let mut example = Example::of(policy);
        example.declaration.body = BodyUse::Streams;
        example.step["condition"] = json!(condition);
        for place in [Place::Api, Place::Group] {
            assert_eq!(held_streams(&example, place, TIMEOUT), [""; 0], "{policy}");
        }
    }
}

#[test]
fn every_declared_use_of_the_body_agrees_with_the_example() {
    assert_for_all(contradictions);
}

#[test]
fn a_policy_that_wrongly_declares_that_it_streams_is_noticed() {
    let mut example = Example::of("json-validation");
    example.declaration.body = BodyUse::Streams;
    assert_found(&contradictions(&example), "needs a body");
    let faults = held_streams(&example, Place::Api, Duration::from_millis(200));
    assert_found(&faults, "Proxy/Api/request: Grpc: held back");
    assert_found(&faults, "Proxy/Api/response: Sse: held back");
}

#[test]
fn a_handshake_that_is_held_back_is_noticed() {
    let mut example = Example::of("latency");
    example.step["configuration"] = json!({"time": 3, "timeUnit": "SECONDS"});
    let faults = held_streams(&example, Place::Api, Duration::from_millis(100));
    assert_found(&faults, "WebSocket: held back");
}
