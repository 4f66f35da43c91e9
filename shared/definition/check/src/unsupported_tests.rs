//! Tests that features Gravitee accepts but edges cannot run are stored and only block deployment.

use serde_json::{Value, json};
use tidegate_model::{Asset, AssetKind, SourceDocument, Violation, parse_source};

use super::{check, check_asset, tests::changed, undeployable, undeployable_asset};

const UNRESOLVED: [&str; 2] = [
    "[[ configmap `shop/value` ]]",
    "{#secrets.get('/kubernetes/shop', 'value')}",
];

/// Returns the deployment blockers of a document, asserting that it has no violations.
fn reasons(document: &Value) -> Vec<Violation> {
    let checked = check(document, &[]);
    assert_eq!(checked.violations, [], "{document}");
    undeployable(document, &checked.api.unwrap())
}

#[test]
fn unresolved_value_blocks_only_deployment() {
    for value in UNRESOLVED {
        let jwt = json!({"signature": "RSA_RS256", "publicKeyResolver": "GIVEN_KEY", "resolverParameter": value});
        let ssl = "/endpointGroups/0/sharedConfiguration/ssl";
        let step = |policy: &str, configuration: Value| json!([{"policy": policy, "configuration": configuration}]);
        for (pointer, part) in [
            (
                "/plans/0/security",
                json!({"type": "jwt", "configuration": jwt}),
            ),
            (
                ssl,
                json!({"trustStore": {"type": "PEM", "content": value}}),
            ),
            (
                ssl,
                json!({"keyStore": {"type": "PKCS12", "content": "AAAA", "password": value}}),
            ),
            (
                "/flows/0/request",
                step("json-validation", json!({"schema": value})),
            ),
            (
                "/resources",
                json!([{"name": "c", "type": "cache", "configuration": {"timeToLiveSeconds": value}}]),
            ),
        ] {
            // Of these, only `json-validation` accepts no secret.
            let is_blocked = value == UNRESOLVED[0] || pointer.starts_with("/flows");
            let found = reasons(&changed(pointer, part.clone()));
            assert_eq!(found.len(), usize::from(is_blocked), "{part}");
        }
    }
}

#[test]
fn suppresses_only_template_violations() {
    let step =
        |schema: &str| json!({"policy": "json-validation", "configuration": {"schema": schema}});
    let mut steps = vec![step(UNRESOLVED[0]); 60];
    steps.push(step("{"));
    let found = check(&changed("/flows/0/request", steps.into()), &[]).violations;
    let paths: Vec<_> = found.iter().map(|one| one.path.as_str()).collect();
    assert_eq!(paths, ["flows[0].request[60].configuration.schema"]);
}

#[test]
fn a_group_may_read_secrets_but_the_organisation_may_not() {
    let header = json!({"name": "a", "value": UNRESOLVED[1]});
    let steps = json!([{"policy": "transform-headers", "configuration": {"addHeaders": [header]}}]);
    let blockers = |kind, document: Value| {
        let asset = Asset::from_canonical(kind, &document).unwrap();
        let found = undeployable_asset(&document, &asset).into_iter();
        found.map(|one| one.path).collect::<Vec<_>>()
    };
    let group =
        json!({"id": "g", "name": "g", "apiType": "proxy", "phase": "request", "steps": steps});
    assert!(blockers(AssetKind::SharedPolicyGroup, group).is_empty());
    let organization = json!({"id": "DEFAULT", "name": "o", "flows": [{"request": steps}]});
    assert_eq!(
        blockers(AssetKind::Organization, organization),
        ["flows[0].request[0].configuration.addHeaders[0].value"]
    );
}

#[test]
fn a_shared_policy_group_is_treated_like_an_api() {
    for value in UNRESOLVED {
        let document = json!({
            "id": "g", "name": "g", "apiType": "proxy", "phase": "request", "description": value,
            "steps": [{"policy": "json-validation", "configuration": {"schema": value}}],
        });
        let asset = Asset::from_canonical(AssetKind::SharedPolicyGroup, &document).unwrap();
        assert_eq!(check_asset(&document, &asset).0, []);
        let found = undeployable_asset(&document, &asset);
        let paths: Vec<_> = found.iter().map(|one| one.path.as_str()).collect();
        assert_eq!(paths, ["steps[0].configuration.schema"]);
    }
}

#[test]
fn reports_unknown_discovery_provider() {
    let new = changed(
        "/endpointGroups/0/services",
        json!({"discovery": {"type": "zookeeper"}}),
    );
    let old = json!({
        "name": "a", "version": "1", "gravitee": "2.0.0",
        "proxy": {"virtual_hosts": [{"path": "/a"}], "groups": [{"name": "g"}]},
        "services": {"discovery": {"provider": "zookeeper"}},
        "plans": [{"name": "p", "security": "KEY_LESS", "status": "PUBLISHED"}],
    });
    let converted = parse_source("", old.to_string().as_bytes()).unwrap();
    let [SourceDocument::Api(converted)] = converted.as_slice() else {
        panic!("{converted:?}");
    };
    for document in [&new, &converted.canonical] {
        let found: Vec<_> = reasons(document).iter().map(ToString::to_string).collect();
        let expected = "endpointGroups[0].services.discovery.type: \"zookeeper\", expected consul";
        assert!(
            found.len() == 1 && found[0].starts_with(expected),
            "{found:?}"
        );
    }
}

#[test]
fn a_login_without_providers_is_deployed_with_a_notice() {
    for policy in [
        "policy-basic-authentication",
        "policy-wssecurity-authentication",
    ] {
        let steps = json!([{"policy": policy, "configuration": {"authenticationProviders": []}}]);
        let document = changed("/flows/0/request", steps);
        assert_eq!(reasons(&document), []);
        assert_eq!(
            check(&document, &[]).notices[0].code.as_str(),
            "missing-resource"
        );
    }
}
