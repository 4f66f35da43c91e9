//! Conditions with which a guard would miss the requests that it is meant for.

use serde_json::{Value, json};

use super::parse_source;

const AGENT: &str = "#request.headers['User-Agent'][0]";

fn guard(condition: &str) -> Value {
    json!({"policy": "rbac", "configuration": {"roles": ["a"]}, "condition": format!("{{({condition})}}")})
}

/// Returns the errors of an API with these flows and one plan, or an empty text.
fn errors(flows: &Value, security: &Value) -> String {
    let plans = json!([{"name": "p", "security": security}]);
    let spec = json!({"path": "/a", "target": "http://a.test", "flows": flows, "plans": plans});
    let manifest = json!({"apiVersion": "tidegate/v2", "kind": "Api", "metadata": {"name": "a"}, "spec": spec});
    let found = parse_source("a.json", manifest.to_string().as_bytes()).err();
    let texts: Vec<_> = found.iter().flatten().map(ToString::to_string).collect();
    texts.join("\n")
}

/// Returns the errors with the condition on the guard, and with it on the guard's flow.
fn errors_of_condition(condition: &str, security: &Value) -> [String; 2] {
    let step = guard(condition);
    let selectors = json!([{"type": "condition", "condition": step["condition"]}]);
    let always = json!({"policy": "rbac", "configuration": {"roles": ["a"]}});
    [
        json!([{"request": [step]}]),
        json!([{"selectors": selectors, "request": [always]}]),
    ]
    .map(|flows| errors(&flows, security))
}

#[test]
fn a_plain_word_under_matches_must_say_whether_it_is_the_whole_value() {
    for (condition, whole, part) in [
        ("@ matches 'curl'", "== 'curl'", ".contains('curl')"),
        (
            "@.matches('curl') == true",
            "== 'curl'",
            ".contains('curl')",
        ),
        (
            "#request.method == 'GET' && @ matches 'curl'",
            "== 'curl'",
            ".contains('curl')",
        ),
        ("@ matches '(?i)curl'", "'(?i)^(curl)$'", "'(?i).*(curl).*'"),
        (
            "@ matches 'curl|wget'",
            "'^(curl|wget)$'",
            "'.*(curl|wget).*'",
        ),
        (
            "@ matches '^(curl|wget)'",
            "'^(curl|wget)$'",
            "'(curl|wget).*'",
        ),
        (
            "#request.pathInfo matches '^/admin'",
            "== '/admin'",
            ".startsWith('/admin')",
        ),
        (
            r"#request.pathInfo matches '\.php$'",
            r"'^(\.php)$'",
            r"'.*(\.php)'",
        ),
        (
            "#request.headers['A'] matches 'b'",
            "[0] == 'b'",
            "[0].contains('b')",
        ),
    ] {
        for found in errors_of_condition(&condition.replace('@', AGENT), &json!("api-key")) {
            assert!(
                found.contains(whole) && found.contains(part),
                "{condition}: {found}"
            );
        }
    }
}

#[test]
fn a_pattern_with_one_meaning_or_under_a_negation_is_accepted() {
    for condition in [
        "@ matches 'curl.*'",
        "@ matches '^curl$'",
        "@ matches '(?i)^(curl|wget)$'",
        "@ matches '^curl$|^wget$'",
        r"@ matches 'v\d'",
        "!(@ matches 'curl')",
        "@.matches('curl') != true",
        "#request.method matches 'POST|PUT'",
    ] {
        let found = errors_of_condition(&condition.replace('@', AGENT), &json!("api-key"));
        assert_eq!(found, ["", ""], "{condition}");
    }
    let step = json!({"policy": "latency", "condition": format!("{{{AGENT} matches 'curl'}}")});
    assert_eq!(errors(&json!([{"request": [step]}]), &json!("api-key")), "");
}

const CLAIMS: &str = "#context.attributes['jwt.claims']";
const BANNED: &str = "#context.attributes['jwt.claims']['role'] == 'banned'";

fn jwt(extracts_claims: bool) -> Value {
    let settings =
        json!({"issuer": "https://id.test", "audiences": ["a"], "extractClaims": extracts_claims});
    json!({"type": "jwt", "configuration": settings})
}

#[test]
fn a_guard_cannot_depend_on_a_token_that_nothing_reads() {
    let key = json!("api-key");
    for (condition, security, spelling) in [
        (BANNED, &key, "`jwt` plan or step"),
        (BANNED, &jwt(false), "`extractClaims: true`"),
        (
            "#context.attributes.get('jwt.claims')?.get('ok') == false",
            &key,
            "`jwt` plan or step",
        ),
        (
            "#context.attributes['gravitee.attribute.jwt.token'] != null",
            &key,
            "`jwt` plan or step",
        ),
        (
            "({'a', 'b'}.contains(#context.attributes['oauth.client_id']))",
            &key,
            "`oauth2` plan or step",
        ),
        (
            "#jsonPath(#context.attributes['oauth.payload'], '$.a') == 'b'",
            &jwt(true),
            "`extractPayload: true`",
        ),
        (
            "#context.attributes['jwt'].claims['role'] == 'banned'",
            &jwt(true),
            "['jwt.claims']",
        ),
    ] {
        for found in errors_of_condition(condition, security) {
            assert!(found.contains(spelling), "{condition}: {found}");
        }
    }
}

#[test]
fn a_guard_can_depend_on_a_token_that_may_be_there() {
    let key = json!("api-key");
    for (condition, security) in [
        (BANNED, &jwt(true)),
        ("#context.attributes['jwt.claims']['role'] != 'admin'", &key),
        ("#context.attributes['jwt.claims'] == null", &key),
        (
            "(#context.attributes['jwt.claims']['role'] ?: '') == 'banned'",
            &key,
        ),
    ] {
        assert_eq!(
            errors_of_condition(condition, security),
            ["", ""],
            "{condition}"
        );
    }
    let attributes = json!([{"name": "jwt.claims", "value": "{#request.headers}"}]);
    for first in [
        json!({"policy": "jwt", "configuration": jwt(true)["configuration"]}),
        json!({"policy": "policy-assign-attributes", "configuration": {"attributes": attributes}}),
    ] {
        assert_eq!(
            errors(&json!([{"request": [first, guard(BANNED)]}]), &key),
            ""
        );
    }
}

#[test]
fn a_negation_at_the_start_of_the_braces_gets_a_spelling_that_works() {
    let mut step = guard("true");
    step["condition"] = json!("{!#request.pathInfo.startsWith('/public')}");
    let found = errors(&json!([{"request": [step]}]), &json!("api-key"));
    assert!(found.contains("`{(!#…)}`"), "{found}");
}

#[test]
fn a_search_or_a_wildcard_with_two_meanings_names_both_spellings() {
    for (condition, one, other) in [
        (
            "#request.headers['User-Agent'].contains('curl')",
            "[0] == 'curl'",
            "[0].contains('curl')",
        ),
        (
            "#request.params.get('q').contains('drop') == true",
            "[0] == 'drop'",
            "[0].contains('drop')",
        ),
        (
            "#request.pathInfo matches '/admin/*'",
            "'/admin/.*'",
            "'/admin/{0,}'",
        ),
        (
            "#request.pathInfo matches '/users/*/keys'",
            "'/users/.*/keys'",
            "'/users/{0,}/keys'",
        ),
        (
            "!@['scope'].contains('admin')",
            "`requiredScopes`",
            ".split(' ').contains('admin')",
        ),
        (
            "@.scp.contains('admin') == false",
            "`requiredScopes`",
            ".split(' ').contains('admin')",
        ),
    ] {
        for found in errors_of_condition(&condition.replace('@', CLAIMS), &jwt(true)) {
            assert!(
                found.contains(one) && found.contains(other),
                "{condition}: {found}"
            );
        }
    }
    for condition in [
        "!#request.headers['X-Role'].contains('admin')",
        "#request.headers['User-Agent'][0].contains('curl')",
        "#request.pathInfo matches '/admin/.*'",
        "#request.pathInfo matches '/admin/{0,}'",
        "#request.pathInfo matches '/v[0-9]*'",
        "@['scope'].contains('banned')",
        "!@['scope'].split(' ').contains('admin')",
        "!@['roles'].contains('admin')",
    ] {
        let found = errors_of_condition(&condition.replace('@', CLAIMS), &jwt(true));
        assert_eq!(found, ["", ""], "{condition}");
    }
}

#[test]
fn a_guard_cannot_depend_on_a_misspelt_attribute_of_a_token() {
    for (name, rest) in [
        ("jwt.claim", "['role']"),
        ("jwt.claims.role", ""),
        ("oauth.clientId", ""),
    ] {
        let condition = format!("#context.attributes['{name}']{rest} == 'banned'");
        for found in errors_of_condition(&condition, &jwt(true)) {
            assert!(found.contains("['jwt.claims']['role']"), "{name}: {found}");
        }
        let attributes = json!([{"name": name, "value": "a"}]);
        let first = json!({"policy": "policy-assign-attributes", "configuration": {"attributes": attributes}});
        let flows = json!([{"request": [first, guard(&condition)]}]);
        assert_eq!(errors(&flows, &jwt(true)), "", "{name}");
    }
}

#[test]
fn a_guard_cannot_read_claims_before_the_step_that_sets_them() {
    let key = json!("api-key");
    let verify = json!({"policy": "jwt", "configuration": jwt(true)["configuration"]});
    let banned = guard(BANNED);
    let selectors = json!([{"type": "condition", "condition": banned["condition"]}]);
    for flows in [
        json!([{"request": [banned, verify]}]),
        json!([{"request": [banned]}, {"request": [verify]}]),
        json!([{"selectors": selectors, "request": [verify, guard("true")]}]),
    ] {
        let found = errors(&flows, &key);
        assert!(found.contains("before this condition"), "{flows}: {found}");
    }
    let flows = json!([{"request": [verify]}, {"request": [banned]}]);
    assert_eq!(errors(&flows, &key), "");
}

#[test]
fn a_guard_cannot_compare_an_application_with_a_name() {
    for (test, is_rejected) in [
        ("== 'shop'", true),
        ("== '0b6f1c52-7a1e-4c0d-9f3a-5d2e8b7c4a10'", false),
        ("matches '^shop$'", false),
    ] {
        let condition = format!("#context.attributes['application'] {test}");
        for found in errors_of_condition(&condition, &json!("api-key")) {
            assert_eq!(!found.is_empty(), is_rejected, "{test}: {found}");
            assert_eq!(found.contains("matches '^shop$'"), is_rejected, "{found}");
        }
    }
}
