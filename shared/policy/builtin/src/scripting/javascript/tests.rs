//! Tests for script input, changes and limits.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use futures::executor::block_on;
use serde_json::json;
use tidegate_expression::TimeAndRandom;
use tidegate_policy::{
    Chain, Exchange, Outcome, Phase, Query, ScriptProcessError, ScriptProcesses, Services,
};

use super::engine;
use crate::testing::{
    chain, compile, compile_error, example, exchange, failure, fakes::BusyThreads, run, run_with,
    services,
};

fn on_request(script: &str, exchange: &mut Exchange) -> Outcome {
    let configuration = json!({"onRequestScript": script});
    run("javascript", &configuration, Phase::Request, exchange)
}

#[test]
fn documented_example_changes_headers_attributes_and_body() {
    let configuration = example("javascript");
    let mut exchange = exchange();
    exchange.request.content.set(r#"{"a":1}"#.into());
    let outcome = run("javascript", &configuration, Phase::Request, &mut exchange);
    assert!(outcome.is_continue(), "{outcome:?}");
    assert_eq!(exchange.request.headers["x-seen"], "yes");
    assert_eq!(exchange.attribute("page").to_i64(), Some(2));
    let body = exchange.request.content.bytes().unwrap();
    assert_eq!(body, r#"{"a":1,"tenant":"acme"}"#);
}

#[test]
fn failed_result_fails_exchange() {
    let configuration = example("javascript");
    let mut exchange = exchange();
    exchange.request.headers.clear();
    let failure = failure(run(
        "javascript",
        &configuration,
        Phase::Request,
        &mut exchange,
    ));
    assert_eq!(failure.status, 400);
    assert_eq!(failure.key.as_deref(), Some("NO_TENANT"));
    assert_eq!(failure.message.as_deref(), Some("Who are you?"));
}

#[test]
fn scripts_see_the_exchange() {
    for (script, expected) in [
        ("request.method", "GET"),
        ("request.path", "/shop/items"),
        ("request.pathInfo", "/items"),
        ("request.headers.get('x-TENANT')", "acme"),
        ("request.headers.get('none') === null", "true"),
        ("request.parameters.get('page')[0]", "2"),
        ("context.attributes['set']", "1"),
        ("context.attributes.api", "shop"),
        ("context.attributes['gravitee.attribute.api.name']", "Shop"),
        ("context.attributes.get('none')", "null"),
        ("context.properties()['limit']", "10"),
        ("context.dictionaries()['none'] === undefined", "true"),
        ("request.version", "HTTP_1_1"),
        ("response.status() + response.status", "400"),
        ("print('discarded')", "undefined"),
        ("request.content === null", "true"),
        (
            "typeof require + typeof fetch + typeof std",
            "undefinedundefinedundefined",
        ),
    ] {
        let mut exchange = exchange();
        exchange.attributes.set(&"set".into(), 1.into());
        let script = format!("request.headers.set('x-out', String({script}))");
        let outcome = on_request(&script, &mut exchange);
        assert!(outcome.is_continue(), "{script}: {outcome:?}");
        assert_eq!(exchange.request.headers["x-out"], expected, "{script}");
    }
}

#[test]
fn attributes_keep_their_types_and_can_be_removed() {
    let mut exchange = exchange();
    exchange.attributes.set(&"old".into(), "x".into());
    let script = "context.attributes.list = [1, 'a', {b: true}]; context.removeAttribute('old')";
    assert!(on_request(script, &mut exchange).is_continue());
    let list = exchange.attribute("list").to_text().unwrap();
    assert_eq!(list.as_str(), "1,a,{b=true}");
    assert!(exchange.attribute("old").is_null());
}

#[test]
fn responses_are_changed_in_their_phase() {
    let configuration = json!({
        "onRequestScript": "throw 'not here'",
        "onResponseScript": "response.status = 418; response.headers.add('X-A', '1')",
        "onResponseContentScript": "response.content.toUpperCase()"});
    let mut exchange = exchange();
    exchange.response.content.set("tea".into());
    let outcome = run("javascript", &configuration, Phase::Response, &mut exchange);
    assert!(outcome.is_continue(), "{outcome:?}");
    assert_eq!(exchange.response.status, 418);
    assert_eq!(exchange.response.headers["x-a"], "1");
    assert_eq!(exchange.response.content.bytes().unwrap(), "TEA");
}

#[test]
fn single_script_runs_in_both_phases_with_body_flags() {
    let mut exchange = exchange();
    exchange.response.content.set("tea".into());
    let replacing = json!({"script": "response.content + '!'", "readContent": true,
        "overrideContent": true, "onResponseScript": "throw 'not run'"});
    let outcome = run("javascript", &replacing, Phase::Response, &mut exchange);
    assert!(outcome.is_continue(), "{outcome:?}");
    assert_eq!(exchange.response.content.bytes().unwrap(), "tea!");
    let needs = compile("javascript", &replacing, Phase::Response)
        .unwrap()
        .needs;
    assert!(needs.response_content && !needs.request_content);

    let head = json!({"script": "request.headers.set('x-a', 1); 'no body'",
        "overrideContent": true});
    let outcome = run("javascript", &head, Phase::Request, &mut exchange);
    assert!(outcome.is_continue(), "{outcome:?}");
    assert_eq!(exchange.request.headers["x-a"], "1");
    assert!(exchange.request.content.bytes().is_none());
    let needs = compile("javascript", &head, Phase::Request).unwrap().needs;
    assert!(!needs.request_content);
}

#[test]
fn the_status_is_called_to_set_it_and_parameters_reach_the_endpoint() {
    let mut exchange = exchange();
    let script = "response.status(418); request.parameters.add('a', 'b c&d').remove('page')";
    assert!(on_request(script, &mut exchange).is_continue());
    assert_eq!(exchange.response.status, 418);
    let query = exchange.request.query.to_text().unwrap();
    assert_eq!(query.as_str(), "a=b%20c%26d");
}

#[test]
fn a_parameter_without_an_equals_sign_has_no_value() {
    let mut exchange = exchange();
    exchange.request.query = Query::new(Some("flag&page=&list=1"));
    let script = "const { parameters } = request;
        if (parameters.getFirst('flag') !== null || parameters.getFirst('page') !== '') throw 0;
        parameters.put('flag', parameters.get('flag')); parameters.remove('list').add('more')";
    let outcome = on_request(script, &mut exchange);
    assert!(outcome.is_continue(), "{outcome:?}");
    let query = exchange.request.query.to_text().unwrap();
    assert_eq!(query.as_str(), "page=&flag&more");
}

#[test]
fn nothing_survives_a_run() {
    let script = "if (globalThis.seen) throw 'seen'; seen = true; Object.prototype.x = 1";
    for _ in 0..2 {
        assert!(on_request(script, &mut exchange()).is_continue());
    }
}

/// A clock that advances one second on each read, as on a machine that is very busy.
#[derive(Debug, Default)]
pub(super) struct Ticking(pub(super) AtomicU64);

impl TimeAndRandom for Ticking {
    fn now_ms(&self) -> u64 {
        0
    }

    fn nanos(&self) -> u64 {
        self.0.fetch_add(1_000_000_000, Ordering::Relaxed)
    }

    fn random(&self) -> u64 {
        0
    }
}

#[test]
fn waiting_for_the_processor_does_not_count_as_run_time() {
    let mut services = services();
    services.time_and_random = Arc::new(Ticking::default());
    let configuration = json!({"onRequestScript": "for (var i = 0; i < 20000; i++) {}"});
    let outcome = run_with(
        "javascript",
        &configuration,
        Phase::Request,
        &mut exchange(),
        &services,
    );
    assert!(outcome.is_continue());
}

#[test]
fn scripts_that_throw_or_take_too_much_fail_the_request() {
    let mut services = services();
    services.time_and_random = Arc::new(Ticking::default());
    for script in [
        "throw new Error('no')",
        "nothing.at.all",
        "for (;;) {}",
        "try { for (;;) {} } catch (e) {} for (;;) {}",
        "'x'.repeat(1e9)",
        "'a'.repeat(3e6).includes('a'.repeat(1e6) + 'b')",
        "var a = []; for (;;) a.push('xxxxxxxxxxxxxxxxxxxxxxxxxx' + a.length)",
        // Running out of memory inside a built-in must not crash the process.
        "new Array(4e6).fill({})",
        "'a,'.repeat(6e6).split(',')",
        "JSON.parse('[' + '[1],'.repeat(3e6) + '1]')",
        "Array.from({length: 4e6}, () => ({}))",
        "function f() { return f() + 1 } f()",
        "request.headers.set('a b', 'c')",
        "request.headers.set('a', 'b\\r\\nc: d')",
        "response.status = 99",
    ] {
        let configuration = json!({"onRequestScript": script});
        let outcome = run_with(
            "javascript",
            &configuration,
            Phase::Request,
            &mut exchange(),
            &services,
        );
        let failure = failure(outcome);
        assert_eq!(failure.status, 500, "{script}");
        assert_eq!(failure.key.as_deref(), Some("JAVASCRIPT_EXECUTION_FAILURE"));
    }
}

#[test]
fn rejects_syntax_errors_with_path() {
    for (member, script) in [
        ("onRequestScript", "if ("),
        ("onResponseContentScript", "}); throw 1; (function () {"),
        ("onRequestScript", "return 1"),
        ("onRequestScript", "'use strict'; with (request) {}"),
        // This would never finish if any of it ran.
        (
            "onRequestScript",
            "}), [].includes.call({length: 2**53}, 1), (function(){",
        ),
    ] {
        let configuration = json!({member: script});
        assert_eq!(compile_error("javascript", &configuration).path, member);
    }
}

#[test]
fn nothing_of_a_script_runs_when_it_is_checked() {
    let endless = "[].includes.call({length: 2**53}, 1)";
    for script in [
        endless.to_owned(),
        format!("function f() {{ return {endless} }} var a = f(); let b = f()"),
        format!("class A {{ static a = {endless} }}"),
        format!("with ({{ get a() {{ return {endless} }} }}) a"),
    ] {
        engine::check(&script).unwrap();
    }
}

#[test]
fn scripts_and_expressions_copy_a_latin1_header() {
    let script = json!({"script": "request.headers.set('b', request.headers.get('a'))"});
    let headers = json!({"addHeaders": [{"name": "b", "value": "{#request.headers['a'][0]}"}]});
    for (policy, step) in [("javascript", script), ("transform-headers", headers)] {
        let (mut exchange, latin) = (
            exchange(),
            http::HeaderValue::from_bytes(b"Zo\xe9").unwrap(),
        );
        exchange.request.headers.insert("a", latin);
        assert!(run_with(policy, &step, Phase::Request, &mut exchange, &services()).is_continue());
        assert_eq!(
            exchange.request.headers["b"].as_bytes(),
            "Zoé".as_bytes(),
            "{policy}"
        );
    }
}

#[test]
fn headers_that_a_script_only_reads_keep_their_bytes() {
    let (mut exchange, latin) = (
        exchange(),
        http::HeaderValue::from_bytes(b"caf\xe9").unwrap(),
    );
    exchange.request.headers.insert("x-read", latin.clone());
    exchange.request.headers.insert("x-unread", latin.clone());
    let script = "request.headers['X-Tenant'].add('b'); request.headers.set('X-Size', request.headers['X-Read'].size())";
    assert!(
        run_with(
            "javascript",
            &json!({"script": script}),
            Phase::Request,
            &mut exchange,
            &services()
        )
        .is_continue()
    );
    let headers = &exchange.request.headers;
    assert_eq!([&headers["x-read"], &headers["x-unread"]], [&latin; 2]);
    assert_eq!(Vec::from_iter(headers.get_all("x-tenant")), ["acme", "b"]);
    assert_eq!(headers["x-size"], "1");
}

#[test]
fn scripts_use_their_own_thread_pool() {
    let configuration = json!({"onRequestScript": "1"});
    let run = |services: &Services| {
        let mut exchange = exchange();
        run_with(
            "javascript",
            &configuration,
            Phase::Request,
            &mut exchange,
            services,
        )
    };
    let mut services = services();
    services.compute = Arc::new(BusyThreads);
    assert!(run(&services).is_continue());
    services.scripts = Arc::new(BusyThreads);
    assert_eq!(failure(run(&services)).status, 503);
}

#[test]
fn a_slow_script_leaves_the_threads_of_the_others() {
    let mut services = services();
    services.time_and_random = Arc::new(Ticking::default());
    let step = |script: &str| chain("javascript", &json!({"script": script}), Phase::Request);
    let (endless, other) = (step("for (;;) {}"), step("1"));
    let run = |step: &Chain, services: &Services| {
        block_on(step.run(Phase::Request, &mut exchange(), services))
    };
    let cause = |services: &Services| format!("{:?}", failure(run(&endless, services)).cause);
    services.slow_scripts = Arc::new(BusyThreads);
    assert!(cause(&services).contains("interrupted"));
    assert!(cause(&services).contains("compute_jobs"));
    assert!(run(&other, &services).is_continue());
}

#[derive(Debug)]
struct FailingProcesses(ScriptProcessError);

impl ScriptProcesses for FailingProcesses {
    fn call(
        &self,
        _request: &[u8],
        _on_partial: &mut dyn FnMut(&[u8]),
    ) -> Result<Vec<u8>, ScriptProcessError> {
        Err(self.0.clone())
    }
}

#[test]
fn a_stopped_process_counts_against_the_script_and_an_unavailable_one_does_not() {
    for (error, is_at_fault) in [
        (ScriptProcessError::Stopped("killed".to_owned()), true),
        (ScriptProcessError::Unavailable("full".to_owned()), false),
    ] {
        let step = chain("javascript", &json!({"script": "1"}), Phase::Request);
        let run =
            |services: &Services| block_on(step.run(Phase::Request, &mut exchange(), services));
        let mut services = services();
        services.slow_scripts = Arc::new(BusyThreads);
        services.script_processes = Some(Arc::new(FailingProcesses(error)));
        assert_eq!(failure(run(&services)).is_temporary, !is_at_fault);
        services.script_processes = None;
        assert_eq!(run(&services).is_continue(), !is_at_fault);
    }
}
