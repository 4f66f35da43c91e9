//! Rules, groups and failures of `dynamic-routing`.

use std::sync::Arc;

use http::uri::PathAndQuery;
use serde_json::{Value as Json, json};
use tidegate_expression::{Value, ValueMap};
use tidegate_policy::{Exchange, Outcome, Phase, RequestPath};

use crate::testing::{compile_error, example, exchange, run};

const NAME: &str = "dynamic-routing";

fn of(info: &str) -> Exchange {
    let mut exchange = exchange();
    let target = PathAndQuery::try_from(format!("/shop{info}")).unwrap();
    exchange.request.path = RequestPath::new(target, Arc::from("/shop/"));
    let mut api = (*exchange.api).clone();
    api.endpoints = Arc::new(ValueMap::from_iter([("eu", "eu:"), ("us", "us:")]));
    exchange.api = Arc::new(api);
    exchange
}

fn routed(info: &str, configuration: &Json) -> Option<Value> {
    let mut exchange = of(info);
    let outcome = run(NAME, configuration, Phase::Request, &mut exchange);
    assert!(outcome.is_continue(), "{info}: {outcome:?}");
    exchange
        .attributes
        .get_platform("request.endpoint")
        .cloned()
}

fn rule(pattern: &str, url: &str) -> Json {
    json!({"rules": [{"pattern": pattern, "url": url}]})
}

#[test]
fn documented_example_runs() {
    let configuration = example("dynamic-routing");
    for (info, expected) in [
        ("/eu/a/b", "eu:/a/b"),
        ("/acme/orders/7", "https://acme.example/orders/7"),
        ("/other", "us:/other"),
    ] {
        assert_eq!(
            routed(info, &configuration),
            Some(expected.into()),
            "{info}"
        );
    }
}

#[test]
fn the_whole_path_must_match() {
    let configuration = json!({"rules": [
        {"pattern": "/a", "url": "one"}, {"pattern": "/a|/ab?c", "url": "two"}
    ]});
    assert_eq!(routed("/a", &configuration), Some("one".into()));
    assert_eq!(routed("/abc", &configuration), Some("two".into()));
    let outcome = run(NAME, &configuration, Phase::Request, &mut of("/abcd"));
    let Outcome::Fail(failure) = outcome else {
        panic!("{outcome:?}");
    };
    assert_eq!(failure.status, 400);
    assert_eq!(
        failure.message.as_deref(),
        Some("No routing rule is matching path")
    );
}

#[test]
fn patterns_match_the_decoded_path_too_and_groups_stay_encoded() {
    for (info, pattern, expected) in [
        ("/a%20b/c%2Fd", "/a b/(.*)", "/c/d"),
        ("/a%20b/c%2Fd", "/a%20b/(.*)", "/c%2Fd"),
        ("/x%3Fadmin=1", "/(.*)", "/x%3Fadmin=1"),
        ("/a%20b/x%3Fadmin=1", "/a b/(.*)", "/x%3Fadmin=1"),
        ("/a%20b", "/(a b)", "/a%20b"),
        ("/%C3%A9", "/(é)", "/%C3%A9"),
    ] {
        let configuration = rule(pattern, "/{#group[0]}");
        assert_eq!(
            routed(info, &configuration),
            Some(expected.into()),
            "{pattern}"
        );
    }
}

#[test]
fn groups_that_match_nothing_are_null() {
    let configuration = rule(
        "/a(b)?(?<n>c)?",
        "{#group[0] == null}-{#groupName['n']}-{#group.size()}",
    );
    assert_eq!(routed("/ac", &configuration), Some("true-c-2".into()));
}

#[test]
fn patterns_may_have_expressions() {
    let configuration = rule("/{#request.headers['X-Tenant'][0]}/(.*)", "/{#group[0]}");
    assert_eq!(routed("/acme/a", &configuration), Some("/a".into()));
}

#[test]
fn without_rules_nothing_is_routed() {
    assert_eq!(routed("/a", &json!({})), None);
    assert_eq!(routed("/a", &json!({"rules": null})), None);
}

#[test]
fn what_cannot_be_evaluated_gives_500() {
    for (pattern, url) in [
        ("{#request.params['none'][0]}", "a"),
        ("{('(')}", "a"),
        ("{#nothing}", "a"),
        (".*", "{#group[3]}"),
        (".*", "{#nothing}"),
    ] {
        let outcome = run(NAME, &rule(pattern, url), Phase::Request, &mut of("/a"));
        assert!(
            matches!(&outcome, Outcome::Fail(failure) if failure.status == 500),
            "{pattern} {url}: {outcome:?}"
        );
    }
}

#[test]
fn rejects_invalid_config_with_path() {
    for (configuration, path) in [
        (rule("(", "a"), "rules[0].pattern"),
        (rule("a)|(b", "a"), "rules[0].pattern"),
        (rule(&"a{900}".repeat(60), "a"), "rules[0].pattern"),
        (rule("{#a +}", "a"), "rules[0].pattern"),
        (rule("a", "{#a +}"), "rules[0].url"),
        (json!({"rules": [{"pattern": "a"}]}), "rules[0]"),
    ] {
        assert_eq!(
            compile_error(NAME, &configuration).path,
            path,
            "{configuration}"
        );
    }
}

/// Each line has a `url`, the value of its claim, attribute or group, and the result. `-` is a failure.
fn check_urls(table: &str) {
    let mut wrong = Vec::new();
    for line in table.trim().lines() {
        let cells: Vec<_> = line.split('|').map(str::trim).collect();
        let url = cells[0]
            .replace("#claim", "#context.attributes['jwt.claims']['sub']")
            .replace("#other", "#context.attributes['other']");
        let mut exchange = of(&format!(
            "/g{}",
            if url.contains("#context") {
                ""
            } else {
                cells[1]
            }
        ));
        let claims = ValueMap::from_iter([("sub", cells[1])]);
        exchange.attributes.set(&"jwt.claims".into(), claims.into());
        exchange.attributes.set(&"other".into(), cells[1].into());
        let outcome = run(NAME, &rule("/g(.*)", &url), Phase::Request, &mut exchange);
        let found = exchange.attributes.get_platform("request.endpoint");
        let found = found.and_then(Value::as_text).unwrap_or("-");
        if found != cells[2] || outcome.is_continue() == (found == "-") {
            wrong.push(format!("{line}: {found}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_value_stays_in_its_part_of_the_url() {
    check_urls(
        "/a?user={#claim} | a&admin=1 | /a?user=a%26admin%3D1
        /a?user={#claim} | %61+b@c | /a?user=%2561%2Bb@c
        /a?user={#other}&b=1 | a&b;c#%20 | /a?user=a%26b%3Bc%23%20&b=1
        /a?user={#group[0]} | a&b=1 | /a?user=a%26b=1
        /a?{#other}=1 | a=2&b | /a?a%3D2%26b=1
        {#endpoints['eu'] + '/a?user=' + (#claim ?: 'x')} | a&b | eu:/a?user=a%26b
        /a?b=1{#claim == null ? '' : '&user=' + #claim} | a&b | /a?b=1&user=a%26b
        /users/{#claim}/a | b/c?d;e | /users/b%2Fc%3Fd%3Be/a
        /users/{#other}/a | b?c# | /users/b%3Fc%23/a
        /users/{#claim}/a | .. | -
        /users/{#other} | %2E.;a/admin | -
        /files/{#group[0]} | ../admin | -
        /{#other} | /b.test | /b.test
        http://{#claim}.a.test/ | b.test/ | -
        http://{#claim}.a.test/ | b.test:80 | -
        http://a.test{#group[0]} | .b.test/ | -
        http://a.test:80{#group[0]} | @b | -",
    );
}

#[test]
fn an_expression_can_yield_a_whole_url_host_path_or_query() {
    check_urls(
        "{#claim} | http://a.test/b?c=1&d=%20 | http://a.test/b?c=1&d=%20
        {#other}/b | http://a.test | http://a.test/b
        http://{#other}/b | a.test:80 | http://a.test:80/b
        http://{#other}:80/b | [::1] | http://[::1]:80/b
        http://a-{#group[0]} | b/c | http://a-b/c
        http://a.test{#group[0]}.json | /b/c | http://a.test/b/c.json
        {#endpoints['eu']}{#claim} | /a/b?c=1&d=2 | eu:/a/b?c=1&d=2
        /a{#other} | /b?c=/../&d=2 | /a/b?c=/../&d=2
        /a/{#other} | b/c%20d | /a/b/c%20d
        /a?{#other} | b=1&c=2 | /a?b=1&c=2
        /a/{({'k':'b?c=1&d=2'}[#claim])} | k | /a/b?c=1&d=2
        /a?b={T(java.net.URLEncoder).encode(#claim, 'UTF-8')} | c &d | /a?b=c+%26d
        /{#other.length() + 1 + 'a' + #nothing}{#nothing} | b | /2anull",
    );
}

#[test]
fn only_a_group_or_a_literal_can_leave_a_segment_empty() {
    check_urls(
        "/t/{#context.attributes['jwt.claims']['tenant']}/x | a | -
        /t/{#claim}/x | | -
        /t/{#other} | | -
        /t/{#other}{#claim}?a=1 | | -
        /t/{#endpoints[#claim]}/x | absent | -
        {('/t/' + #claim + '/x')} | | -
        /t/{#group[0]} | | /t/
        /t/{#claim ?: ''} | | /t/
        /t/a{#claim}/{#other}b | | /t/a/b
        /t?a=/{#claim} | | /t?a=/",
    );
}
