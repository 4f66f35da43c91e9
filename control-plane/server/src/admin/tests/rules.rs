//! One example of each rule, and of what it must leave alone.

use serde_json::json;
use tidegate_control_admin_cluster::cluster::isolation_findings;
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_proto::admin::v1::{ApplyRequest, ApplyResult, apply_result::Outcome};
use tidegate_state::{Op, record::AssetSharing};

use super::cluster::{
    ADMIN, Cluster, ENV, api, dictionary, group, manifest, members, running, with,
};

#[track_caller]
pub(super) fn assert_rejected(result: Result<Vec<ApplyResult>, AdminError>, cause: &str) {
    let error = result.unwrap_err();
    let message = match &error {
        AdminError::Exists { code, .. } | AdminError::FailedPrecondition { code, .. } => {
            format!("{code} {error:?}")
        }
        _ => format!("{error:?}"),
    };
    assert!(message.contains(cause), "{message}");
}

pub(super) fn codes(results: Result<Vec<ApplyResult>, AdminError>) -> Vec<String> {
    let notices = results
        .unwrap()
        .into_iter()
        .flat_map(|result| result.notices);
    notices.map(|notice| notice.code).collect()
}

fn findings(cluster: &Cluster) -> Vec<String> {
    let found = isolation_findings(&cluster.state).unwrap();
    found
        .into_iter()
        .flatten()
        .map(|one| format!("{:?} {}", one.severity(), one.code))
        .collect()
}

#[test]
fn a_host_takes_no_path_of_another_team() {
    let mut cluster = Cluster::new();
    cluster
        .deploy(
            "ada",
            &[
                api("pay", "/payments"),
                api("orders", "shop.example/orders"),
            ],
        )
        .unwrap();
    for route in [
        "api.example/",
        "api.example/payments/v1",
        "shop.example:443/orders",
    ] {
        assert_rejected(
            cluster.deploy("bob", &[api("b", route)]),
            "takes requests from another team's API",
        );
    }
    assert!(codes(cluster.deploy("bob", &[api("b", "api.example/other")])).is_empty());
    assert_eq!(
        codes(cluster.deploy("ada", &[api("own", "api.example/payments")])),
        ["route-taken"]
    );
    assert_eq!(findings(&cluster), ["Notice ROUTES_OVERLAP"]);
}

#[test]
fn an_overlap_that_an_administrator_has_deployed_stays_in_the_hands_of_its_team() {
    let mut cluster = Cluster::new();
    cluster.deploy("ada", &[api("pay", "/payments")]).unwrap();
    let wide = api("b", "api.example/");
    cluster.draft("bob", std::slice::from_ref(&wide)).unwrap();
    assert_eq!(
        codes(cluster.deploy(ADMIN, std::slice::from_ref(&wide))),
        [""; 0]
    );
    for (field, value) in [
        ("spec.apiVersion", "2"),
        ("spec.state", "stopped"),
        ("spec.state", "started"),
    ] {
        cluster
            .deploy("bob", &[with(wide.clone(), field, value)])
            .unwrap();
    }
    assert_rejected(
        cluster.deploy("bob", &[with(wide, "spec.tags", json!(["eu"]))]),
        "CLAIM_TAKEN",
    );
    assert_eq!(findings(&cluster), [""; 0]);
}

#[test]
fn a_stopped_api_does_not_lie_in_wait() {
    let mut cluster = Cluster::new();
    let wide = |state| with(api("b", "api.example/"), "spec.state", state);
    cluster.deploy("bob", &[wide("stopped")]).unwrap();
    cluster.deploy("ada", &[api("pay", "/payments")]).unwrap();
    assert_rejected(cluster.deploy("bob", &[wide("started")]), "CLAIM_TAKEN");
}

#[test]
fn a_path_that_a_shared_host_hides_is_reported() {
    let mut cluster = Cluster::new();
    cluster
        .deploy(
            "bob",
            &[api("a", "api.example/payments"), api("b", "api.example/b")],
        )
        .unwrap();
    assert_eq!(
        codes(cluster.deploy("ada", &[api("pay", "/payments")])),
        ["route-taken"]
    );
    assert_eq!(findings(&cluster), ["Warning ROUTES_OVERLAP"]);
}

#[test]
fn a_live_path_stays_claimed_when_its_draft_moves() {
    let mut cluster = Cluster::new();
    cluster.deploy("ada", &[api("pay", "/payments")]).unwrap();
    cluster.draft("ada", &[api("pay", "/v2")]).unwrap();
    assert_rejected(
        cluster.draft("bob", &[api("b", "/payments/x")]),
        "CLAIM_TAKEN",
    );
    let conflict = format!("{:?}", cluster.draft("bob", &[api("b", "/v2/x")]));
    assert!(
        conflict.contains("another team's API") && !conflict.contains("pay"),
        "{conflict}"
    );
}

#[test]
fn ids_cross_ids_and_names_are_one_name_space() {
    let mut cluster = Cluster::new();
    let application = |name, id| with(manifest("Application", name, json!({})), "metadata.id", id);
    let named = with(
        with(api("pay", "/pay"), "metadata.name", "Payments"),
        "spec.crossId",
        "cross",
    );
    cluster
        .deploy(
            "ada",
            &[named, application("shop", "a"), group("g", "guard", "a")],
        )
        .unwrap();
    for taken in [
        application("other", "shop"),
        application("a", "b"),
        api("Payments", "/b"),
        api("cross", "/b"),
        with(api("b", "/b"), "spec.crossId", "pay"),
        group("guard", "other", "b"),
        group("other", "g", "b"),
    ] {
        assert!(
            cluster.deploy("bob", std::slice::from_ref(&taken)).is_err(),
            "{taken}"
        );
    }
    assert_eq!(
        codes(cluster.deploy(ADMIN, &[application("other", "shop")])),
        ["shadowed-name"]
    );
    assert_eq!(findings(&cluster), ["Warning NAMES_COLLIDE"]);
}

#[test]
fn an_api_keeps_the_group_that_it_runs_when_two_have_its_reference() {
    let mut cluster = Cluster::new();
    let pay = running(api("pay", "/pay"), "guard");
    cluster
        .deploy("ada", &[group("g", "guard", "a"), pay.clone()])
        .unwrap();
    cluster
        .deploy(ADMIN, &[group("guard", "other", "b")])
        .unwrap();
    cluster
        .deploy("ada", &[with(pay, "spec.apiVersion", "2")])
        .unwrap();
    let live = lookup::live_object(&cluster.state, ENV, &"pay".into())
        .unwrap()
        .unwrap();
    assert_eq!(live.groups["guard"], "g");
}

#[test]
fn a_group_is_used_by_its_members_and_changed_by_its_owners() {
    let mut cluster = Cluster::new();
    let uses = [running(api("b", "/b"), "guard")];
    cluster.deploy("ada", &[group("g", "guard", "1")]).unwrap();
    assert_rejected(cluster.draft("bob", &uses), "not a member");
    assert_rejected(
        cluster.draft("bob", &[group("g", "guard", "b")]),
        "not a member",
    );

    cluster
        .draft(
            "ada",
            &[members("shared-policy-group/g", json!([{"user": "bob"}]))],
        )
        .unwrap();
    assert_eq!(codes(cluster.deploy("bob", &uses)), ["foreign-group"]);
    assert_rejected(
        cluster.draft("bob", &[group("g", "guard", "b")]),
        "DEFINITION",
    );
    cluster.deploy("ada", &[group("g", "guard", "2")]).unwrap();
    assert_rejected(
        cluster.deploy("ada", &[group("g", "moved", "2")]),
        "ASSET_IN_USE",
    );
}

#[test]
fn a_group_from_before_the_upgrade_belongs_to_its_users_until_it_is_transferred() {
    let mut cluster = Cluster::new();
    let transfer = [members(
        "shared-policy-group/g",
        json!([{"user": "bob", "roles": ["PRIMARY_OWNER"]}]),
    )];
    let request = ApplyRequest {
        deploy: true,
        ..ApplyRequest::default()
    };
    let (mut write, _) = cluster
        .prepare(ADMIN, &[group("g", "guard", "1")], request)
        .unwrap();
    for op in &mut write.ops {
        if let Op::PutAsset(put) = op {
            put.record.set_sharing(AssetSharing::Unspecified);
        }
    }
    cluster.commit(ADMIN, write).unwrap();
    cluster
        .deploy("ada", &[running(api("pay", "/pay"), "guard")])
        .unwrap();
    assert_rejected(
        cluster.draft("bob", &[group("g", "guard", "2")]),
        "can edit all of them",
    );
    cluster.deploy("ada", &[group("g", "guard", "2")]).unwrap();
    assert_eq!(findings(&cluster), ["Notice ASSET_UNOWNED"]);

    cluster.draft(ADMIN, &transfer).unwrap();
    cluster.deploy("bob", &[group("g", "guard", "3")]).unwrap();
    assert_rejected(
        cluster.draft("ada", &[group("g", "guard", "4")]),
        "DEFINITION",
    );
    assert!(findings(&cluster).is_empty());
}

#[test]
fn all_use_the_assets_of_an_administrator_and_none_changes_them() {
    let mut cluster = Cluster::new();
    cluster
        .deploy(ADMIN, &[group("g", "guard", "1"), dictionary("d", "1")])
        .unwrap();
    cluster
        .deploy("bob", &[running(api("b", "/b"), "guard")])
        .unwrap();
    assert_rejected(
        cluster.draft("bob", &[group("g", "guard", "b")]),
        "DEFINITION",
    );
    assert_rejected(cluster.draft("bob", &[dictionary("d", "b")]), "DEFINITION");
}

#[test]
fn a_reference_that_leads_nowhere_yet_is_not_captured() {
    let mut cluster = Cluster::new();
    let reads = json!([{"key": "k", "value": "{#dictionaries['routes']['key']}"}]);
    cluster
        .draft(
            "ada",
            &[with(
                running(api("pay", "/pay"), "guard"),
                "spec.properties",
                reads,
            )],
        )
        .unwrap();
    assert_rejected(
        cluster.deploy("bob", &[group("b", "guard", "b")]),
        "ASSET_IN_USE",
    );
    assert_rejected(
        cluster.deploy("bob", &[dictionary("routes", "b")]),
        "ASSET_IN_USE",
    );
    cluster
        .deploy(
            "ada",
            &[group("g", "guard", "a"), dictionary("routes", "a")],
        )
        .unwrap();
}

#[test]
fn references_count_with_spaces_in_groups_and_against_deletion() {
    let mut cluster = Cluster::new();
    let reads = |name: &str| format!("{{#dictionaries['{name}']['key']}}");
    let managed = |prune| ApplyRequest {
        managed_by: "repo-b".into(),
        prune,
        ..ApplyRequest::default()
    };
    cluster
        .apply("bob", &[dictionary("rates", "b")], managed(false))
        .unwrap();
    let pay = with(
        running(api("pay", "/pay"), " guard"),
        "spec.properties",
        json!([{"key": "k", "value": reads("rates")}]),
    );
    cluster
        .draft("ada", &[pay, group("g", "own", &reads("routes"))])
        .unwrap();
    assert_rejected(
        cluster.deploy("bob", &[group("b", "guard", "b")]),
        "API refers to",
    );
    assert_rejected(
        cluster.deploy("bob", &[dictionary("routes", "b")]),
        "shared policy group refers to",
    );
    assert_rejected(
        cluster.apply("bob", &[api("b", "/b")], managed(true)),
        "API refers to",
    );
}

#[test]
fn only_its_members_make_a_group_the_owner_of_a_deployment() {
    let mut cluster = Cluster::new();
    let owned = |name: &str| {
        [
            api(name, &format!("/{name}")),
            members(
                &format!("api/{name}"),
                json!([{"group": "team-a", "roles": ["PRIMARY_OWNER"]}]),
            ),
        ]
    };
    assert_rejected(
        cluster.deploy("bob", &owned("b")),
        "only a member of group:team-a",
    );
    cluster.deploy("ada", &owned("pay")).unwrap();
    let live = lookup::live_object(&cluster.state, ENV, &"pay".into())
        .unwrap()
        .unwrap();
    assert_eq!(live.owner_group.as_deref(), Some("team-a"));
    let again = cluster.deploy("ada", &owned("pay")).unwrap();
    assert!(
        again
            .iter()
            .all(|result| result.outcome() == Outcome::Unchanged),
        "{again:?}"
    );
    assert_eq!(again[0].deployment.as_ref().unwrap().number, 1);
}

#[test]
fn the_name_of_a_manager_gives_another_team_no_say_in_pruning() {
    let mut cluster = Cluster::new();
    let managed = |prune| ApplyRequest {
        managed_by: "repo-a".into(),
        prune,
        ..ApplyRequest::default()
    };
    let shared = members("api/b", json!([{"user": "ada", "roles": ["OWNER"]}]));
    cluster
        .apply(
            "bob",
            &[api("b", "/b"), group("b", "b", "b"), shared],
            managed(false),
        )
        .unwrap();
    let results = cluster.apply("ada", &[api("pay", "/pay")], managed(true));
    assert_eq!(codes(results), ["not-pruned"]);
    assert!(lookup::api(&cluster.state, ENV, "b").is_ok());
}

#[test]
fn a_wildcard_neither_covers_nor_loses_a_host_of_another_team() {
    for (first, second) in [
        ("a.shop.example/v1", "*.shop.example/"),
        ("*.shop.example/", "a.shop.example/v1"),
    ] {
        let mut cluster = Cluster::new();
        cluster.deploy("ada", &[api("a", first)]).unwrap();
        assert_rejected(cluster.deploy("bob", &[api("b", second)]), "CLAIM_TAKEN");
    }
}
