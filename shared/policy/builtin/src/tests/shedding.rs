//! Tests that policies report work that is shed in the standard way.

use serde_json::json;
use tidegate_policy::{
    CallError, Phase,
    budget::{OVERLOADED_KEY, Resource, Shed},
};

use crate::testing::{exchange, failure, fakes::FakeHttp, run_with, services};

#[test]
fn a_call_that_is_shed_fails_with_503() {
    let mut services = services();
    services.http = FakeHttp::failing(CallError::Overloaded(Shed(Resource::Memory)));
    for (policy, configuration) in [
        ("policy-http-callout", json!({"url": "http://a"})),
        ("external-auth", json!({"target": "http://a"})),
        (
            "javascript",
            json!({"onRequestScript": "httpClient.get('http://a').waitForComplete()"}),
        ),
        ("oas-validation", json!({"sourceUrl": "http://a"})),
        (
            "aws-lambda",
            json!({"accessKey": "a", "secretKey": "s", "function": "f"}),
        ),
    ] {
        let failure = failure(run_with(
            policy,
            &configuration,
            Phase::Request,
            &mut exchange(),
            &services,
        ));
        assert_eq!(failure.status, 503, "{policy}");
        assert_eq!(failure.key.as_deref(), Some(OVERLOADED_KEY), "{policy}");
    }
}

#[test]
fn a_background_call_that_is_shed_is_counted_for_its_api() {
    let services = services().for_api("shop");
    let callout = json!({"url": "http://a", "fireAndForget": true});
    let outcome = run_with(
        "policy-http-callout",
        &callout,
        Phase::Request,
        &mut exchange(),
        &services,
    );
    assert!(outcome.is_continue());
    assert_eq!(services.shares.shed_count(Resource::BackgroundTasks), 1);
}
