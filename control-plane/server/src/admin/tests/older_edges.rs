//! What edges of earlier releases receive.

use serde_json::{Value, json};
use tidegate_model::OrganizationObject;
use tidegate_state::query;

use super::cluster::{ADMIN, Cluster, ENV, manifest};

#[test]
fn only_older_edges_read_a_denial_in_organisation_flows_with_a_new_setting() {
    let step = json!({"policy": "external-auth", "configuration": {"target": "https://auth.test", "http": {"allowedStatuses": [202]}}});
    let flows = [manifest(
        "Organization",
        "DEFAULT",
        json!({"flows": [{"request": [step]}]}),
    )];
    let mut cluster = Cluster::new();
    cluster.deploy(ADMIN, &flows).unwrap();
    cluster.deploy(ADMIN, &flows).unwrap();
    let live = query::live(&cluster.state, ENV, "organization", "DEFAULT")
        .unwrap()
        .unwrap();
    let hash = query::hash_of(&live.value.object_hash).unwrap();
    let bytes = query::object(&cluster.state, &hash).unwrap().unwrap();
    let older: Value = serde_json::from_slice(&bytes).unwrap();
    let current: OrganizationObject = serde_json::from_slice(&bytes).unwrap();
    assert_eq!(older["deployment_number"], 1);
    assert_eq!(
        [&older["definition"], &current.definition]
            .map(|it| &it["flows"][0]["request"][0]["policy"]),
        ["policy-interrupt", "external-auth"]
    );
}
