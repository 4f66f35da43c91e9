//! The assigned body and failures.

use std::sync::Arc;

use bytes::Bytes;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH};
use serde_json::{Value, json};
use tidegate_expression::ValueMap;
use tidegate_policy::{CompileContext, Outcome, Phase, PolicyKind};

use crate::testing::{compile_error, example, exchange, run};

const NAME: &str = "policy-assign-content";

#[test]
fn documented_example_runs() {
    let mut exchange = exchange();
    exchange
        .request
        .content
        .set(Bytes::from_static(br#"say "hi""#));
    let configuration = example("assign-content");
    assert!(run(NAME, &configuration, Phase::Request, &mut exchange).is_continue());
    let body: Value = serde_json::from_slice(exchange.request.content.bytes().unwrap()).unwrap();
    assert_eq!(
        body,
        json!({"tenant": "ACME", "page": "2", "role": "guest", "text": "say \"hi\"", "steps": [1, 2, 3]})
    );
}

#[test]
fn the_body_of_the_phase_is_replaced_with_its_headers() {
    let mut exchange = exchange();
    for (name, value) in [(CONTENT_LENGTH, "9"), (CONTENT_ENCODING, "gzip")] {
        exchange
            .response
            .headers
            .insert(name, value.parse().unwrap());
    }
    let configuration = json!({"body": "status ${response.status}"});
    assert!(run(NAME, &configuration, Phase::Response, &mut exchange).is_continue());
    assert_eq!(exchange.response.content.bytes().unwrap(), "status 200");
    assert!(exchange.response.headers.is_empty());
    assert!(exchange.request.content.bytes().is_none());
}

#[test]
fn a_template_reads_dictionaries_through_the_context() {
    let mut exchange = exchange();
    let cities = ValueMap::from_iter([("eu", "Paris")]);
    let dictionaries = ValueMap::from_iter([("cities", cities)]);
    Arc::get_mut(&mut exchange.api).unwrap().dictionaries = Arc::new(dictionaries);
    let configuration = json!({"body": "${context.dictionaries['cities']['eu']}"});
    assert!(run(NAME, &configuration, Phase::Request, &mut exchange).is_continue());
    assert_eq!(exchange.request.content.bytes().unwrap(), "Paris");
}

#[test]
fn only_a_template_that_reads_a_body_needs_it() {
    for (body, request, response) in [
        ("x", false, false),
        ("${request.content}", true, false),
        (
            "<#if true>${(response['jsonContent'].a)!}</#if>",
            false,
            true,
        ),
        ("${request[context.attributes['x']]}", true, false),
        ("${request.headers['content']!}", false, false),
    ] {
        let ctx = CompileContext {
            phase: Phase::Request,
            environment: "",
            api: "",
            files: None,
            has_strict_conditions: false,
            is_kafka: false,
        };
        let config = serde_json::from_value(json!({"body": body})).unwrap();
        let needs = super::AssignContent::compile(config, &ctx).unwrap().needs;
        assert_eq!(
            (needs.request_content, needs.response_content),
            (request, response),
            "{body}"
        );
    }
}

#[test]
fn a_template_that_cannot_be_rendered_gives_500() {
    for body in [
        "${request.headers['none'][0]}",
        "${nothing}",
        "<#list 1..9 as a><#list 1..90000 as b></#list></#list>",
    ] {
        let outcome = run(
            NAME,
            &json!({"body": body}),
            Phase::Request,
            &mut exchange(),
        );
        assert!(
            matches!(&outcome, Outcome::Fail(failure) if failure.status == 500),
            "{body}: {outcome:?}"
        );
    }
}

#[test]
fn rejects_unsupported_features_by_name() {
    for (body, found) in [
        ("a\n<#include 'x'>", "the directive <#include> in line 2"),
        ("<#macro x></#macro>", "the directive <#macro> in line 1"),
        ("<@x/>", "a macro call (<@…>) in line 1"),
        ("${x?new()}", "the built-in ?new in line 1"),
        ("${x.y()}", "a method call in line 1"),
        ("<#if x>", "the end of the template in line 1"),
    ] {
        let error = compile_error(NAME, &json!({"body": body}));
        assert_eq!(
            (error.path.as_str(), error.value.as_str()),
            ("body", found),
            "{body}"
        );
    }
    assert_eq!(compile_error(NAME, &json!({"body": [1]})).path, "body");
}

#[test]
fn an_unsupported_format_blocks_deployment_but_not_a_deployed_template() {
    let configuration = json!({"body": "${12.5?string('0.0E0')}"});
    let policy = crate::registry::find(NAME).unwrap();
    // Edges reject a step that is undeployable.
    assert_eq!(policy.undeployable(&configuration), None);
    let reason = policy.blockers(&configuration).remove(0);
    assert_eq!(reason.value, r#"?string("0.0E0") in line 1"#);
    let mut exchange = exchange();
    assert!(run(NAME, &configuration, Phase::Request, &mut exchange).is_continue());
    assert_eq!(exchange.request.content.bytes().unwrap(), "12.5");
    assert_eq!(policy.blockers(&json!({"body": "${1?string('0.0')}"})), []);
}

#[test]
fn a_value_is_escaped_once_for_its_place() {
    for (body, value, expected) in [
        (
            r#"{"a":"${V}"}"#,
            r#"x","b":"y"#,
            r#"{"a":"x\",\"b\":\"y"}"#,
        ),
        (r#"{"a":${V}}"#, r#"1,"b":2"#, r#"{"a":"1,\"b\":2"}"#),
        (r#"{"a":${V}}"#, "[1]", r#"{"a":[1]}"#),
        (r#"{"a":${V?c}}"#, "\"", r#"{"a":"\""}"#),
        (r#"{"a":"${V?json_string}"}"#, "\"", r#"{"a":"\""}"#),
        (r#"{"a":"${V?xml}"}"#, "\\", r#"{"a":"\\"}"#),
        (r#"["${V?json_string + V}"]"#, "\"", r#"["\\\"\""]"#),
        (r#"<#assign s = V?json_string>["${s}"]"#, "\"", r#"["\""]"#),
        (
            r#"<#assign s>["${V}"]</#assign>[${s}]"#,
            "\"",
            r#"[["\""]]"#,
        ),
        (
            r#"[<#attempt>"${no}<#recover>"${V}"</#attempt>]"#,
            "x",
            r#"["x"]"#,
        ),
        ("<a>${V}</a>", "<b/>&", "<a>&lt;b/&gt;&amp;</a>"),
        ("<a>${V?html}${V?xml}</a>", "&", "<a>&amp;&amp;</a>"),
        (
            "<#assign s><b>${V}</b></#assign><a>${s}</a>",
            "<",
            "<a><b>&lt;</b></a>",
        ),
        ("a=${V}&b=${V?url}", "&", "a=%26&b=%26"),
        ("${V}", "<a/>", "<a/>"),
        ("Hello ${V}", "<\"", "Hello <\""),
    ] {
        let body = body.replace('V', "request.content");
        let mut exchange = exchange();
        exchange.request.content.set(Bytes::from(value));
        let configuration = json!({"body": body, "escapeValues": true});
        assert!(run(NAME, &configuration, Phase::Request, &mut exchange).is_continue());
        assert_eq!(
            exchange.request.content.bytes().unwrap(),
            expected,
            "{body}"
        );
    }
}

#[test]
fn a_value_is_markup_without_escape_values() {
    let mut exchange = exchange();
    exchange.request.content.set(Bytes::from("<b/>"));
    let configuration = json!({"body": "<a>${request.content}</a>"});
    assert!(run(NAME, &configuration, Phase::Request, &mut exchange).is_continue());
    assert_eq!(exchange.request.content.bytes().unwrap(), "<a><b/></a>");
}

#[test]
fn markup_that_is_joined_with_a_value_blocks_deployment_if_values_are_escaped() {
    let policy = crate::registry::find(NAME).unwrap();
    for (body, escapes, expected) in [
        (r#"[${'["' + request.content + '"]'}]"#, true, 1),
        ("<#assign s = '<b>' + request.content>${s}", true, 1),
        ("<#assign s = '<b>' + request.content>${s}", false, 0),
        ("<a>${'Dear ' + request.content}</a>", true, 0),
    ] {
        let configuration = json!({"body": body, "escapeValues": escapes});
        assert_eq!(policy.blockers(&configuration).len(), expected, "{body}");
    }
}
