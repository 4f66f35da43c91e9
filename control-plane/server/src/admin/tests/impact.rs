//! The findings of `apply` and `diff`, and the rejection of breaking changes.

use std::time::Duration;

use serde_json::{Value, json};
use tidegate_control_admin_apis::impact::ChangeImpact;
use tidegate_control_admin_apply::apply::DiffOptions;
use tidegate_control_admin_core::{
    AdminError, Call, PreparedWrite, impact::Cause, testing::assert_rejected,
    write_rules::WriteRules,
};
use tidegate_proto::admin::v1::{ApplyRequest, ApplyResult, apply_result::Outcome};
use tidegate_state::{ApiId, Txn, op::Deploy};

use super::cluster::{ADMIN, Cluster, ENV, api, group, manifest, members, running, with};
use crate::admin::kinds::KINDS;

const FLAG: &str = "--allow-breaking";

/// Returns the codes of the breaking findings.
pub(super) fn breaking(results: Result<Vec<ApplyResult>, AdminError>) -> Vec<String> {
    let impacts = results
        .unwrap()
        .into_iter()
        .filter_map(|result| result.impact);
    let findings = impacts.flat_map(|impact| impact.findings);
    findings
        .filter(|finding| finding.breaking)
        .map(|finding| finding.code)
        .collect()
}

fn v2(mut manifest: Value) -> Value {
    manifest["apiVersion"] = json!("tidegate/v2");
    manifest
}

fn dry_run() -> ApplyRequest {
    ApplyRequest {
        dry_run: true,
        ..ApplyRequest::default()
    }
}

/// Returns an API with the plan Gold, and with Partners as given.
fn orders(path: &str, security: &str, status: &str) -> Value {
    let mut plans = json!([
        {"id": "partners", "name": "Partners", "security": {"type": security}, "status": status},
        {"id": "gold", "name": "Gold", "security": {"type": "api-key"}, "status": "published"},
    ]);
    if security == "key-less" {
        plans[0]["paths"] = json!(["/"]);
    }
    v2(with(api("orders", path), "spec.plans", plans))
}

fn deployed() -> Cluster {
    let mut cluster = Cluster::new();
    cluster
        .deploy("ada", &[orders("/orders", "api-key", "published")])
        .unwrap();
    cluster
}

fn subscribed() -> Cluster {
    subscribe(deployed())
}

fn application(client_id: &str) -> Value {
    manifest("Application", "shop", json!({"clientId": client_id}))
}

fn subscribe(mut cluster: Cluster) -> Cluster {
    let spec =
        json!({"api": {"name": "orders"}, "application": {"name": "shop"}, "plan": "Partners"});
    let mut subscription = manifest("Subscription", "shop", spec);
    subscription["apiVersion"] = json!("gravitee.io/v1alpha1");
    let documents = [application("first"), subscription];
    cluster.deploy(ADMIN, &documents).unwrap();
    cluster
}

#[test]
fn a_breaking_v2_manifest_needs_consent_even_as_a_draft() {
    for (document, code) in [
        (orders("/orders", "key-less", "published"), "access-opens"),
        (orders("/moved", "api-key", "published"), "route-vanishes"),
        (
            orders("/orders", "api-key", "closed"),
            "subscribers-locked-out",
        ),
    ] {
        let (mut cluster, documents) = (subscribed(), [document]);
        assert_rejected(cluster.deploy("ada", &documents), FLAG);
        assert_rejected(cluster.draft("ada", &documents), FLAG);
        let results = cluster.apply("ada", &documents, dry_run()).unwrap();
        assert!(results[0].impact.as_ref().unwrap().needs_allow_breaking);
        let allowed = ApplyRequest {
            allow_breaking: true,
            ..ApplyRequest::default()
        };
        // The dry run comes when the draft is stored, and not yet deployed.
        for request in [allowed, dry_run()] {
            let codes = breaking(cluster.apply("ada", &documents, request));
            assert!(codes.iter().any(|found| found == code), "{codes:?}");
        }
    }
}

#[test]
fn another_format_needs_consent_only_to_open_access() {
    for (mut document, opens) in [
        (orders("/orders", "key-less", "published"), true),
        (orders("/moved", "api-key", "published"), false),
    ] {
        document["apiVersion"] = json!("tidegate/v1");
        let request = ApplyRequest {
            rejects_opening: true,
            ..ApplyRequest::default()
        };
        let applied = subscribed().apply("ada", &[document], request);
        if opens {
            assert_rejected(applied, FLAG);
        } else {
            assert_eq!(breaking(applied), ["route-vanishes"]);
        }
    }
}

#[test]
fn a_new_host_breaks_no_api_without_a_host() {
    let at = |name: &str, path: &str| {
        let mut document = orders(path, "key-less", "published");
        document["metadata"] = json!({"name": name});
        document["spec"]["plans"] = json!([{"name": "Open", "security": {"type": "key-less"}}]);
        [document]
    };
    let mut cluster = Cluster::new();
    cluster.deploy(ADMIN, &at("open", "/open")).unwrap();
    for documents in [at("wiki", "wiki.example/"), at("shop", "api.example/shop")] {
        let results = cluster.deploy(ADMIN, &documents).unwrap();
        assert_eq!(results[0].notices, []);
        assert_eq!(breaking(Ok(results)), [""; 0]);
    }
    // Clients know this name by now.
    assert_rejected(
        cluster.deploy(ADMIN, &at("other", "api.example/open")),
        FLAG,
    );
}

#[test]
fn a_v1_manifest_only_gets_the_findings() {
    let mut cluster = Cluster::new();
    cluster.deploy("ada", &[api("shop", "/shop")]).unwrap();
    assert_eq!(
        breaking(cluster.deploy("ada", &[api("shop", "/moved")])),
        ["route-vanishes"]
    );
}

#[test]
fn closing_a_plan_is_breaking_only_with_subscribers() {
    let closed = [orders("/orders", "api-key", "closed")];
    assert_eq!(breaking(deployed().deploy("ada", &closed)), [""; 0]);
    assert_rejected(
        subscribed().deploy("ada", &closed),
        "1 application loses access. This cannot be undone.",
    );
}

fn with_tokens(path: &str, status: &str) -> [Value; 1] {
    let mut document = orders(path, "jwt", status);
    document["spec"]["plans"][0]["security"]["configuration"] = json!({
        "signature": "RSA_RS256",
        "publicKeyResolver": "JWKS_URL",
        "resolverParameter": "https://issuer.test/keys",
        "audiences": ["orders"],
    });
    [document]
}

#[test]
fn another_client_id_is_breaking_only_for_a_token_plan() {
    let changed = [v2(application("second"))];
    assert_eq!(breaking(subscribed().deploy(ADMIN, &changed)), [""; 0]);
    let mut cluster = Cluster::new();
    cluster
        .deploy(ADMIN, &with_tokens("/orders", "published"))
        .unwrap();
    let mut cluster = subscribe(cluster);
    assert_rejected(cluster.deploy(ADMIN, &changed), FLAG);
    assert_eq!(
        breaking(cluster.deploy(ADMIN, &[application("second")])),
        ["subscribers-locked-out"]
    );
}

#[test]
fn taking_requests_from_a_subscribed_api_needs_consent() {
    let taker = [v2(api("taker", "api.example/orders"))];
    assert_eq!(breaking(deployed().deploy(ADMIN, &taker)), [""; 0]);
    assert_rejected(subscribed().deploy(ADMIN, &taker), FLAG);
    assert_rejected(subscribed().draft(ADMIN, &taker), FLAG);
}

#[test]
fn omitting_a_subscribed_plan_says_how_to_rename_it() {
    let mut document = orders("/orders", "api-key", "published");
    document["spec"]["plans"].as_array_mut().unwrap().remove(0);
    assert_rejected(
        subscribed().deploy(ADMIN, &[document]),
        "to rename the plan",
    );
}

#[test]
fn admitting_an_excluded_group_needs_consent() {
    let (mut cluster, open) = (Cluster::new(), orders("/orders", "api-key", "published"));
    let mut limited = open.clone();
    limited["spec"]["plans"][0]["excludedGroups"] = json!(["guests"]);
    let guests = manifest("Group", "guests", json!({}));
    cluster.deploy(ADMIN, &[limited, guests]).unwrap();
    assert_rejected(cluster.deploy(ADMIN, &[open]), FLAG);
}

#[test]
fn starting_a_stopped_keyless_api_needs_consent() {
    let mut cluster = Cluster::new();
    let shop = |state: &str| with(api("shop", "/shop"), "spec.state", state);
    cluster.deploy("ada", &[shop("stopped")]).unwrap();
    assert_rejected(cluster.deploy("ada", &[v2(shop("started"))]), FLAG);
}

#[test]
fn a_token_plan_may_have_clients_without_subscriptions() {
    let mut cluster = Cluster::new();
    cluster
        .deploy(ADMIN, &with_tokens("/orders", "published"))
        .unwrap();
    for (path, status) in [("/orders", "closed"), ("/moved", "published")] {
        assert_rejected(cluster.deploy(ADMIN, &with_tokens(path, status)), FLAG);
    }
}

#[test]
fn a_keyed_api_without_subscribers_moves_without_consent() {
    let moved = [orders("/moved", "api-key", "published")];
    assert_eq!(breaking(deployed().deploy("ada", &moved)), [""; 0]);
}

#[test]
fn many_dependents_are_sampled_unless_a_finding_can_reject_the_change() {
    let mut cluster = Cluster::new();
    let step = json!({"policy": "ip-filtering", "configuration": {"whitelistIps": ["192.0.2.1"]}});
    let flows = json!([{"request": [step]}]);
    let apis: Vec<_> = (0..250)
        .map(|number| {
            with(
                api(&format!("a{number}"), &format!("/a{number}")),
                "spec.flows",
                flows.clone(),
            )
        })
        .collect();
    for batch in apis.chunks(50) {
        cluster.deploy(ADMIN, batch).unwrap();
    }
    let organization = |flows: Value| manifest("Organization", "acme", json!({"flows": flows}));
    let documents = [
        group("g", "g", "a"),
        running(api("zoo", "/zoo"), "g"),
        organization(flows.clone()),
    ];
    cluster.deploy(ADMIN, &documents).unwrap();
    let results = cluster.deploy(ADMIN, &[organization(json!([]))]).unwrap();
    let impact = results[0].impact.as_ref().unwrap();
    assert_eq!(impact.findings[0].api_name, "zoo");
    assert!(impact.missing_data.contains("sample"), "{impact:?}");

    // Now only an API that no sample includes relies on the organisation.
    let zoo = with(api("zoo", "/zoo"), "spec.flows", flows.clone());
    cluster.deploy(ADMIN, &[zoo, api("zulu", "/zulu")]).unwrap();
    cluster.deploy(ADMIN, &[organization(flows)]).unwrap();
    assert_rejected(
        cluster.deploy(ADMIN, &[v2(organization(json!([])))]),
        "zulu: ",
    );
}

#[test]
fn a_stopped_api_does_not_open_unnoticed() {
    let mut cluster = Cluster::new();
    let stopped = |security| {
        [with(
            orders("/orders", security, "published"),
            "spec.state",
            "stopped",
        )]
    };
    cluster.deploy("ada", &stopped("api-key")).unwrap();
    assert_rejected(cluster.deploy("ada", &stopped("key-less")), FLAG);
}

#[test]
fn pruning_beside_a_v2_manifest_needs_consent() {
    let mut cluster = Cluster::new();
    let request = ApplyRequest {
        deploy: true,
        prune: true,
        managed_by: "repository".into(),
        ..ApplyRequest::default()
    };
    let documents = [v2(api("a", "/a")), v2(api("b", "/b"))];
    cluster.apply("ada", &documents, request.clone()).unwrap();
    assert_rejected(cluster.apply("ada", &documents[..1], request), FLAG);
}

#[test]
fn shared_steps_are_judged_in_the_apis_that_run_them() {
    let steps =
        json!([{"policy": "ip-filtering", "configuration": {"whitelistIps": ["192.0.2.1"]}}]);
    let organization = manifest("Organization", "acme", json!({"flows": []}));
    let mut cluster = Cluster::new();
    cluster
        .deploy(
            ADMIN,
            &[group("g", "g", "a"), running(api("shop", "/shop"), "g")],
        )
        .unwrap();
    for (open, field, protection) in [
        (organization, "spec.flows", json!([{"request": steps}])),
        (group("g", "g", "a"), "spec.steps", steps),
    ] {
        cluster
            .deploy(ADMIN, &[with(open.clone(), field, protection)])
            .unwrap();
        assert_rejected(cluster.draft(ADMIN, &[v2(open.clone())]), "shop: ");
        assert_eq!(
            breaking(cluster.deploy(ADMIN, &[open])),
            ["protection-removed"]
        );
    }
}

#[test]
fn a_diff_says_what_runs() {
    let (mut cluster, file) = (Cluster::new(), [api("shop", "/shop")]);
    for (running, difference, line) in [
        (
            api("shop", "/hotfix"),
            "edges run deployment 1, which differs",
            "/hotfix",
        ),
        (
            with(api("shop", "/shop"), "spec.state", "stopped"),
            "it is stopped",
            "-state: stopped",
        ),
    ] {
        cluster.deploy(ADMIN, &[running]).unwrap();
        cluster.draft(ADMIN, &file).unwrap();
        for is_live in [false, true] {
            cluster.diff = Some(DiffOptions {
                is_live,
                is_read_only: true,
            });
            let result = cluster.apply(ADMIN, &file, dry_run()).unwrap().remove(0);
            assert_eq!(result.live_difference, difference);
            assert_eq!(result.diff.contains(line), is_live, "{}", result.diff);
            assert_eq!(result.outcome() == Outcome::Updated, is_live);
        }
    }
}

#[test]
fn a_reader_gets_findings_and_cannot_test_a_guess_of_a_secret() {
    let shop = |path: &str, secret: &str| {
        let properties = json!([{"key": "token", "value": secret, "encryptable": true}]);
        [with(api("shop", path), "spec.properties", properties)]
    };
    let mut cluster = Cluster::new();
    cluster.deploy("ada", &shop("/shop", "right")).unwrap();
    cluster.diff = Some(DiffOptions {
        is_live: false,
        is_read_only: true,
    });
    assert_rejected(
        cluster.apply("bob", &shop("/shop", "right"), dry_run()),
        "not a member",
    );
    let reviewer = members("api/shop", json!([{"user": "bob", "roles": ["REVIEWER"]}]));
    cluster.deploy(ADMIN, &[reviewer]).unwrap();
    let [right, wrong] = ["right", "wrong"].map(|guess| {
        cluster
            .apply("bob", &shop("/moved", guess), dry_run())
            .unwrap()
    });
    assert_eq!(right, wrong);
    let finding = &right[0].impact.as_ref().unwrap().findings[0];
    assert_eq!(
        (finding.code.as_str(), finding.applications),
        ("route-vanishes", None)
    );
}

#[test]
fn a_failed_comparison_prevents_only_a_write_that_needs_it() {
    let (cluster, cause) = (deployed(), Cause::new("Api", "orders"));
    let rules = WriteRules {
        registry: KINDS,
        authorize: Vec::new(),
        change: Vec::new(),
        check: vec![Box::new(ChangeImpact(None))],
        record: Vec::new(),
    };
    let call = Call::internal(ADMIN, Duration::from_secs(1));
    let principal = cluster.principal(ADMIN);
    let run = |write: &mut PreparedWrite| {
        rules.complete(&cluster.state, (&call, &principal), &Txn::default(), write)
    };
    let unreadable = Deploy {
        environment: ENV.clone(),
        api_id: ApiId::unchecked("orders"),
        ..Deploy::default()
    };
    let mut write = PreparedWrite::default();
    write.ops.push(unreadable.into());
    let impact = run(&mut write).unwrap().impacts[&cause].render();
    assert!(impact.missing_data.contains("unknown"), "{impact:?}");
    write.impact.guarded.insert(cause);
    run(&mut write).unwrap_err();
}
