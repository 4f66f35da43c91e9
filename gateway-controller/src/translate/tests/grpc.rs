use tidegate_model::gateway::{Match, PathMatch, Rule, compile_regex};

use super::fixture::{API, Fixture, key};

fn translate(rules: &str) -> Vec<Rule> {
    let (mut f, id) = (Fixture::new(), "GRPCRoute shop/a");
    f.spec(
        id,
        &format!("parentRefs: [{{name: main}}], rules: [{rules}]"),
    );
    f.reconcile();
    f.routes[&key(id)].rules.clone()
}

#[test]
fn a_service_outranks_a_method_but_not_both() {
    let rules = translate(&format!(
        "{{name: method, matches: [{{method: {{method: Get}}}}, {{method: {{method: Put}}}}]}},
        {{name: service, matches: [{{method: {{service: a.B}}}}], filters: [{API}]}},
        {{name: both, matches: [{{method: {{service: a.B, method: Put}}}}]}}"
    ));
    for (path, expected) in [
        ("/a.B/Get", "service"),
        ("/a.B/List", "service"),
        ("/a.B/Put", "both"),
        ("/axB/Get", "method"),
    ] {
        let best = rules.iter().rev().max_by_key(|rule| {
            let matching = rule.matches.iter().filter(|it| match &it.path {
                PathMatch::Exact(exact) => exact == path,
                PathMatch::Prefix(prefix) => path.starts_with(prefix.as_str()),
                PathMatch::Regex(pattern) => compile_regex(pattern).unwrap().is_match(path),
            });
            matching.map(Match::precedence).max()
        });
        let best = best.unwrap();
        assert_eq!(best.name.as_deref(), Some(expected), "{path}");
        assert_eq!(best.api.is_some(), expected == "service");
    }
}

#[test]
fn a_rule_for_every_method_takes_only_grpc_from_an_http_route() {
    let rules = translate("{}");
    let all = &rules[0].matches[0];
    assert!(all.precedence() > Match::default().precedence());
    let content_type = compile_regex(&all.headers[0].value).unwrap();
    assert!(content_type.is_match("application/grpc+proto"));
    assert!(!content_type.is_match("application/json"));
}
