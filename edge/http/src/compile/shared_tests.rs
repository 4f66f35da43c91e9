//! Tests of shared objects: recompilation, reuse and rejection.

use std::sync::Arc;

use serde_json::{Value, json};
use tidegate_model::{
    ApiId, ApiObject, ConfigSnapshot, DictionaryObject, ObjectKind, OrganizationObject,
    PropertiesObject, SharedPolicyGroupObject,
};

use super::{CompiledSnapshot, ServedApi, compile, tests};

fn api_using_group(id: &str, reference: &str) -> Arc<ApiObject> {
    let mut definition = tests::definition(id, &format!("/{id}"));
    definition["flows"] = json!([{"request": [{"policy": "shared-policy-group-policy",
        "configuration": {"sharedPolicyGroupId": reference}}]}]);
    let mut object = ApiObject::clone(&tests::object(definition));
    object
        .groups
        .insert(reference.to_owned(), "group".to_owned());
    Arc::new(object)
}

fn group(number: u64, steps: &Value) -> Arc<SharedPolicyGroupObject> {
    Arc::new(SharedPolicyGroupObject {
        id: "group".to_owned(),
        definition: json!({"name": "Group", "apiType": "proxy", "phase": "request", "steps": steps}),
        deployment_number: number,
    })
}

fn dictionary(value: &str) -> Arc<DictionaryObject> {
    Arc::new(DictionaryObject {
        id: "d".to_owned(),
        key: "routing".to_owned(),
        entries: [("DE".to_owned(), value.to_owned())].into(),
    })
}

fn properties(value: &str) -> Arc<PropertiesObject> {
    let entries = [("given", "no"), ("stale", value), ("fetched", value)];
    Arc::new(PropertiesObject {
        api: ApiId::parse("a").unwrap(),
        entries: entries.map(|(k, v)| (k.to_owned(), v.to_owned())).into(),
    })
}

fn snapshot(apis: &[Arc<ApiObject>]) -> ConfigSnapshot {
    tests::snapshot(apis.to_vec(), vec![])
}

fn compiled(snapshot: &ConfigSnapshot, previous: Option<&CompiledSnapshot>) -> super::Compilation {
    compile(snapshot, previous, &tests::node(&[]))
}

fn api<'s>(snapshot: &'s CompiledSnapshot, id: &str) -> &'s ServedApi {
    tests::api_of(snapshot, id)
}

fn is_same(before: &CompiledSnapshot, after: &CompiledSnapshot, id: &str) -> bool {
    Arc::ptr_eq(&api(before, id).api, &api(after, id).api)
}

#[test]
fn changed_group_recompiles_only_its_apis() {
    let apis = [
        api_using_group("a", "group"),
        api_using_group("b", "cross"),
        tests::object(tests::definition("c", "/c")),
    ];
    let mut first = snapshot(&apis);
    first.shared.groups = vec![group(1, &json!([{"policy": "mock"}]))];
    let before = compiled(&first, None);
    assert_eq!(before.rejected, []);
    let mut second = snapshot(&apis);
    second.shared.groups = vec![group(
        2,
        &json!([{"policy": "mock"}, {"policy": "latency"}]),
    )];
    let after = compiled(&second, Some(&before.snapshot)).snapshot;
    for (id, expected) in [("a", false), ("b", false), ("c", true)] {
        assert_eq!(is_same(&before.snapshot, &after, id), expected, "{id}");
    }
    let mut third = snapshot(&apis);
    third.shared.groups = vec![group(
        2,
        &json!([{"policy": "mock"}, {"policy": "latency"}]),
    )];
    let again = compiled(&third, Some(&after)).snapshot;
    assert!(is_same(&after, &again, "a"), "equal content is no change");
}

#[test]
fn invalid_group_keeps_last_good_version() {
    let apis = [api_using_group("a", "group")];
    let mut first = snapshot(&apis);
    first.shared.groups = vec![group(1, &json!([{"policy": "mock"}]))];
    let before = compiled(&first, None).snapshot;
    let mut second = snapshot(&apis);
    second.shared.groups = vec![group(2, &json!([{"policy": "unheard-of"}]))];
    let after = compiled(&second, Some(&before));
    assert_eq!(after.rejected.len(), 1);
    let rejection = &after.rejected[0];
    assert_eq!(rejection.kind, ObjectKind::SharedPolicyGroup);
    assert!(rejection.path.starts_with("steps[0]"), "{rejection:?}");
    assert!(is_same(&before, &after.snapshot, "a"));

    let missing = compiled(&snapshot(&apis), None);
    assert_eq!(missing.rejected[0].kind, ObjectKind::Api);
    assert!(missing.snapshot.apis().is_empty());
}

#[test]
fn values_update_without_recompiling() {
    let mut definition = tests::definition("a", "/a");
    definition["properties"] = json!([{"key": "given", "value": "yes"},
        {"key": "stale", "value": "old", "dynamic": true}]);
    let apis = [
        tests::object(definition),
        tests::object(tests::definition("b", "/b")),
    ];
    let mut first = snapshot(&apis);
    first.shared.dictionaries = vec![dictionary("1")];
    let before = compiled(&first, None).snapshot;
    let mut second = snapshot(&apis);
    second.shared.dictionaries = vec![dictionary("2")];
    second.shared.properties = vec![properties("new")];
    let after = compiled(&second, Some(&before)).snapshot;
    for id in ["a", "b"] {
        assert!(is_same(&before, &after, id), "{id}");
        assert_eq!(entry(api(&before, id)), "1");
        assert_eq!(entry(api(&after, id)), "2");
    }
    let property = |key: &str| {
        let value = api(&after, "a").info.properties.get(key).cloned();
        value
            .and_then(|value| value.to_text())
            .map(|text| text.to_string())
    };
    let expected = [
        ("given", Some("yes")),
        ("stale", Some("new")),
        ("fetched", Some("new")),
    ];
    for (key, value) in expected {
        assert_eq!(property(key).as_deref(), value, "{key}");
    }
    let mut third = snapshot(&apis);
    third.shared = second.shared.clone();
    let again = compiled(&third, Some(&after)).snapshot;
    assert!(Arc::ptr_eq(&api(&after, "b").info, &api(&again, "b").info));
}

fn entry(served: &ServedApi) -> String {
    let Some(tidegate_expression::Value::Map(entries)) = served.info.dictionaries.get("routing")
    else {
        panic!("no dictionary");
    };
    entries.get("DE").unwrap().to_text().unwrap().to_string()
}

#[test]
fn endpoints_that_read_values_are_rebuilt() {
    let mut definition = tests::definition("a", "/a");
    definition["endpointGroups"][0]["endpoints"][0]["configuration"]["target"] =
        json!("http://127.0.0.1:{#dictionaries['routing']['DE']}");
    let apis = [tests::object(definition)];
    let mut first = snapshot(&apis);
    first.shared.dictionaries = vec![dictionary("1")];
    let before = compiled(&first, None);
    assert_eq!(before.rejected, []);
    let mut second = snapshot(&apis);
    second.shared.dictionaries = vec![dictionary("2")];
    let after = compiled(&second, Some(&before.snapshot)).snapshot;
    assert!(!is_same(&before.snapshot, &after, "a"));
}

#[test]
fn flows_of_the_organisation_are_for_edges_that_accept_their_tags() {
    let organization = |policy: &str| {
        Some(Arc::new(OrganizationObject {
            id: "DEFAULT".to_owned(),
            definition: json!({"name": "o", "flows": [
                {"tags": ["internal"], "request": [{"policy": policy}]}]}),
            deployment_number: 1,
        }))
    };
    let mut snapshot = snapshot(&[]);
    snapshot.shared.organization = organization("mock");
    for (tags, is_empty) in [(&["internal"][..], false), (&["other"], true), (&[], false)] {
        let compiled = compile(&snapshot, None, &tests::node(tags));
        assert_eq!(
            compiled.snapshot.platform().is_empty(),
            is_empty,
            "{tags:?}"
        );
    }
    let before = compiled(&snapshot, None).snapshot;
    snapshot.shared.organization = organization("unheard-of");
    let after = compiled(&snapshot, Some(&before));
    assert_eq!(after.rejected[0].kind, ObjectKind::Organization);
    assert!(!after.snapshot.platform().is_empty(), "the last one stays");
}
