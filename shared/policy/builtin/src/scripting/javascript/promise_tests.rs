//! The asynchronous work of a script counts, or its step fails.

use std::sync::Arc;

use serde_json::json;
use tidegate_policy::{Outcome, Phase};

use super::{FAILURE_KEY, tests::Ticking};
use crate::testing::{
    exchange, failure, fakes::FakeHttp, message_exchange, run, run_with, services,
};

const DENY: &str = "var deny = () => { result.state = State.FAILURE; result.code = 403; };";

fn status(outcome: Outcome) -> u16 {
    match outcome {
        Outcome::Continue => 200,
        other => failure(other).status.as_u16(),
    }
}

#[test]
fn a_denial_after_an_await_counts_in_every_phase_and_form() {
    let script = format!("{DENY} (async () => {{ await null; deny(); }})()");
    for (phases, fields) in [
        (
            [Phase::Request, Phase::MessageRequest],
            ["script", "onRequestScript", "onRequestContentScript"],
        ),
        (
            [Phase::Response, Phase::MessageResponse],
            ["script", "onResponseScript", "onResponseContentScript"],
        ),
    ] {
        for field in fields {
            for (phase, mut exchange) in phases
                .into_iter()
                .zip([exchange(), message_exchange(b"a", &[])])
            {
                let outcome = run("javascript", &json!({field: script}), phase, &mut exchange);
                assert_eq!(status(outcome), 403, "{field} {phase:?}");
            }
        }
    }
}

#[test]
fn no_work_is_left_undone() {
    let mut wrong = Vec::new();
    for (script, expected) in [
        ("Promise.resolve().then(() => 1).then(deny); 0", 403),
        ("queueMicrotask(deny)", 403),
        ("import('a').catch(deny); 0", 403),
        (
            "(async () => { for await (var x of (async function* () { yield 1 })()) deny() })()",
            403,
        ),
        (
            "(async () => { await null; if (httpClient.get('http://a.test').response.status == 401) deny() })()",
            403,
        ),
        (
            "var get = () => new Promise((done) => httpClient.get('http://a.test', done)); get().then(get).then(deny)",
            403,
        ),
        (
            "httpClient.get('http://a.test', async () => { await null; deny() })",
            403,
        ),
        // No word of these two keeps them from a reused engine.
        ("Array['fromAsync']([1]).then(deny); 0", 403),
        ("Array['fromAsync']({get length() { throw 1 }}); 0", 500),
        ("(async () => { null.a })(); 0", 500),
        ("(async () => { await null; throw 1 })(); 0", 500),
        ("queueMicrotask(() => { throw 1 })", 500),
        (
            "(async () => { await new Promise(() => {}); deny() })(); 0",
            500,
        ),
        ("(async () => { await {then() {}}; deny() })(); 0", 500),
        ("result.state = State.FAILED", 500),
        (
            "(async () => { try { await Promise.reject(1) } catch (error) {} })()",
            200,
        ),
        (
            "var early = Promise.reject(1); queueMicrotask(() => early.catch(() => {}))",
            200,
        ),
        (
            "Promise.allSettled([Promise.reject(1), Promise.any([Promise.reject(2), 3])]).finally(() => {})",
            200,
        ),
    ] {
        let mut services = services();
        services.http = FakeHttp::responding(401, &[], "");
        let step = json!({"script": format!("{DENY} {script}")});
        let found = status(run_with(
            "javascript",
            &step,
            Phase::Request,
            &mut exchange(),
            &services,
        ));
        wrong.extend((found != expected).then_some((script, found)));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn jobs_share_the_time_of_their_run() {
    let mut services = services();
    services.time_and_random = Arc::new(Ticking::default());
    for script in [
        "(async () => { for (;;) await null })()",
        "var again = () => queueMicrotask(again); again()",
        "new Promise(() => { for (;;); }).catch(() => {})",
    ] {
        let outcome = run_with(
            "javascript",
            &json!({"script": script}),
            Phase::Request,
            &mut exchange(),
            &services,
        );
        assert_eq!(
            failure(outcome).key.as_deref(),
            Some(FAILURE_KEY),
            "{script}"
        );
    }
}

#[test]
fn the_result_of_a_promise_replaces_the_body() {
    let mut exchange = exchange();
    let step = json!({"onRequestContentScript": "(async () => await 'later')()"});
    assert!(run("javascript", &step, Phase::Request, &mut exchange).is_continue());
    assert_eq!(exchange.request.content.bytes().unwrap(), "later");
}
