//! An API that runs although its definition has a blocker.

use serde_json::{Value, json};
use tidegate_control_admin_core::{
    resource::DeploymentAnnotation,
    testing::{Cluster, ENV, SHOP, draft},
};
use tidegate_control_rights::Principal;
use tidegate_model::ApiObject;
use tidegate_state::{ApiRecord, op::Deploy, query};

use super::{deployment, groups, rollback};
use crate::{assets::undeployable_definitions, deployments::object_bytes};

const BLOCKER: &str = "flows[0].entrypointConnect[0].policy";

fn shop(has_blocker: bool) -> Value {
    let plan =
        |id, kind| json!({"id": id, "name": id, "status": "published", "security": {"type": kind}});
    let route = json!({"type": "route", "allow": [{"cluster": "eu", "namespaces": ["a", "b"]}]});
    json!({
        "id": "shop", "name": "shop", "apiVersion": "1", "type": "proxy", "tags": ["eu"],
        "listeners": [{"type": "http", "paths": [{"path": "/shop"}], "entrypoints": [{"type": "http-proxy"}]}, route],
        "endpointGroups": [{
            "name": "g", "type": "http-proxy",
            "sharedConfiguration": {"headers": [{"name": "Authorization", "value": "Bearer old"}]},
            "endpoints": [{"name": "e", "type": "http-proxy", "inheritConfiguration": true, "configuration": {"target": "http://a.test"}}],
        }],
        "flows": [{"entrypointConnect": [{"policy": "ip-filtering", "enabled": has_blocker}]}],
        "plans": [plan("keys", "api-key"), plan("free", "key-less")],
    })
}

/// Returns the operation that deploys `document` next, or the paths of its blockers.
fn prepare(cluster: &Cluster, document: &Value) -> Result<Deploy, Vec<String>> {
    let record: ApiRecord = query::api(&cluster.state, ENV, SHOP)
        .unwrap()
        .unwrap()
        .value;
    let number = record.deployed_number + 1;
    let prepared = deployment(
        groups(&cluster.state, ENV),
        &record,
        document,
        number,
        &DeploymentAnnotation::default(),
    );
    prepared
        .unwrap()
        .map_err(|blockers| blockers.into_iter().map(|blocker| blocker.path).collect())
}

/// Deploys a definition without checking it.
fn store(cluster: &mut Cluster, definition: Value) {
    cluster.write(draft(SHOP, &definition));
    let mut deploy = prepare(cluster, &shop(false)).unwrap();
    let object: ApiObject<Value> = serde_json::from_slice(&deploy.object).unwrap();
    deploy.object = object_bytes(&ApiObject {
        definition,
        ..object
    })
    .unwrap();
    cluster.write(deploy);
}

#[test]
fn only_a_withdrawal_or_a_new_credential_passes_a_running_blocker() {
    let mut cluster = Cluster::default();
    assert_eq!(prepare(&cluster, &shop(true)).unwrap_err(), [BLOCKER]);
    store(&mut cluster, shop(true));
    for (pointer, value, passes) in [
        ("/plans/1/status", json!("closed"), true),
        ("/plans/0/status", json!("deprecated"), true),
        ("/listeners/1/allow/0/namespaces", json!(["b"]), true),
        (
            "/endpointGroups/0/sharedConfiguration/headers/0/value",
            json!("Bearer new"),
            true,
        ),
        ("/listeners/1/allow/0/namespaces", json!(["b", "c"]), false),
        ("/plans/0/security/type", json!("key-less"), false),
        (
            "/endpointGroups/0/sharedConfiguration/headers",
            json!([]),
            false,
        ),
        (
            "/endpointGroups/0/endpoints/0/configuration/target",
            json!("http://b.test"),
            false,
        ),
        ("/apiVersion", json!("1"), false),
    ] {
        let mut next = shop(true);
        *next.pointer_mut(pointer).unwrap() = value;
        let expected = (!passes).then(|| vec![BLOCKER.to_owned()]);
        assert_eq!(prepare(&cluster, &next).err(), expected, "{next}");
    }
}

#[test]
fn a_change_of_access_rules_passes_a_running_blocker() {
    let addresses = |allowed: &[&str], denied: &[&str]| {
        let configuration = json!({"whitelistIps": allowed, "blacklistIps": denied});
        json!([{"policy": "ip-filtering", "configuration": configuration}])
    };
    let jwt = |secret: &str| {
        let configuration = json!({"signature": "HMAC_HS256", "publicKeyResolver": "GIVEN_KEY", "resolverParameter": secret.repeat(32)});
        json!({"type": "jwt", "configuration": configuration})
    };
    let user = |name: &str| json!({"username": name, "password": "secret"});
    let mut running = shop(true);
    running["flows"][0]["request"] = addresses(&["10.0.0.1", "10.0.0.2"], &["10.1.1.1"]);
    running["plans"][0]["security"] = jwt("a");
    running["plans"][1]["paths"] = json!(["/docs", "/health"]);
    running["resources"] = json!([{
        "name": "users", "type": "auth-provider-inline-resource",
        "configuration": {"users": [user("bob"), user("eve")]},
    }]);
    let mut cluster = Cluster::default();
    store(&mut cluster, running.clone());
    for (pointer, value) in [
        ("/resources/0/configuration/users", json!([user("bob")])),
        ("/plans/0/security", jwt("b")),
        ("/plans/1/paths", json!(["/health"])),
        ("/flows/0/request", addresses(&["10.0.0.1"], &["10.1.1.1"])),
        (
            "/flows/0/request",
            addresses(&["10.0.0.1", "10.0.0.2"], &["10.1.1.1", "10.2.2.2"]),
        ),
    ] {
        let mut next = running.clone();
        *next.pointer_mut(pointer).unwrap() = value;
        assert_eq!(prepare(&cluster, &next).err(), None, "{pointer}");
    }
    let mut guarded = running.clone();
    guarded["plans"][1]["flows"] = json!([{"request": addresses(&[], &["10.3.3.3"])}]);
    assert_eq!(prepare(&cluster, &guarded).err(), None);

    running["flows"][0]["response"] = json!([{"policy": "latency"}]);
    assert!(prepare(&cluster, &running).is_err());
}

#[test]
fn a_rollback_restores_a_blocker_which_is_then_reported() {
    let mut cluster = Cluster::default();
    store(&mut cluster, shop(true));
    store(&mut cluster, shop(false));
    assert!(
        undeployable_definitions(&cluster.state, ENV)
            .unwrap()
            .is_empty()
    );
    let principal = Principal::unrestricted(&cluster.state);
    let annotation = DeploymentAnnotation::default();
    let (write, _) =
        rollback::roll_back(&cluster.state, &principal, ENV, "shop", 1, &annotation).unwrap();
    cluster.commit(write);
    assert_eq!(
        undeployable_definitions(&cluster.state, ENV).unwrap(),
        [format!("shop {BLOCKER}")]
    );
}
