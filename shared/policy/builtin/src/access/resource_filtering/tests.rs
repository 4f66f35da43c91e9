//! Tests for path and method rules, and for bypass attempts.

use std::sync::Arc;

use http::Method;
use serde_json::{Value, json};
use tidegate_model::NoticeCode;
use tidegate_policy::{Phase, RequestPath};

use crate::testing::{compile_error, example, exchange, failure, run};

const NAME: &str = "resource-filtering";

fn status(configuration: &Value, method: &str, target: &'static str) -> u16 {
    let mut exchange = exchange();
    exchange.request.method = Method::from_bytes(method.as_bytes()).unwrap();
    exchange.request.path = RequestPath::new(
        http::uri::PathAndQuery::from_static(target),
        Arc::from("/shop/"),
    );
    let outcome = run(NAME, configuration, Phase::Request, &mut exchange);
    if outcome.is_continue() {
        return 200;
    }
    let failure = failure(outcome);
    let key = match failure.status.as_u16() {
        405 => "RESOURCE_FILTERING_METHOD_NOT_ALLOWED",
        _ => "RESOURCE_FILTERING_FORBIDDEN",
    };
    assert_eq!(failure.key.as_deref(), Some(key));
    assert_eq!(
        failure.parameters[0].1.as_text(),
        Some(exchange.request.path.raw())
    );
    failure.status.as_u16()
}

#[test]
fn documented_example_runs() {
    let configuration = example("resource-filtering");
    for (method, target, expected) in [
        ("GET", "/shop/items/7", 200),
        ("DELETE", "/shop/items/7", 405),
        ("GET", "/shop/orders", 403),
        ("GET", "/shop/items/internal/7", 403),
    ] {
        assert_eq!(status(&configuration, method, target), expected, "{target}");
    }
}

#[test]
fn patterns_hold_with_and_without_the_context_path() {
    for pattern in ["/items", "items", "/shop/items", "/shop/*"] {
        let configuration = json!({"whitelist": [{"pattern": pattern}]});
        assert_eq!(
            status(&configuration, "GET", "/shop/items"),
            200,
            "{pattern}"
        );
        assert_eq!(
            status(&configuration, "GET", "/shop/x/items"),
            403,
            "{pattern}"
        );
    }
}

#[test]
fn get_includes_head_only_in_a_blacklist() {
    for (list, listed, method, expected) in [
        ("blacklist", "GET", "HEAD", 405),
        ("blacklist", "HEAD", "GET", 200),
        ("blacklist", "POST", "HEAD", 200),
        ("whitelist", "GET", "HEAD", 405),
    ] {
        let configuration = json!({list: [{"pattern": "/**", "methods": [listed]}]});
        let found = status(&configuration, method, "/shop/a");
        assert_eq!(found, expected, "{list} {listed} {method}");
    }
}

#[test]
fn methods_narrow_a_rule_and_decide_between_403_and_405() {
    let configuration = json!({"blacklist": [
        {"pattern": "/a", "methods": ["post", "OTHER"]},
        {"pattern": "/b"}
    ]});
    for (method, target, expected) in [
        ("GET", "/shop/a", 200),
        ("POST", "/shop/a", 405),
        ("PURGE", "/shop/a", 405),
        ("POST", "/shop/b", 403),
        ("GET", "/shop/c", 200),
    ] {
        assert_eq!(
            status(&configuration, method, target),
            expected,
            "{method} {target}"
        );
    }
}

#[test]
fn encoding_and_dot_segments_do_not_bypass_rules() {
    let denied = json!({"blacklist": [{"pattern": "/admin/**"}]});
    let allowed = json!({"whitelist": [{"pattern": "/public/**"}]});
    for target in [
        "/shop/%61dmin",
        "/shop/public/../admin",
        "/shop/public/%2e%2e/admin/x",
        "/shop//admin",
        "/shop/admin;v=1",
        "/shop/public/..;/admin",
        "/shop/public/..%3Bv=1/admin/x",
        "/shop/public/..%5Cadmin",
    ] {
        assert_eq!(status(&denied, "GET", target), 403, "{target}");
        assert_eq!(status(&allowed, "GET", target), 403, "{target}");
    }
    assert_eq!(status(&allowed, "GET", "/shop/public/a%20b"), 200);
    assert_eq!(status(&allowed, "GET", "/shop/public/a;v=1"), 200);
}

#[test]
fn rejects_invalid_config_with_path() {
    for (configuration, path) in [
        (
            json!({"whitelist": [{"pattern": "/a", "methods": ["GET", "a b"]}]}),
            "whitelist[0].methods[1]",
        ),
        (
            json!({"blacklist": [{"pattern": [1]}]}),
            "blacklist[0].pattern",
        ),
        (
            json!({"blacklist": [{"pattern": "x".repeat(9000)}]}),
            "blacklist[0].pattern",
        ),
    ] {
        assert_eq!(compile_error(NAME, &configuration).path, path);
    }
}

#[test]
fn a_variable_matches_a_segment_and_an_invalid_one_admits_nothing() {
    for (list, pattern, expected) in [
        ("blacklist", "/users/{id}/secrets", 403),
        ("whitelist", "/users/{id}/secrets", 200),
        ("blacklist", "/users/{id:[}/secrets", 403),
        ("whitelist", "/users/{id:[}/secrets", 403),
        ("blacklist", "/users/{id:[}/other", 200),
    ] {
        let configuration = json!({list: [{"pattern": pattern}]});
        assert_eq!(
            status(&configuration, "GET", "/shop/users/7/secrets"),
            expected,
            "{configuration}"
        );
    }
}

#[test]
fn a_whitelist_with_a_variable_matches_the_context_path_only_by_name() {
    for (list, pattern, target, expected) in [
        ("whitelist", "/{tenant}/{id}", "/shop/admin", 403),
        ("whitelist", "/*/{id}", "/shop/admin", 403),
        ("whitelist", "/{tenant}/{id}", "/shop/acme/7", 200),
        ("whitelist", "/shop/{:.+}", "/shop/7", 200),
        ("blacklist", "/{api}/admin", "/shop/admin", 403),
    ] {
        let configuration = json!({list: [{"pattern": pattern}]});
        assert_eq!(
            status(&configuration, "GET", target),
            expected,
            "{pattern} {target}"
        );
    }
}

#[test]
fn a_misleading_pattern_gets_a_warning() {
    let invalid = Some(NoticeCode::InvalidPattern);
    for (list, pattern, expected) in [
        ("blacklist", "/c/:id", invalid),
        ("blacklist", "/c/{*rest}", invalid),
        ("blacklist", "/c/{p:.*}", invalid),
        ("blacklist", "/c/{id:[}", invalid),
        ("whitelist", "/{#api.properties['a']}/**", invalid),
        ("whitelist", "/c/{id}", None),
        ("whitelist", "/c/{:.+}", None),
        ("blacklist", "/c/{id}:cancel", None),
    ] {
        let configuration = json!({list: [{"pattern": pattern}]});
        let report = crate::find(NAME)
            .unwrap()
            .check(&configuration, &crate::Placement::default());
        assert_eq!(
            report.notices.first().map(|notice| notice.code),
            expected,
            "{pattern}"
        );
    }
}

#[test]
fn an_overridden_method_must_pass_too_unless_it_carries_soap() {
    let to_post = ("policy-override-request-method", json!({"method": "POST"}));
    let to_soap = ("rest-to-soap", json!({"envelope": "<a/>"}));
    for ((policy, first), list, methods, passes) in [
        (&to_post, "blacklist", &["POST"][..], false),
        (&to_post, "blacklist", &["GET"], false),
        (&to_post, "whitelist", &["GET"], false),
        (&to_post, "whitelist", &["GET", "POST"], true),
        (&to_soap, "whitelist", &["GET"], true),
    ] {
        let mut exchange = exchange();
        assert!(run(policy, first, Phase::Request, &mut exchange).is_continue());
        let configuration = json!({list: [{"pattern": "/**", "methods": methods}]});
        let outcome = run(NAME, &configuration, Phase::Request, &mut exchange);
        assert_eq!(outcome.is_continue(), passes, "{policy} {configuration}");
    }
}

#[test]
fn only_a_blacklist_ignores_letter_case_and_a_final_slash() {
    for (pattern, target) in [
        ("/admin/**", "/shop/Admin/users"),
        ("/admin", "/shop/ADMIN"),
        ("/admin", "/shop/admin/"),
        ("/*.env", "/shop/a.ENV"),
        ("/users/{id}/secrets", "/shop/users/7/Secrets/"),
    ] {
        for list in ["blacklist", "whitelist"] {
            let configuration = json!({list: [{"pattern": pattern}]});
            assert_eq!(
                status(&configuration, "GET", target),
                403,
                "{list} {target}"
            );
        }
    }
    let others = json!({"blacklist": [{"pattern": "/users/{id:(?!me$).*}"}]});
    assert_eq!(status(&others, "GET", "/shop/users/ME"), 403);
    assert_eq!(status(&others, "GET", "/shop/users/me"), 200);
}

#[test]
fn a_blacklist_with_subpaths_covers_the_tree() {
    for pattern in ["/admin", "/admin/", "/admin/*", "/admin/**", "/shop/admin"] {
        let configuration = json!({"blacklist": [{"pattern": pattern}], "blacklistSubpaths": true});
        for (target, expected) in [
            ("/shop/admin", 403),
            ("/shop/admin/", 403),
            ("/shop/Admin/u", 403),
            ("/shop/admin/u/1", 403),
            ("/shop/admin.json", 403),
            ("/shop/Admin%2Exml/", 403),
            ("/shop/admin.2", 200),
            ("/shop/administration.json", 200),
            ("/shop/administration", 200),
            ("/shop/items/admin", 200),
        ] {
            let found = status(&configuration, "GET", target);
            assert_eq!(found, expected, "{pattern} {target}");
        }
    }
    let exact = json!({"blacklist": [{"pattern": "/admin"}]});
    assert_eq!(status(&exact, "GET", "/shop/admin/u"), 200);
}

#[test]
fn a_blacklist_with_a_final_slash_also_denies_the_path_without_it() {
    for (list, pattern, target, expected) in [
        ("blacklist", "/admin/", "/shop/admin", 403),
        ("blacklist", "/admin/", "/shop/admin/", 403),
        ("blacklist", "/admin/", "/shop/Admin", 403),
        ("blacklist", "/shop/admin/", "/shop/admin", 403),
        ("blacklist", "/users/{id}/", "/shop/users/7", 403),
        ("blacklist", "/users/*/", "/shop/users", 200),
        ("blacklist", "/admin/", "/shop/admins", 200),
        ("whitelist", "/admin/", "/shop/admin", 403),
    ] {
        let configuration = json!({list: [{"pattern": pattern}]});
        let found = status(&configuration, "GET", target);
        assert_eq!(found, expected, "{list} {pattern} {target}");
    }
}
