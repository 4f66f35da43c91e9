//! Order, expressions and failures of `transform-headers`.

use http::StatusCode;
use serde_json::{Value, json};
use tidegate_policy::{Exchange, Outcome, Phase};

use crate::testing::{compile_error, example, exchange, run};

const NAME: &str = "transform-headers";

fn after(configuration: &Value) -> Exchange {
    let mut exchange = exchange();
    exchange
        .request
        .headers
        .insert("cookie", "a=b".parse().unwrap());
    let outcome = run(NAME, configuration, Phase::Request, &mut exchange);
    assert!(outcome.is_continue(), "{outcome:?}");
    exchange
}

fn names(exchange: &Exchange) -> Vec<&str> {
    let mut names: Vec<&str> = exchange
        .request
        .headers
        .keys()
        .map(|name| name.as_str())
        .collect();
    names.sort_unstable();
    names
}

#[test]
fn documented_example_runs() {
    let exchange = after(&example("transform-headers"));
    assert_eq!(exchange.request.headers["x-plan-limit"], "10");
    assert_eq!(exchange.request.headers["x-tenant"], "tenant-acme");
    assert_eq!(names(&exchange), ["x-plan-limit", "x-tenant"]);
}

#[test]
fn headers_are_set_then_whitelisted_then_removed() {
    let exchange = after(&json!({
        "addHeaders": [{"name": "X-New", "value": "1"}, {"name": "X-Other", "value": "2"}],
        "whitelistHeaders": ["x-new", "X-TENANT"],
        "removeHeaders": ["X-Tenant"]
    }));
    assert_eq!(names(&exchange), ["x-new"]);
}

#[test]
fn setting_replaces_all_values_and_later_values_see_earlier_ones() {
    let mut exchange = exchange();
    exchange
        .response
        .headers
        .append("x-a", "1".parse().unwrap());
    exchange
        .response
        .headers
        .append("x-a", "2".parse().unwrap());
    let configuration = json!({"addHeaders": [
        {"name": "X-A", "value": "3"},
        {"name": "X-B", "value": "{#response.headers['X-A'].size()}"}
    ]});
    assert!(run(NAME, &configuration, Phase::Response, &mut exchange).is_continue());
    assert_eq!(exchange.response.headers.get_all("x-a").iter().count(), 1);
    assert_eq!(exchange.response.headers["x-b"], "1");
}

#[test]
fn appends_after_existing_values() {
    let exchange = after(&json!({
        "addHeaders": [{"name": "X-New", "value": "1"}],
        "appendHeaders": [
            {"name": "x-new", "value": "2"},
            {"name": "X-Tenant", "value": "{#request.headers['X-New'][1]}"},
            {"name": "X-None", "value": "{#request.headers['X-Absent']}"}
        ],
        "removeHeaders": ["Cookie"]
    }));
    let values = |name: &str| {
        let values = exchange.request.headers.get_all(name).iter();
        values.cloned().collect::<Vec<_>>()
    };
    assert_eq!(values("x-new"), ["1", "2"]);
    assert_eq!(values("x-tenant"), ["acme", "2"]);
    assert_eq!(names(&exchange), ["x-new", "x-tenant"]);
}

#[test]
fn a_null_value_removes_the_header_of_the_client() {
    let configuration = json!({"addHeaders": [{"name": "Cookie", "value": "{#nothing}"}]});
    assert_eq!(names(&after(&configuration)), ["x-tenant"]);
}

#[test]
fn null_and_missing_fields_change_nothing() {
    for configuration in [
        json!({}),
        json!({"addHeaders": null, "removeHeaders": null, "whitelistHeaders": []}),
        json!({"addHeaders": [{"name": "Cookie"}], "removeHeaders": [" "]}),
    ] {
        assert_eq!(names(&after(&configuration)), ["cookie", "x-tenant"]);
    }
}

#[test]
fn a_value_that_cannot_be_evaluated_or_sent_fails_with_the_key() {
    for value in [
        "{#request.headers['X-None'][0]}",
        "{('a' + T(java.net.URLDecoder).decode('%0A'))}",
    ] {
        let configuration = json!({"addHeaders": [{"name": "X-A", "value": value}]});
        let Outcome::Fail(failure) = run(NAME, &configuration, Phase::Request, &mut exchange())
        else {
            panic!("{value} did not fail");
        };
        assert_eq!(failure.status, StatusCode::INTERNAL_SERVER_ERROR);
        assert_eq!(failure.key.as_deref(), Some(super::FAILURE_KEY));
        assert!(failure.cause.is_some());
    }
}

#[test]
fn rejects_invalid_config_with_path() {
    for (configuration, path) in [
        (
            json!({"addHeaders": [{"name": "bad name", "value": "1"}]}),
            "addHeaders[0].name",
        ),
        (
            json!({"addHeaders": [{"name": "A", "value": "{#a +}"}]}),
            "addHeaders[0].value",
        ),
        (
            json!({"addHeaders": [{"name": "A", "value": "a\nb"}]}),
            "addHeaders[0].value",
        ),
        (
            json!({"appendHeaders": [{"name": "a b", "value": "1"}]}),
            "appendHeaders[0].name",
        ),
        (json!({"removeHeaders": ["a", "b:"]}), "removeHeaders[1]"),
        (json!({"addHeaders": [{"name": [5]}]}), "addHeaders[0].name"),
    ] {
        assert_eq!(
            compile_error(NAME, &configuration).path,
            path,
            "{configuration}"
        );
    }
}
