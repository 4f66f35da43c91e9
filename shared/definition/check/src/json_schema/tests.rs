use serde_json::{Value, json};
use tidegate_model::manifests;

use super::json_schema;
use crate::parse_source;

#[test]
fn checks_fields_and_the_configurations_of_plugins() {
    let validator = jsonschema::validator_for(&json_schema(manifests::all())).unwrap();
    let errors = |spec: Value| {
        let manifest = json!({"apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "a"}, "spec": spec});
        validator
            .iter_errors(&manifest)
            .map(|error| error.instance_path().to_string())
            .collect::<Vec<_>>()
    };
    let api = |limit: Value, timeout: &str| {
        json!({
            "type": "PROXY", "x-tidegate-own": 1, "createdAt": 1,
            "endpointGroups": [{"name": "g", "type": "http-proxy", "sharedConfiguration": {"http": {timeout: 5}}}],
            "flows": [{"request": [{"policy": "rate-limit", "configuration": {"rate": {"limit": limit}}}]}],
        })
    };
    assert_eq!(errors(api(json!(5), "readTimeout")), [""; 0]);
    assert_eq!(
        errors(api(json!(5), "readTimout")),
        ["/spec/endpointGroups/0/sharedConfiguration/http"]
    );
    assert!(
        errors(api(json!([]), "readTimeout"))[0]
            .starts_with("/spec/flows/0/request/0/configuration/rate")
    );
    assert_eq!(errors(json!({"type": "proxies"})), ["/spec/type"]);
}

/// Returns the `spec`s of APIs that use each short form, and leave out each type that can be inferred.
fn short_specs() -> Vec<Value> {
    let url = "http://shop.test";
    let limit =
        json!({"policy": "rate-limit", "configuration": {"rate": {"limit": 5, "periodTime": 1}}});
    let stamp = json!({"policy": "transform-headers", "configuration": {"addHeaders": [{"name": "X-A", "value": "b"}]}});
    let groups = |address: Value| json!([{"endpoints": [{"configuration": address}]}]);
    let events = json!([{"paths": [{"path": "/a"}], "entrypoints": [{"type": "sse"}]}]);
    vec![
        json!({"path": "/a", "target": url, "plans": [{"name": "P", "security": "api-key", "rateLimit": "100 / Minute", "quota": "9000/day"}]}),
        json!({
            "path": "/a", "host": "a.example", "target": [url, "http://other.test"], "request": [limit], "response": [stamp],
            "flows": [{"selectors": [{"path": "/b"}], "request": [stamp]}], "plans": [{"name": "P", "security": {"type": "key-less"}}],
        }),
        json!({"path": "/a", "endpointGroups": [{"sharedConfiguration": {"http": {"readTimeout": 5000}}, "endpoints": [{"configuration": {"target": url}}]}]}),
        json!({"listeners": [{"hosts": ["db.example"]}], "endpointGroups": groups(json!({"target": {"host": "db.test", "port": 5432}}))}),
        json!({"type": "native", "listeners": [{"host": "a"}], "endpointGroups": groups(json!({"bootstrapServers": "kafka.test:9092"}))}),
        json!({"type": "llm-proxy", "path": "/a", "endpointGroups": groups(json!({"provider": "OPEN_AI", "target": url, "models": [{"name": "small"}]}))}),
        json!({"type": "mcp-proxy", "target": url, "listeners": [{"paths": [{"path": "/a"}], "entrypoints": [{"configuration": {"signIds": false}}]}]}),
        json!({"listeners": events, "endpointGroups": [{"type": "mock", "endpoints": [{"configuration": {"messageContent": "a"}}]}]}),
        json!({"listeners": events, "endpointGroups": [{
            "sharedConfiguration": {"consumer": {"enabled": true, "topics": ["a"]}},
            "endpoints": [{"type": "kafka", "configuration": {"bootstrapServers": "kafka.test:9092"}}],
        }]}),
    ]
}

fn manifest(edition: &str, kind: &str, spec: &Value) -> Value {
    json!({"apiVersion": format!("tidegate/{edition}"), "kind": kind, "metadata": {"name": "a"}, "spec": spec})
}

/// Returns the pointers of all objects in a value.
fn objects(value: &Value, at: &str) -> Vec<String> {
    match value {
        Value::Array(items) => items
            .iter()
            .enumerate()
            .flat_map(|(index, item)| objects(item, &format!("{at}/{index}")))
            .collect(),
        Value::Object(fields) => fields
            .iter()
            .flat_map(|(name, field)| objects(field, &format!("{at}/{name}")))
            .chain([at.to_owned()])
            .collect(),
        _ => Vec::new(),
    }
}

#[test]
fn agrees_with_the_reader_of_v2_on_short_forms_and_unknown_fields() {
    let validator = jsonschema::validator_for(&json_schema(manifests::all())).unwrap();
    let read = |manifest: &Value| parse_source("a.json", manifest.to_string().as_bytes());
    for spec in short_specs() {
        let valid = manifest("v2", "Api", &spec);
        read(&valid).unwrap();
        validator.validate(&valid).unwrap();
        assert!(!validator.is_valid(&manifest("v1", "Api", &spec)), "{spec}");
        for pointer in objects(&valid, "") {
            let mut misspelt = valid.clone();
            misspelt.pointer_mut(&pointer).unwrap()["colour"] = json!("red");
            assert!(read(&misspelt).is_err(), "the reader accepts {misspelt}");
            assert!(
                !validator.is_valid(&misspelt),
                "the schema accepts {misspelt}"
            );
        }
    }
}

#[test]
fn checks_tests() {
    let validator = jsonschema::validator_for(&json_schema(manifests::all())).unwrap();
    let spec = |field: &str| json!({"api": "a", "cases": [{"name": "b", "request": {"path": "/a"}, "expect": {field: 401}}]});
    assert!(validator.is_valid(&manifest("v2", "Test", &spec("status"))));
    assert!(!validator.is_valid(&manifest("v2", "Test", &spec("state"))));
    assert!(!validator.is_valid(&manifest("v1", "Test", &spec("status"))));
}

#[test]
fn each_edition_has_its_own_defaults() {
    let schema = json_schema(manifests::all());
    for (object, field, is_safe_default) in [
        ("failover", "idempotentOnly", true),
        ("step.rate-limit", "addHeaders", false),
    ] {
        let default =
            |name: &str| schema["definitions"][name]["properties"][field]["default"].as_bool();
        assert_eq!(
            [default(object), default(&format!("v2.{object}"))],
            [Some(is_safe_default), Some(true)]
        );
    }
}

#[test]
fn agrees_with_the_reader_on_the_metadata_of_other_tools() {
    let validator = jsonschema::validator_for(&json_schema(manifests::all())).unwrap();
    for (kind, spec) in [
        ("Api", short_specs().remove(0)),
        ("Dictionary", json!({"properties": {"a": "b"}})),
        ("Application", json!({})),
        ("Category", json!({})),
    ] {
        let mut labelled = manifest("v2", kind, &spec);
        labelled["metadata"] =
            json!({"name": "a", "namespace": "shop", "labels": {"app.kubernetes.io/name": "a"}});
        validator.validate(&labelled).unwrap();
        parse_source("a.json", labelled.to_string().as_bytes()).unwrap();
    }
}

#[test]
fn the_schema_of_one_kind_checks_v1_under_its_released_names() {
    let schema = json_schema(manifests::all().filter(|(kind, _)| *kind == "Api"));
    assert!(schema["definitions"]["api"]["properties"]["listeners"].is_object());
    let validator = jsonschema::validator_for(&schema).unwrap();
    assert!(validator.is_valid(&manifest("v1", "Api", &json!({"type": "proxy"}))));
    assert!(!validator.is_valid(&manifest(
        "v1",
        "Api",
        &json!({"type": "proxy", "path": "/a"})
    )));
}

#[test]
fn the_spec_of_one_kind_validates_by_itself() {
    let schema = json_schema(manifests::all().filter(|(kind, _)| *kind == "Api"));
    let spec = json!({"$schema": schema["$schema"], "allOf": [schema["properties"]["spec"]], "definitions": schema["definitions"]});
    let validator = jsonschema::validator_for(&spec).unwrap();
    assert!(validator.is_valid(&json!({"type": "proxy"})));
    assert!(!validator.is_valid(&json!({"type": "proxy", "listners": []})));
}

#[test]
fn only_v2_has_the_security_keyless() {
    let validator = jsonschema::validator_for(&json_schema(manifests::all())).unwrap();
    for security in [json!("keyless"), json!({"type": "keyless"})] {
        let plans = json!([{"name": "P", "security": security}]);
        let valid = manifest(
            "v2",
            "Api",
            &json!({"path": "/a", "target": "http://a.test", "plans": plans}),
        );
        parse_source("a.json", valid.to_string().as_bytes()).unwrap();
        validator.validate(&valid).unwrap();
        assert!(!validator.is_valid(&manifest(
            "v1",
            "Api",
            &json!({"type": "proxy", "plans": plans})
        )));
    }
}
