//! Where the expression is looked for.

use bytes::Bytes;
use serde_json::{Value, json};
use tidegate_policy::{Phase, Query};

use crate::testing::{compile_error, example, exchange, failure, run};

const NAME: &str = "regex-threat-protection";

fn key(configuration: &Value, header: &str, query: &str, body: &'static str) -> Option<String> {
    let mut exchange = exchange();
    exchange
        .request
        .headers
        .insert("x-comment", header.parse().unwrap());
    exchange.request.query = Query::new(Some(query));
    exchange.request.content = Bytes::from_static(body.as_bytes()).into();
    let outcome = run(NAME, configuration, Phase::Request, &mut exchange);
    if outcome.is_continue() {
        return None;
    }
    let failure = failure(outcome);
    assert_eq!(failure.status, 400);
    assert_eq!(failure.message.as_deref(), Some("Bad Request"));
    failure.key.map(|key| key.to_string())
}

#[test]
fn documented_example_finds_sql_everywhere() {
    let configuration = example("regex-threat-protection");
    let found = |part: &str| Some(format!("REGEX_THREAT_{part}_DETECTED"));
    for (header, query, body, expected) in [
        ("fine", "a=b", "fine", None),
        ("x DROP table", "", "", found("HEADER")),
        ("", "a=drop%20table", "", found("PATH")),
        ("", "a=drop+table", "", found("PATH")),
        ("", "drop+table=1", "", found("PATH")),
        ("", "", "a\ndrop table\nb", found("BODY")),
    ] {
        assert_eq!(
            key(&configuration, header, query, body),
            expected,
            "{header}{query}{body}"
        );
    }
}

#[test]
fn a_semicolon_hides_nothing() {
    let configuration = json!({"regex": ".*union.*select.*"});
    let found = Some("REGEX_THREAT_PATH_DETECTED".to_owned());
    for query in ["a=union;select", "a=union;b=select&c", "x=1;a;union;select"] {
        assert_eq!(key(&configuration, "", query, ""), found, "{query}");
    }
    assert_eq!(key(&configuration, "", "a=union;b&c=select", ""), None);
}

#[test]
fn full_matching_matters_for_the_body_alone() {
    let part = json!({"regex": "evil", "fullMatching": false});
    let whole = json!({"regex": "evil"});
    assert!(key(&part, "", "", "an evil body").is_some());
    assert!(key(&whole, "", "", "an evil body").is_none());
    assert!(key(&whole, "", "", "EVIL").is_some());
    assert!(key(&part, "an evil header", "", "").is_none());
}

#[test]
fn parts_can_be_left_out_and_case_can_matter() {
    let nothing =
        json!({"regex": ".*x.*", "checkHeaders": false, "checkPath": false, "checkBody": false});
    assert_eq!(key(&nothing, "x", "x=x", "x"), None);
    let exact = json!({"regex": "evil", "caseSensitive": true});
    assert_eq!(key(&exact, "EVIL", "", ""), None);
    assert!(key(&exact, "evil", "", "").is_some());
}

#[test]
fn exceeding_work_limit_counts_as_match() {
    let configuration = json!({"regex": r"(?=.*select)(?=.*from).*", "fullMatching": false});
    assert!(key(&configuration, "", "", "select a from b").is_some());
    assert!(key(&configuration, "", "", "from a").is_none());
    let long = "a".repeat(100_000).leak();
    assert!(key(&configuration, "", "", long).is_some());
}

#[test]
fn rejects_invalid_regex() {
    for regex in ["(a", "(?=a", "(a)\\2"] {
        assert_eq!(compile_error(NAME, &json!({"regex": regex})).path, "regex");
    }
}

#[test]
fn partial_matching_searches_every_part() {
    let configuration = json!({"regex": r"drop\s+table", "partialMatching": true});
    for (header, query, body, is_found) in [
        ("x drop table users", "", "", true),
        ("", "q=x+drop+table+users", "", true),
        ("", "", "x drop table users", true),
        ("drop", "q=table", "a drop on the table", false),
    ] {
        let found = key(&configuration, header, query, body);
        assert_eq!(found.is_some(), is_found, "{header}{query}{body}");
    }
}

#[test]
fn an_escape_in_the_body_hides_nothing() {
    let configuration = json!({"regex": "drop table|😀", "partialMatching": true});
    let form = "application/x-www-form-urlencoded";
    for (content_type, body, is_found) in [
        ("application/json", r#"{"q": "drop\u0020table"}"#, true),
        ("text/plain", r#" ["\"", "\u0064rop table"]"#, true),
        ("application/json", r#""\ud83d\ude00""#, true),
        (
            "application/json",
            r#"["drop\\u0020table", "\é\u00é\"#,
            false,
        ),
        (form, "q=drop+t%61ble", true),
        ("text/plain", r"drop+table drop\u0020table", false),
    ] {
        let mut exchange = exchange();
        let request = &mut exchange.request;
        request
            .headers
            .insert("content-type", content_type.parse().unwrap());
        request.content = Bytes::from(body).into();
        let outcome = run(NAME, &configuration, Phase::Request, &mut exchange);
        assert_eq!(!outcome.is_continue(), is_found, "{body}");
    }
}
