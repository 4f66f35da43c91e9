//! What particular manifests become.

use serde_json::{Value, json};

use super::{
    behaviour::behaviour,
    generate::yaml,
    round_trip::{convert, read},
};
use crate::edition::convert_to_v2;

const OLD: &str = "
type: proxy
apiVersion: '1'
listeners: [{type: http, paths: [{path: /shop}], entrypoints: [{type: http-proxy}]}]
endpointGroups: [{name: g, type: http-proxy, endpoints: [{name: e, type: http-proxy, configuration: {target: 'http://a.test'}}]}]
plans: [{name: p, security: {type: api-key}}]
";

fn manifest(edition: &str, spec: &str) -> Value {
    json!({"apiVersion": format!("tidegate/{edition}"), "kind": "Api", "metadata": {"name": "a"}, "spec": yaml(spec)})
}

fn old(more: &str) -> Value {
    read(&manifest("v1", &format!("{OLD}{more}")))
}

#[test]
fn short_manifests_are_exported_as_they_were_written() {
    for spec in [
        "{path: /orders, target: 'http://a.test', plans: [{name: Partners, security: api-key, rateLimit: 100/minute}]}",
        "{host: a.test, path: /a, target: ['http://a.test', 'http://b.test'], request: [{policy: mock}], failover: {enabled: true}, \
          plans: [{name: p, id: p, security: api-key, rateLimit: 20/10 seconds, quota: 10000/day}]}",
        "{path: /a, target: 'http://a.test', flows: [{request: [{policy: mock}]}], plans: [{name: p, security: api-key}]}",
        "{type: mcp-proxy, path: /a, target: 'http://a.test', plans: [{name: p, security: key-less, rateLimit: 5/hour}]}",
    ] {
        let written = manifest("v2", spec);
        assert_eq!(convert(&read(&written)).manifest, written);
    }
}

#[test]
fn old_defaults_become_explicit() {
    let expected = "
path: /shop
endpointGroups:
  - name: g
    sharedConfiguration: {http: {readTimeout: 10000, maxConcurrentConnections: 100, useCompression: true}}
    endpoints: [{name: e, configuration: {target: 'http://a.test'}}]
plans: [{name: p, security: api-key, status: staging}]
failover: {enabled: true, slowCallDuration: 2000, maxFailures: 5, idempotentOnly: false}
";
    assert_eq!(
        convert(&old("failover: {enabled: true}")).manifest,
        manifest("v2", expected)
    );
}

#[test]
fn the_comparison_of_behaviour_tells_the_editions_apart() {
    assert_ne!(behaviour(&old("")), behaviour(&read(&manifest("v2", OLD))));
}

#[test]
fn each_ignored_setting_is_reported_however_many_there_are() {
    let mut stored = old("failover: {maxRetries: 5}");
    for number in 0..250 {
        stored[format!("retired{number}")] = json!("hunter2");
    }
    let converted = convert(&stored);
    assert_eq!(converted.left_out.len(), 251);
    assert_eq!(converted.manifest, convert(&old("")).manifest);
    assert!(!format!("{converted:?}").contains("hunter2"));
}

#[test]
fn what_acts_or_prevents_a_deployment_is_kept_and_reported() {
    for (flow, kept) in [
        ("{request: [{policy: home-made}]}", "home-made"),
        (
            "{request: [{policy: ip-filtering, configuration: {whitelist: [192.0.2.1]}}]}",
            "ip-filtering",
        ),
        (
            "{request: [{policy: mock, configuration: {ssl: {enabled: true}}}]}",
            "ssl",
        ),
        (
            "{selectors: [{type: channel, entrypoints: [sse]}], request: [{policy: mock}]}",
            "sse",
        ),
    ] {
        let converted = convert(&old(&format!("flows: [{flow}]")));
        assert!(
            converted.manifest.to_string().contains(kept),
            "{converted:?}"
        );
        assert!(!converted.rejected.is_empty(), "{converted:?}");
    }
}

#[test]
fn disabled_parts_and_the_attributes_of_users_are_kept() {
    let mut stored = old(
        "resources: [{name: r, type: auth-provider-inline-resource, configuration: {users: [{username: a, password: b, team: c}]}}]",
    );
    stored["listeners"][0]["cors"] = json!({"enabled": false, "allowOrigin": ["*"]});
    let applied = read(&convert(&stored).manifest);
    assert_eq!(applied["resources"], stored["resources"]);
    assert_eq!(applied["listeners"], stored["listeners"]);
}

#[test]
fn the_steps_of_a_shared_group_keep_their_defaults() {
    let mut group = manifest(
        "v1",
        "{apiType: proxy, phase: request, steps: [{policy: rate-limit, configuration: {rate: {limit: 5}}}]}",
    );
    group["kind"] = json!("SharedPolicyGroup");
    group["metadata"]["team"] = json!("blue");
    let converted = convert_to_v2(group);
    let expected = yaml("{rate: {limit: 5}, onUnreachable: open, addHeaders: false}");
    assert_eq!(
        converted.manifest["spec"]["steps"][0]["configuration"],
        expected
    );
    assert_eq!(converted.left_out[0].path, "metadata.team");
    assert_eq!(converted.rejected, []);
}

#[test]
fn a_selector_that_repeats_the_path_is_confirmed_unless_it_selects_a_guard() {
    for (step, selector, is_rejected) in [
        ("{policy: mock}", "shop/a", false),
        (
            "{policy: rbac, configuration: {roles: [a]}}",
            "/shop/a",
            true,
        ),
    ] {
        let flows =
            format!("flows: [{{selectors: [{{type: http, path: /shop/a}}], request: [{step}]}}]");
        let converted = convert(&old(&flows));
        let flow = &converted.manifest["spec"]["flows"][0];
        assert_eq!(flow["selectors"][0]["path"], selector);
        assert_eq!(!converted.rejected.is_empty(), is_rejected, "{converted:?}");
    }
}
