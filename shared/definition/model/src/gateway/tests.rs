use std::collections::BTreeSet;

use proptest::{collection::vec, prelude::*, sample::select};
use serde_json::{Value, json};

use super::*;
use crate::{
    ExportInfo, SourceDocument, Violation, api::RouteListener, deployable,
    document::export_manifest, parse_source, parse_value, schema::Shape, validate_api,
};

const FULL_GATEWAY: &str = "
tag: eu
backendCertificate: {certificate: chain, key: hidden}
ports:
  - port: 443
    boundPort: 8443
    protocol: https
    clientValidation: {caCertificates: roots, insecureFallback: true}
    listeners:
      - {name: web, host: '*.shop.test', namespace: shop, certificates: [{certificate: chain, key: hidden}]}
";

const FULL_ROUTE: &str = "
tag: eu
namespace: shop
parents: [{gateway: eu.main, listener: web, hosts: [a.shop.test]}]
rank: {createdMs: 1700000000000, name: shop/orders}
rules:
  - name: orders
    api: Orders
    matches:
      - {path: {prefix: /a}, method: GET, headers: [{name: a, value: b+, regex: true}], query: [{name: q}]}
    filters:
      requestHeaders: {set: [{name: a, value: '{#request.id} ${HOME}'}], add: [{name: b, value: 'secret://a/b:c'}]}
      responseHeaders: {remove: [server]}
      rewrite: {host: b.test, path: {prefix: ''}}
      mirrors: [{upstream: {target: {address: {host: '::1', port: 81}}}, fraction: {numerator: 1, denominator: 3}}]
    cors:
      allowOrigins: ['*', 'https://*.shop.test:8443']
      allowMethods: [GET]
      allowHeaders: ['*']
      exposeHeaders: [a]
      allowCredentials: true
      maxAgeSeconds: 5
    timeouts: {requestMs: 0, backendRequestMs: 10}
    retry: {attempts: 2, statuses: [503], backoffMs: 5}
    backends:
      - upstream:
          target: {service: {namespace: shop, name: orders, port: 80}}
          http2: true
          tls: {serverName: a.test, caCertificates: roots, dnsNames: ['*.a.test'], uris: ['spiffe://a.test/b']}
      - {upstream: {target: {invalid: missing}}, weight: 0, filters: {redirect: {}}}
  - matches: [{path: {exact: /b}}, {path: {regex: /c.*}, grpc: {serviceLength: 3, methodLength: 1}}, {}]
    filters: {redirect: {scheme: http, host: c.test, port: 80, path: {full: /d}, status: 308}}
  - {invalid: unknown filter}
";

fn yaml(text: &str) -> Value {
    parse_value("a.yaml", format!("---\n{text}").as_bytes()).unwrap()
}

fn paths(violations: &[Violation]) -> Vec<&str> {
    violations.iter().map(|one| one.path.as_str()).collect()
}

fn route_spec(hosts: &str, rule: &str) -> Value {
    yaml(&format!(
        "tag: eu\nnamespace: shop\nparents: [{{gateway: eu.main, listener: web, hosts: [{hosts}]}}]\nrules: [{{{rule}}}]"
    ))
}

fn protecting(hosts: &str, condition: &str) -> Route {
    Route::read(&route_spec(
        hosts,
        &format!("api: a, matches: [{{{condition}}}]"),
    ))
    .unwrap()
}

/// Collects `OBJECT.FIELD` for each declared field, with whether it is present.
fn collect_fields(value: &Value, shape: Shape, found: &mut BTreeSet<(String, bool)>) {
    match (shape, value) {
        (Shape::List(item), Value::Array(items)) => {
            for value in items {
                collect_fields(value, *item, found);
            }
        }
        (Shape::Object(object), _) => {
            for field in object.fields {
                let value = &value[field.name];
                found.insert((format!("{}.{}", object.name, field.name), !value.is_null()));
                collect_fields(value, field.shape, found);
            }
        }
        _ => {}
    }
}

#[test]
fn every_declared_field_is_read_and_written_unchanged() {
    let (gateway, route) = (yaml(FULL_GATEWAY), yaml(FULL_ROUTE));
    assert_eq!(json!(Gateway::read(&gateway).unwrap()), gateway);
    assert_eq!(json!(Route::read(&route).unwrap()), route);
    let mut found = BTreeSet::new();
    collect_fields(&gateway, ports::routing_gateway::SHAPE, &mut found);
    collect_fields(&route, route::gateway_route::SHAPE, &mut found);
    for (field, _) in &found {
        assert!(found.contains(&(field.clone(), true)), "{field}");
    }
}

#[test]
fn an_exported_route_is_read_back() {
    let mut document = yaml(FULL_ROUTE);
    document["name"] = json!("eu.orders");
    let text = export_manifest("Route", &document, &ExportInfo::default()).unwrap();
    let SourceDocument::Manifest(manifest) =
        parse_source("a.yaml", text.as_bytes()).unwrap().remove(0)
    else {
        panic!("{text}");
    };
    let read = Route::read(&ROUTE.read(&manifest).unwrap().canonical).unwrap();
    assert_eq!(json!(read), yaml(FULL_ROUTE));
    assert!(read.violations().is_empty());
}

#[test]
fn a_null_api_does_not_make_a_rule_keyless() {
    let violations = (ROUTE.validate)(&route_spec("", "api: null"));
    assert_eq!(paths(&violations), ["rules[0].api"]);
}

#[test]
fn other_spellings_give_the_same_route() {
    let one = route_spec(
        "A.Test",
        "name: null, matches: [{method: get, query: [{name: v, value: 2}]}], filters: {redirect: {scheme: HTTPS, port: '81'}}",
    );
    let other = route_spec(
        "a.test",
        "matches: [{method: GET, query: [{name: v, value: '2'}]}], filters: {redirect: {scheme: https, port: 81}}",
    );
    assert_eq!(Route::read(&one).unwrap(), Route::read(&other).unwrap());
}

#[test]
#[rustfmt::skip]
fn violations_of_a_rule_name_the_field() {
    for (rule, path) in [
        ("apis: a", "apis"),
        ("api: ''", "api"),
        ("matches: [{path: /a}]", "matches[0].path"),
        ("matches: [{path: {exact: /a, prefix: /a}}]", "matches[0].path"),
        ("matches: [{path: {exact: a}}]", "matches[0].path.exact"),
        ("matches: [{path: {prefix: /a/%2e%2E/b}}]", "matches[0].path.prefix"),
        ("matches: [{path: {regex: 'a)|(b'}}]", "matches[0].path.regex"),
        ("matches: [{path: {regex: '(a{999}){999}'}}]", "matches[0].path.regex"),
        ("matches: [{headers: [{name: a b}]}]", "matches[0].headers[0].name"),
        ("filters: {requestHeaders: {remove: [Content-Length]}}", "filters.requestHeaders.remove[0]"),
        (r#"filters: {responseHeaders: {set: [{name: a, value: "b\nc"}]}}"#, "filters.responseHeaders.set[0].value"),
        ("filters: {redirect: {status: 304}}", "filters.redirect.status"),
        ("filters: {redirect: {}, rewrite: {}}", "filters.rewrite"),
        ("matches: [{path: {exact: /a}}], filters: {rewrite: {path: {prefix: /b}}}", "filters.rewrite.path.prefix"),
        ("cors: {allowOrigins: ['https://.*']}", "cors.allowOrigins[0]"),
        ("retry: {attempts: 11}", "retry.attempts"),
        ("backends: [{weight: 1}]", "backends[0].upstream"),
        ("backends: [{upstream: {target: {service: {namespace: a/b, name: c, port: 80}}}}]", "backends[0].upstream.target.service.namespace"),
    ] {
        let spec = route_spec("", rule);
        assert_eq!(paths(&(ROUTE.validate)(&spec)), [format!("rules[0].{path}").as_str()], "{rule}");
        if let Ok(typed) = serde_json::from_value::<Route>(spec) {
            assert_eq!(paths(&typed.rules[0].violations()), [path], "{rule}");
        }
    }
}

#[test]
#[rustfmt::skip]
fn violations_of_a_gateway_name_the_field_and_quote_no_key() {
    for (ports, path) in [
        ("{port: 0}", "ports[0].port"),
        ("{port: 80}, {port: 80}", "ports[1].port"),
        ("{port: 80}, {port: 81, boundPort: 80}", "ports[1].boundPort"),
        ("{port: 80, clientValidation: {caCertificates: a}}", "ports[0].clientValidation"),
        ("{port: 80, listeners: [{name: a}, {name: b}]}", "ports[0].listeners[1].host"),
        ("{port: 80, listeners: [{name: a, host: 'a.*'}]}", "ports[0].listeners[0].host"),
        ("{port: 80, listeners: [{name: a}]}, {port: 81, listeners: [{name: a}]}", "ports[1].listeners[0].name"),
        ("{port: 80, listeners: [{name: a, certificates: [{certificate: a, key: hidden}]}]}", "ports[0].listeners[0].certificates"),
        ("{port: 80, listeners: [{name: a, certificates: [hidden]}]}", "ports[0].listeners[0].certificates[0]"),
    ] {
        let found = (GATEWAY.validate)(&yaml(&format!("tag: eu\nports: [{ports}]")));
        assert_eq!(paths(&found), [path], "{ports}");
        assert!(!format!("{found:?}").contains("hidden"));
    }
    let mut gateway = Gateway::read(&yaml(FULL_GATEWAY)).unwrap();
    assert!(!format!("{gateway:?}").contains("hidden"));
    assert_eq!(gateway.certificates_mut().count(), 2);
}

#[test]
fn names_and_parents_stay_within_the_tag() {
    assert!(check_resource_name("eu", "eu.shop.a_1").is_ok());
    for name in ["eu", "eu.", "eu-west.a", "eu.A", "eu.".repeat(41).as_str()] {
        assert!(check_resource_name("eu", name).is_err(), "{name}");
    }
    let route = Route {
        tag: "us".to_owned(),
        ..protecting("", "")
    };
    assert_eq!(paths(&route.violations()), ["parents[0].gateway"]);
}

#[test]
fn precedence_follows_path_method_headers_and_query() {
    let of = |condition: &str| protecting("", condition).rules[0].matches[0].precedence();
    let ascending = [
        "",
        "query: [{name: a}]",
        "headers: [{name: a}]",
        "method: GET",
        "path: {prefix: /a}",
        "path: {prefix: /a/b}",
        "path: {regex: /}",
        "path: {regex: /}, method: GET",
        "path: {regex: /a.*}",
        "path: {exact: /}",
    ];
    assert!(ascending.map(of).is_sorted_by(|one, next| one < next));
    assert_eq!(of("path: {prefix: /a/}"), of("path: {prefix: /a}"));
}

#[test]
fn a_wildcard_stands_for_one_or_more_labels() {
    let hosts = ["b.a.test", "c.b.a.test", "a.test", "ba.test"];
    assert_eq!(
        hosts.map(|host| host_matches("*.a.test", host)),
        [true, true, false, false]
    );
    assert_eq!(
        host_keys("b.a.test").collect::<Vec<_>>(),
        ["b.a.test", ".a.test", ".test", ""]
    );
    assert_eq!(host_intersection("*.a.test", "*.test"), Some("*.a.test"));
    assert_eq!(host_intersection("*.a.test", "a.test"), None);
}

#[test]
fn only_disjoint_conditions_separate_matches() {
    let of = |condition: &str| protecting("", condition).rules[0].matches[0].clone();
    let protected = of("path: {prefix: /pay}, method: GET, headers: [{name: v, value: a}]");
    for (condition, expected) in [
        ("", true),
        ("path: {exact: /p%61y}", true),
        ("path: {regex: '/x|/pay'}", true),
        ("path: {regex: '(?i)/PAY.*'}", true),
        ("path: {regex: '(?i)/billing(/|$)(.*)'}", false),
        ("path: {regex: '/(healthz|readyz)'}", false),
        ("path: {regex: '/(healthz|pay)/.*'}", true),
        ("path: {regex: '/(a|b)?.*'}", true),
        ("path: {prefix: /%C3%A9}", false),
        ("path: {prefix: /payroll}", false),
        ("path: {regex: /shop/.*}", false),
        ("method: PUT", false),
        ("headers: [{name: V, value: b}]", false),
    ] {
        assert_eq!(
            of(condition).may_intersect(&protected),
            expected,
            "{condition}"
        );
    }
}

fn any_match() -> impl Strategy<Value = Match> {
    let pieces = select(vec![
        "a", "b", "A", "/", "a?", "/?", "b*", "a+*", "b{0}", ".*", "|/", "(a|/)", "(?i)A",
        "(a|b)?", "(b|)",
    ]);
    let pattern = (select(vec!["/", "(?i)/"]), vec(pieces, 0..4));
    let path = prop_oneof![
        "(/[ab]{1,2}){1,2}/?".prop_map(PathMatch::Exact),
        "(/[ab]{1,2}){0,2}/".prop_map(PathMatch::Prefix),
        pattern.prop_map(|(start, pieces)| PathMatch::Regex(format!("{start}{}", pieces.concat()))),
    ];
    path.prop_map(|path| Match {
        path,
        ..Match::default()
    })
}

/// Returns the short paths that a match of [`any_match`] accepts.
fn accepted_paths(one: &Match) -> BTreeSet<String> {
    let pattern = match &one.path {
        PathMatch::Exact(pattern) | PathMatch::Regex(pattern) => pattern.clone(),
        PathMatch::Prefix(prefix) => format!("{}(/.*)?", prefix.trim_end_matches('/')),
    };
    let regex = compile_regex(&pattern).unwrap();
    let mut all = vec!["/".to_owned()];
    for index in 0..121 {
        let longer = ['a', 'b', '/'].map(|next| format!("{}{next}", all[index]));
        all.extend(longer);
    }
    all.into_iter()
        .filter(|path| regex.is_match(path))
        .collect()
}

proptest! {
    #[test]
    fn may_intersect_misses_no_common_request(one in any_match(), other in any_match()) {
        prop_assert!(one.may_intersect(&other) || accepted_paths(&one).is_disjoint(&accepted_paths(&other)));
    }
}

#[test]
fn the_keyless_api_is_deployable_and_consents_to_its_cluster() {
    let object = keyless_api("DEFAULT", &"a".repeat(NAME_BYTES_MAX), "eu");
    let definition = object.definition.parse();
    let api = validate_api(&definition, &[]).unwrap();
    deployable(&api).unwrap();
    assert_eq!(api.id, object.id);
    let consent = RouteListener::of_definition(&definition).unwrap();
    assert_eq!(api.route_listener(), Some(&consent));
    assert!(consent.allows("eu", "shop") && !consent.allows("us", "shop"));
}

#[test]
fn the_state_follows_from_the_problems() {
    let state = |reasons: &[&str]| {
        let problems = reasons.iter().map(|name| Problem {
            reason: Reason::parse(name),
            ..Problem::default()
        });
        RoutingStatus::new(1, problems.collect()).state.as_str()
    };
    assert_eq!(state(&[]), "programmed");
    assert_eq!(state(&["Pending", "NoEdges"]), "pending");
    assert_eq!(state(&["Pending", "Later"]), "degraded");
    let later = json!({"state": "degraded", "new": 1, "problems": [{"reason": "Later"}]});
    let status: RoutingStatus = serde_json::from_value(later).unwrap();
    assert_eq!(status.problems[0].reason, Reason::Unknown);
}

#[test]
fn everyday_patterns_compile_with_ascii_classes() {
    for (pattern, accepted, rejected) in [
        (r"/\w{6}", "/ab_12C", "/abcdeé"),
        (r"(?i)/[\w-]{1,255}", "/a-B", "/a.b"),
        (r"/\d{1,64}", "/42", "/٤"),
        (r"/[^/]{1,255}", "/é", "/a/b"),
        (r"[^\W\d]\s\S\D", "a é.", "1 é."),
        (r"\\w\.", r"\w.", r"\a."),
    ] {
        let regex = compile_regex(pattern).unwrap();
        assert!(
            regex.is_match(accepted) && !regex.is_match(rejected),
            "{pattern}"
        );
    }
    assert!(compile_regex(r"[+-\w]").is_err());
}
