//! Writes with a setting that the previous release lacks. The tests treat flows, and the descriptions of categories, as new.

use serde_json::{Value, json};
use tidegate_check::Requirement;
use tidegate_control_admin_apis::{apis::state_change, deployments::FeatureLevels};
use tidegate_control_admin_core::{Call, PreparedWrite, lookup};
use tidegate_model::{
    Kind,
    release::{MINIMUM, SUPPORTED},
};
use tidegate_state::{ApiId, Txn, query};

use super::{
    cluster::{ADMIN, Cluster, ENV, api, manifest, with},
    rules::assert_rejected,
};

fn requirements(kind: Kind, document: &Value) -> Vec<Requirement> {
    let path = if kind == Kind::Category {
        "description"
    } else {
        "flows"
    };
    let is_set = !tidegate_model::schema::is_blank(&document[path]);
    Vec::from_iter(is_set.then(|| Requirement {
        level: SUPPORTED,
        path: path.to_owned(),
    }))
}

fn upgrade_nodes(cluster: &mut Cluster) {
    let rule = || Box::new(FeatureLevels { requirements });
    cluster.rules.change.push(rule());
    cluster.rules.check.push(rule());
}

fn flows() -> Value {
    json!([{"request": [{"policy": "latency", "configuration": {"time": 1}}]}])
}

fn live(cluster: &Cluster, kind: &str, id: &str) -> Value {
    let live = query::live(&cluster.state, ENV, kind, id).unwrap().unwrap();
    let hash = query::hash_of(&live.value.object_hash).unwrap();
    serde_json::from_slice(&query::object(&cluster.state, &hash).unwrap().unwrap()).unwrap()
}

/// Returns the level that the object states.
fn mark(object: &Value) -> Option<u32> {
    serde_json::from_value(object["feature_level"].clone()).unwrap()
}

#[test]
fn a_new_setting_is_saved_only_from_its_level_and_then_marks_its_object() {
    let mut cluster = Cluster::at_level(MINIMUM);
    upgrade_nodes(&mut cluster);
    let documents = [
        with(api("new", "/new"), "spec.flows", flows()),
        manifest("Organization", "DEFAULT", json!({"flows": flows()})),
        manifest("Category", "shops", json!({"description": "Shops"})),
    ];
    assert_rejected(
        cluster.draft(ADMIN, &documents[..1]),
        &format!(
            "flows in the api \\\"new\\\" needs feature level {SUPPORTED}, and the cluster has {MINIMUM}"
        ),
    );
    for document in documents.chunks(1) {
        assert_rejected(cluster.draft(ADMIN, document), "FEATURE_LEVEL");
    }
    cluster.deploy(ADMIN, &[api("old", "/old")]).unwrap();

    cluster.raise_level();
    cluster.deploy(ADMIN, &documents).unwrap();
    assert_eq!(mark(&live(&cluster, "api", "old")), None);
    assert_eq!(mark(&live(&cluster, "api", "new")), Some(SUPPORTED));
    assert_eq!(
        mark(&live(&cluster, "organization", "DEFAULT")),
        Some(SUPPORTED)
    );
}

#[test]
fn an_api_stays_marked_when_it_is_stopped_and_started() {
    let mut cluster = Cluster::new();
    upgrade_nodes(&mut cluster);
    cluster
        .deploy(ADMIN, &[with(api("a", "/a"), "spec.flows", flows())])
        .unwrap();
    let id = ApiId::unchecked("a");
    for started in [false, true] {
        let object = lookup::live_object(&cluster.state, ENV, &id).unwrap();
        let mut write = PreparedWrite::from(vec![
            state_change(ENV, &id, object, started).unwrap().into(),
        ]);
        let call = Call::internal(ADMIN, std::time::Duration::from_secs(1));
        let caller = (&call, &cluster.principal(ADMIN));
        cluster
            .rules
            .complete(&cluster.state, caller, &Txn::default(), &mut write)
            .unwrap();
        cluster.commit(ADMIN, write).unwrap();
        assert_eq!(mark(&live(&cluster, "api", "a")), Some(SUPPORTED));
    }
}

#[test]
fn what_an_older_node_has_stored_stays_editable() {
    let mut cluster = Cluster::at_level(MINIMUM);
    let stored = with(api("a", "/a"), "spec.flows", flows());
    cluster
        .deploy(ADMIN, std::slice::from_ref(&stored))
        .unwrap();
    upgrade_nodes(&mut cluster);
    cluster
        .deploy(ADMIN, &[with(stored, "spec.apiVersion", "2")])
        .unwrap();
    let object = live(&cluster, "api", "a");
    assert_eq!(object["deployment_number"], 2);
    assert_eq!(mark(&object), None);
}
