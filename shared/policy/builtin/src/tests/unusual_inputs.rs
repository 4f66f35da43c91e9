//! A protective step is not skipped for an input that is absent, repeated or spelt in another way.

use std::sync::Arc;

use http::{HeaderValue, Method};
use serde_json::{Value, json};
use tidegate_policy::{ExchangeRequest, Phase};

use crate::testing::{exchange, run};

const JSON: &str = "content-type: application/json";

/// Each case is the target, one header and the body of a `POST`, and whether it passes.
fn check(policy: &str, configuration: &Value, cases: &[(&str, &'static str, &str, bool)]) {
    let wrong = cases
        .iter()
        .copied()
        .filter(|&(target, header, body, passes)| {
            let mut exchange = exchange();
            let target = format!("/shop{target}").parse().unwrap();
            exchange.request = ExchangeRequest::new(Method::POST, target, Arc::from("/shop/"));
            if let Some((name, value)) = header.split_once(": ") {
                exchange
                    .request
                    .headers
                    .insert(name, HeaderValue::from_bytes(value.as_bytes()).unwrap());
            }
            match body {
                "(streams)" => exchange.request.has_unsized_body = true,
                body => exchange.request.content.set(body.to_owned().into()),
            }
            run(policy, configuration, Phase::Request, &mut exchange).is_continue() != passes
        });
    let wrong: Vec<_> = wrong.collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_port_does_not_hide_a_denied_address() {
    let denied =
        json!({"matchAllFromXForwardedFor": true, "blacklistIps": ["192.0.2.7", "2001:db8::7"]});
    check(
        "ip-filtering",
        &denied,
        &[
            ("/", "x-forwarded-for: 192.0.2.1, 192.0.2.7:4711", "", false),
            ("/", "x-forwarded-for: 192.0.2.1, [2001:db8::7]", "", false),
            ("/", "x-forwarded-for: 192.0.2.1:4711", "", true),
        ],
    );
}

#[test]
fn json_is_inspected_without_a_type_or_with_several() {
    check(
        "json-threat-protection",
        &json!({"maxDepth": 1}),
        &[
            ("/", "", " [[1]]", false),
            (
                "/",
                "content-type: application/json, text/plain",
                "[[1]]",
                false,
            ),
            (
                "/",
                "content-type: text/plain; a=b, application/json",
                "[[1]]",
                false,
            ),
            (
                "/",
                r#"content-type: text/plain; a=",application/json;""#,
                "[[1]]",
                true,
            ),
            ("/", "", "text", true),
        ],
    );
}

#[test]
fn hidden_xml_entities_are_counted() {
    let xml = "content-type: text/xml";
    let with = |entities: &str| format!("<!DOCTYPE r [<!ENTITY a 'x'>{entities}]><r>&b;</r>");
    check(
        "xml-threat-protection",
        &json!({"maxEntities": 2}),
        &[
            ("/", xml, &with("<!ENTITY b '&a;&#169;'>"), true),
            ("/", "", &with("<!ENTITY b '&a;&a;'>"), false),
            ("/", xml, &with("<!ENTITY b '&#38;a;&#x26;&#97;;'>"), false),
            (
                "/",
                xml,
                &with("<!-- <!ENTITY b ''> --><!ENTITY b '&a;&a;'>"),
                false,
            ),
        ],
    );
}

#[test]
fn a_graphql_query_costs_as_much_wherever_it_is() {
    let paged = r#"{"query": "query($n: Int) { a(first: $n) { b } }"}"#;
    let two = r#"{"query": "query A { a } query B { a b c }", "operationName": "A"}"#;
    check(
        "policy-graphql-ratelimit",
        &json!({"limit": 100, "maxCost": 3}),
        &[
            ("/?query=%7Ba%7D", "", "", true),
            ("/?query=%7Ba,b,c%7D", JSON, "{}", false),
            ("/?query=%7Ba,b,c%7D", JSON, "[]", false),
            ("/?%71uery=%7Ba,b,c%7D", "", "", false),
            ("/?query=%7Ba%7D&query=%7Ba,b,c%7D", "", "", false),
            ("/?variables=%7B%22n%22:9%7D", JSON, paged, false),
            ("/?operationName=A", JSON, two, true),
            ("/?operationName=B", JSON, two, false),
        ],
    );
}

#[test]
fn openapi_checks_every_value_against_the_most_specific_description() {
    let number = |place: &str| json!({"name": "n", "in": place, "schema": {"type": "integer"}});
    let content = json!({"*/*": {}, "application/json": {"schema": {"type": "object"}}});
    let paths = json!({
        "/a": {"post": {"parameters": [number("query"), number("cookie")], "requestBody": {"content": content}}},
        "/{other}": {"post": {}},
    });
    let description =
        json!({"openapi": "3.0.3", "info": {"title": "a", "version": "1"}, "paths": paths});
    check(
        "oas-validation",
        &json!({"sourceJson": description.to_string()}),
        &[
            ("/a?n=1&n=2", JSON, "{}", true),
            ("/a?n=1&n=x", "", "", false),
            ("/a?n=1;x", "", "", false),
            ("/%61?n=x", "", "", false),
            ("/a", "cookie: n=x; other=é", "", false),
            ("/a", JSON, "[]", false),
            ("/b", JSON, "(streams)", false),
        ],
    );
}
