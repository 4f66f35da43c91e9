//! The call that a request becomes, and the response.

use std::sync::Arc;

use http::{Method, uri::PathAndQuery};
use serde_json::json;
use tidegate_policy::{Exchange, ExchangeRequest, Outcome, Phase};

use crate::testing::fakes::{BusyThreads, FakeEndpoint, FakeReply};
use crate::testing::{compile_error, example, exchange, failure, run, services};

const NAME: &str = "json-soap";

fn call(method: Method, target: &'static str) -> (Exchange, Outcome) {
    let mut exchange = exchange();
    let target = PathAndQuery::from_static(target);
    exchange.request = ExchangeRequest::new(method, target, Arc::from("/shop/"));
    let configuration = example("json-soap");
    let outcome = run(NAME, &configuration, Phase::Request, &mut exchange);
    (exchange, outcome)
}

#[test]
fn documented_example_runs() {
    let (mut exchange, outcome) = call(Method::GET, "/shop/Shop/getItems?page=2&api-key=k");
    assert!(outcome.is_continue(), "{outcome:?}");
    let body = String::from_utf8(exchange.request.content.bytes().unwrap().to_vec()).unwrap();
    assert!(body.contains(":getItems><page>2</page></"), "{body}");
    assert_eq!(exchange.request.headers["soapaction"], "\"urn:items\"");
    assert_eq!(exchange.request.query.to_text(), None);

    let reply = "<Envelope xmlns='http://schemas.xmlsoap.org/soap/envelope/'><Body><r><count>7</count></r></Body></Envelope>";
    let mut endpoint = FakeEndpoint::new([FakeReply::Response(200, &[], reply)]);
    endpoint.around(&mut exchange, &services()).unwrap();
    assert_eq!(exchange.response.content.bytes().unwrap(), r#"{"count":7}"#);
}

#[test]
fn rejects_other_paths_methods_inputs_and_responses() {
    for (method, target, status) in [
        (Method::GET, "/shop/Shop/getItems;a?page=2", 404),
        (Method::POST, "/shop/Shop/getItems", 405),
        (Method::GET, "/shop/Shop/getItems?page=%3C", 400),
        (Method::GET, "/shop/Shop/getItems?page=2&a=%E9", 400),
    ] {
        assert_eq!(failure(call(method, target).1).status, status);
    }
    let (mut exchange, _) = call(Method::GET, "/shop/Shop/getItems?page=2");
    let mut endpoint = FakeEndpoint::new([FakeReply::Response(503, &[], "<html/>")]);
    let failure = endpoint.around(&mut exchange, &services()).unwrap_err();
    assert_eq!(failure.status, 502);
}

#[test]
fn offloads_large_responses() {
    let mut services = services();
    services.compute = Arc::new(BusyThreads);
    for (length, status) in [(1_000, 502), (100_000, 503)] {
        let (mut exchange, _) = call(Method::GET, "/shop/Shop/getItems?page=2");
        let reply = FakeReply::Response(200, &[], "x".repeat(length).leak());
        let called = FakeEndpoint::new([reply]).around(&mut exchange, &services);
        assert_eq!(called.unwrap_err().status, status);
    }
}

#[test]
fn rejects_a_broken_document_and_an_unknown_port() {
    assert_eq!(compile_error(NAME, &json!({"wsdl": "<a>"})).path, "wsdl");
    let mut configuration = example("json-soap");
    configuration["endpoints"] = json!({"Shop/Other": "group"});
    assert_eq!(compile_error(NAME, &configuration).path, "endpoints");
}

#[test]
fn a_long_number_keeps_its_digits() {
    let mut exchange = exchange();
    let target = PathAndQuery::from_static("/shop/Shop/addItems");
    exchange.request = ExchangeRequest::new(Method::POST, target, Arc::from("/shop/"));
    let body = r#"{"page": 12345678901234567890123}"#;
    exchange.request.content.set(body.into());
    let configuration = example("json-soap")
        .to_string()
        .replace("getItems", "addItems");
    let configuration = serde_json::from_str(&configuration).unwrap();
    assert!(run(NAME, &configuration, Phase::Request, &mut exchange).is_continue());
    let envelope = String::from_utf8_lossy(exchange.request.content.bytes().unwrap());
    assert!(envelope.contains(">12345678901234567890123<"), "{envelope}");
}
