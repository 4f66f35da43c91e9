//! Plans that exclude groups which do not exist.

use serde_json::json;
use tidegate_control_admin_core::{DraftSummary, PreparedWrite, testing::assert_rejected};
use tidegate_control_admin_subscriptions::subscriptions::is_offered;
use tidegate_control_rights::{GROUPS, Target};
use tidegate_state::{Collection as _, EnvironmentId, query};

use super::{
    cluster::{ADMIN, Cluster, ENV, api, manifest},
    rules::codes,
};

#[test]
fn an_unknown_group_is_rejected() {
    let mut shop = api("shop", "/shop");
    shop["spec"]["plans"][0]["excludedGroups"] = json!(["press"]);
    assert_rejected(Cluster::new().deploy(ADMIN, &[shop]), "a group that exists");
}

#[test]
fn an_unknown_id_is_reported_and_excludes_every_consumer() {
    for (group, is_reported, is_open) in [
        ("Rivals", false, true),
        ("0b6f1c52-7a1e-4c0d-9f3a-5d2e8b7c4a10", true, false),
    ] {
        let mut cluster = Cluster::new();
        let mut shop = api("shop", "/shop");
        shop["spec"]["plans"][0]["excludedGroups"] = json!([group]);
        let documents = [
            shop,
            manifest("Group", "rivals", json!({})),
            manifest("User", "visitor", json!({})),
        ];
        let found = codes(cluster.deploy(ADMIN, &documents));
        assert_eq!(
            found.iter().any(|code| code == "unknown-access"),
            is_reported,
            "{group}"
        );
        let stored = query::api_by_name(&cluster.state, ENV, "shop")
            .unwrap()
            .unwrap()
            .value;
        let summary = DraftSummary::of(&stored).unwrap();
        let (visitor, target) = (cluster.principal("visitor"), Target::api(ENV, &stored.id));
        assert_eq!(
            is_offered(Some(&visitor), &target, &summary.plans[0]).unwrap(),
            is_open,
            "{group}"
        );
    }
}

#[test]
fn a_stored_name_is_rejected_in_v2_once_its_group_is_unknown() {
    let shop = |version| {
        let plan = json!({"name": "Keys", "security": "api-key", "excludedGroups": ["press"]});
        let spec = json!({"path": "/shop", "target": "http://backend.example", "description": version, "plans": [plan]});
        json!({"apiVersion": "tidegate/v2", "kind": "Api", "metadata": {"name": "shop"}, "spec": spec})
    };
    let mut cluster = Cluster::new();
    let documents = [shop("first"), manifest("Group", "press", json!({}))];
    cluster.deploy(ADMIN, &documents).unwrap();
    let deletion = vec![GROUPS.delete_op(EnvironmentId::NONE, "press")];
    cluster
        .commit(ADMIN, PreparedWrite::from(deletion))
        .unwrap();
    assert_rejected(
        cluster.deploy(ADMIN, &[shop("second")]),
        "a group that exists",
    );
}
