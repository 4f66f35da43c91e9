//! Tests of reuse, rejection and omission of objects.

use std::sync::Arc;

use serde_json::{Value, json};
use tidegate_edge_core::{
    compile::{ApiRejection, catch_panic},
    node::{NodeInfo, ServerIds},
};
use tidegate_model::{
    ApiId, ApiObject, ApplicationId, ConfigSnapshot, Epoch, KeyObject, PlanId, Revision, Secret,
    SubscriptionId, SubscriptionObject, TagSelector,
};

use super::{Compilation, CompiledSnapshot, compile};

pub(crate) fn node(tags: &[&str]) -> NodeInfo {
    NodeInfo {
        id: "edge".to_owned(),
        tags: TagSelector::parse(tags).unwrap(),
        tenant: None,
        region: None,
        version: "1".to_owned(),
        system_proxy: None,
        token_rule: Default::default(),
        servers: ServerIds::default(),
        keys: Default::default(),
    }
}

pub(crate) fn definition(id: &str, path: &str) -> Value {
    json!({
        "id": id, "name": id, "apiVersion": "1", "type": "proxy",
        "listeners": [{"type": "http", "paths": [{"path": path}],
                       "entrypoints": [{"type": "http-proxy"}]}],
        "endpointGroups": [{"name": "g", "type": "http-proxy", "endpoints": [
            {"name": "e", "type": "http-proxy", "configuration": {"target": "http://127.0.0.1:1"}}]}],
        "plans": [{"id": "p", "name": "p", "status": "published", "security": {"type": "key-less"}}]
    })
}

pub(crate) fn object(definition: Value) -> Arc<ApiObject> {
    Arc::new(ApiObject {
        id: ApiId::parse(definition["id"].as_str().unwrap()).unwrap(),
        environment: "default".to_owned(),
        definition: definition.into(),
        started: true,
        deployment_number: 1,
        deployed_ms: 0,
        owner_group: None,
        messaging: None,
        groups: Default::default(),
    })
}

fn subscription(id: &str, hash: &str) -> Arc<SubscriptionObject> {
    Arc::new(SubscriptionObject {
        id: SubscriptionId::parse(id).unwrap(),
        api: ApiId::parse("a").unwrap(),
        plan: PlanId::parse("p").unwrap(),
        application: ApplicationId::parse("app").unwrap(),
        client_id: None,
        client_certificate: None,
        starting_ms: None,
        ending_ms: None,
        metadata: std::collections::BTreeMap::new(),
        revoked_keys: Box::default(),
        keys: Box::new([KeyObject {
            id: "k".to_owned(),
            hash: hash.to_owned(),
            expires_ms: None,
            scram: None,
        }]),
        webhook: None,
    })
}

pub(crate) fn snapshot(
    apis: Vec<Arc<ApiObject>>,
    subscriptions: Vec<Arc<SubscriptionObject>>,
) -> ConfigSnapshot {
    ConfigSnapshot {
        environment: "default".to_owned(),
        epoch: Epoch(1),
        revision: Revision(1),
        root: [0; 32],
        apis,
        subscriptions,
        shared: Default::default(),
        api_key_pepper: Secret::new(b"pepper".to_vec()),
    }
}

fn served(compilation: &Compilation) -> Vec<&str> {
    compilation
        .snapshot
        .apis()
        .iter()
        .map(|served| served.api.id.as_str())
        .collect()
}

pub(super) fn api_of<'s>(snapshot: &'s CompiledSnapshot, id: &str) -> &'s super::ServedApi {
    snapshot.find(id).unwrap()
}

#[test]
fn reuses_unchanged_objects() {
    let (first, second) = (object(definition("a", "/a")), object(definition("b", "/b")));
    let before = compile(
        &snapshot(vec![first.clone(), second], vec![]),
        None,
        &node(&[]),
    )
    .snapshot;
    let equal = object(definition("b", "/b"));
    let changed = object(definition("c", "/c"));
    let after = compile(
        &snapshot(vec![first, equal, changed], vec![]),
        Some(&before),
        &node(&[]),
    )
    .snapshot;
    for id in ["a", "b"] {
        assert!(
            Arc::ptr_eq(&api_of(&before, id).api, &api_of(&after, id).api),
            "{id}"
        );
    }
    assert!(after.serves("c") && !before.serves("c"));
    assert!(Arc::ptr_eq(&before.hasher, &after.hasher));
}

#[test]
fn a_new_subscription_leaves_the_api_and_other_indexes_alone() {
    let apis = vec![object(definition("a", "/a")), object(definition("b", "/b"))];
    let one = subscription("s", &"0".repeat(64));
    let before = compile(&snapshot(apis.clone(), vec![]), None, &node(&[])).snapshot;
    let after = compile(&snapshot(apis, vec![one]), Some(&before), &node(&[])).snapshot;
    let (old, new) = (api_of(&before, "a"), api_of(&after, "a"));
    assert!(Arc::ptr_eq(&old.api, &new.api));
    assert!(!Arc::ptr_eq(&old.subscriptions, &new.subscriptions));
    let (old, new) = (api_of(&before, "b"), api_of(&after, "b"));
    assert!(Arc::ptr_eq(&old.subscriptions, &new.subscriptions));
}

#[test]
fn rejects_only_the_invalid_key() {
    let known = subscription("s", "nonsense");
    let compiled = compile(
        &snapshot(vec![object(definition("a", "/a"))], vec![known]),
        None,
        &node(&[]),
    );
    assert_eq!(compiled.rejected.len(), 1);
    let rejection = &compiled.rejected[0];
    assert_eq!(
        (rejection.code, rejection.path.as_str()),
        ("invalid-subscription", "keys[0].hash")
    );
    assert_eq!(served(&compiled), ["a"]);
}

#[test]
fn omits_stopped_planless_and_non_http_apis() {
    let mut stopped = ApiObject::clone(&object(definition("stopped", "/1")));
    stopped.started = false;
    let mut planless = definition("planless", "/2");
    planless["plans"][0]["status"] = json!("closed");
    let mut native = definition("native", "/3");
    native["type"] = json!("native");
    let objects = vec![
        Arc::new(stopped),
        object(planless),
        object(native),
        object(definition("served", "/4")),
    ];
    let compiled = compile(&snapshot(objects, vec![]), None, &node(&[]));
    assert_eq!(served(&compiled), ["served"]);
    assert_eq!(compiled.rejected, []);
}

#[test]
fn plans_of_other_tags_are_not_served_here() {
    let mut tagged = definition("a", "/a");
    tagged["tags"] = json!(["eu", "us"]);
    tagged["plans"][0]["tags"] = json!(["eu"]);
    let objects = vec![object(tagged)];
    let count = |tags: &[&str]| {
        compile(&snapshot(objects.clone(), vec![]), None, &node(tags))
            .snapshot
            .apis()
            .len()
    };
    assert_eq!(
        (
            count(&["eu"]),
            count(&["us"]),
            count(&["us", "!eu"]),
            count(&[])
        ),
        (1, 0, 0, 1)
    );
}

#[test]
fn a_path_that_two_apis_claim_stays_with_one_and_is_reported() {
    let objects = vec![
        object(definition("b", "/x")),
        object(definition("a", "/x/")),
    ];
    let compiled = compile(&snapshot(objects, vec![]), None, &node(&[]));
    assert_eq!(compiled.rejected.len(), 1);
    let rejection = &compiled.rejected[0];
    assert_eq!(
        (rejection.id.as_str(), rejection.code),
        ("b", "path-conflict")
    );
    assert_eq!(rejection.path, "listeners[0].paths[0]");
    assert!(rejection.message.contains("API a"), "{}", rejection.message);
}

#[test]
fn a_target_may_depend_on_the_edge() {
    let mut api = definition("a", "/a");
    api["endpointGroups"][0]["endpoints"][0]["configuration"]["target"] =
        json!("http://orders.{#node.zone}.internal");
    let mut node = node(&[]);
    node.region = Some("eu".to_owned());
    let compiled = compile(&snapshot(vec![object(api)], vec![]), None, &node);
    let groups = api_of(&compiled.snapshot, "a")
        .api
        .backend
        .endpoints
        .groups();
    let endpoints = groups[0].endpoints();
    assert_eq!(endpoints[0].target.options().host, "orders.eu.internal");
}

#[test]
fn rejection_includes_definition_path() {
    type Break = fn(&mut Value);
    let cases: [(&str, Break); 5] = [
        ("endpointGroups[0].endpoints[0]", |api| {
            api["endpointGroups"][0]["endpoints"][0]["configuration"]["target"] = json!("ftp://x");
        }),
        ("plans[0].security", |api| {
            api["plans"][0]["security"]["type"] = json!("jwt")
        }),
        ("plans[0].selectionRule", |api| {
            api["plans"][0]["selectionRule"] = json!("#request.(")
        }),
        ("flows[0].selectors[0].path", |api| {
            api["flows"] =
                json!([{"selectors": [{"type": "http", "path": "/a(", "pathOperator": "EQUALS"}]}]);
        }),
        ("flows[0].response[0]", |api| {
            api["flows"] = json!([{"response": [{"policy": "unknown"}]}]);
        }),
    ];
    for (place, change) in cases {
        let mut broken = definition("a", "/a");
        change(&mut broken);
        let compiled = compile(&snapshot(vec![object(broken)], vec![]), None, &node(&[]));
        assert_eq!(compiled.rejected.len(), 1, "{place}");
        let rejection = &compiled.rejected[0];
        assert!(rejection.path.starts_with(place), "{place}: {rejection:?}");
        assert_eq!(served(&compiled), Vec::<&str>::new());
    }
}

#[test]
fn server_ids_follow_edge_settings() {
    let mut node = node(&[]);
    node.servers.http = "internal".to_owned();
    for (wanted, on_http, on_https) in [
        (json!([]), true, true),
        (json!(["internal"]), true, false),
        (json!(["https"]), false, true),
        (json!(["http"]), false, false),
    ] {
        let mut definition = definition("a", "/a");
        definition["listeners"][0]["servers"] = wanted.clone();
        let snapshot = ConfigSnapshot {
            environment: "default".to_owned(),
            epoch: Epoch(1),
            revision: Revision(1),
            root: [0; 32],
            apis: vec![object(definition)],
            subscriptions: Vec::new(),
            shared: tidegate_model::SharedObjects::default(),
            api_key_pepper: Secret::new(Vec::new()),
        };
        let Compilation { snapshot, rejected } = compile(&snapshot, None, &node);
        assert_eq!(rejected, []);
        for (server, expected) in [("http", on_http), ("https", on_https)] {
            let found = snapshot.routers().for_server(server).find(None, "/a/");
            assert_eq!(found.is_some(), expected, "{wanted} on {server}");
            assert_eq!(
                snapshot.apis()[0].api.lacks_server(|id| id == server),
                !expected
            );
        }
    }
}

#[test]
fn routes_update_and_conflicts_are_reported_again() {
    let both = |path: &str| {
        let apis = vec![object(definition("a", "/a")), object(definition("b", path))];
        snapshot(apis, vec![])
    };
    let target = |compiled: &Compilation, path: &str| {
        let found = compiled
            .snapshot
            .routers()
            .for_server("http")
            .find(None, path);
        found.map(|found| found.target)
    };
    let next = |configuration: &ConfigSnapshot, before: &Compilation| {
        compile(configuration, Some(&before.snapshot), &node(&[]))
    };
    let first = compile(&both("/a"), None, &node(&[]));
    assert_eq!(first.rejected.len(), 1);
    let again = next(&both("/a"), &first);
    assert_eq!(again.rejected, first.rejected);
    let moved = next(&both("/b"), &again);
    assert_eq!(moved.rejected, []);
    assert_eq!(
        (target(&moved, "/a/x"), target(&moved, "/b/x")),
        (Some(0), Some(1))
    );
    let unchanged = next(&both("/b"), &moved);
    assert!(Arc::ptr_eq(
        &unchanged.snapshot.routes,
        &moved.snapshot.routes
    ));
    let alone = next(
        &snapshot(vec![object(definition("b", "/b"))], vec![]),
        &moved,
    );
    assert_eq!(
        (target(&alone, "/a/x"), target(&alone, "/b/x")),
        (None, Some(0))
    );
}

#[test]
fn compiler_panic_rejects_only_that_api() {
    let compile = |is_defective: bool| {
        catch_panic(|| {
            assert!(!is_defective, "a defect");
            Ok(1)
        })
    };
    assert_eq!(compile(false), Ok(1));
    let Err(ApiRejection { message, .. }) = compile(true) else {
        panic!("it is taken");
    };
    assert!(message.contains("the compiler failed"), "{message}");
}
