//! Imports of OpenAPI documents.

use serde_json::{Value, json};

use super::{OPENAPI_BYTES_MAX, OpenapiImport, import_openapi, parse_openapi};
use crate::{
    document::{SourceDocument, parse_source},
    validate::validate_api,
};

/// Returns the sample document with these fields replaced; null removes one.
fn pets(fields: &Value) -> Value {
    let mut document = json!({
        "openapi": "3.0.3",
        "info": {"title": "Pet Store", "version": "1.2", "description": "Sells."},
        "servers": [
            {"url": "https://pets.example.com/shop/v1/"}, {"url": "https://test.example.com"},
        ],
        "paths": {
            "/pets": {"summary": "All", "post": {}, "get": {}},
            "/pets/{id}/photo.{type}": {"get": {}},
        },
    });
    for (name, value) in fields.as_object().unwrap() {
        document[name] = value.clone();
    }
    document
}

/// The definition that a document becomes, which must be one that can be stored as it is.
fn imported(document: &Value, import: &OpenapiImport) -> Value {
    let text = document.to_string();
    let definition = import_openapi("pets.json", text.as_bytes(), import).unwrap();
    let read = parse_source("", definition.to_string().as_bytes()).unwrap();
    let [SourceDocument::Api(api)] = read.as_slice() else {
        panic!("{read:?}");
    };
    assert_eq!(api.notices, []);
    validate_api(&api.canonical, &[]).unwrap();
    definition
}

/// Returns the context path and the target of the imported API.
fn path_and_target(document: &Value, import: &OpenapiImport) -> (String, String) {
    let definition = imported(document, import);
    let text = |pointer| definition.pointer(pointer).unwrap().as_str().unwrap();
    let target = "/endpointGroups/0/endpoints/0/configuration/target";
    (
        text("/listeners/0/paths/0/path").to_owned(),
        text(target).to_owned(),
    )
}

#[test]
fn imports_name_version_path_and_target() {
    let definition = imported(&pets(&json!({})), &OpenapiImport::default());
    let messages = ["name", "apiVersion", "description"].map(|name| &definition[name]);
    assert_eq!(messages, ["Pet Store", "1.2", "Sells."]);
    assert_eq!(definition["flows"], json!([]));

    let options = OpenapiImport {
        context_path: Some("/animals".to_owned()),
        target: Some("http://10.0.0.1:8080/v2".to_owned()),
        ..OpenapiImport::default()
    };
    let with_target = OpenapiImport {
        context_path: None,
        ..options.clone()
    };
    let variables = json!({"host": {"default": "eu.example.com"}, "version": {"default": "v3"}});
    let old = json!({
        "openapi": null, "servers": null, "swagger": "2.0", "host": "old.example.com",
        "basePath": "/v0", "schemes": ["http"],
    });
    let none = OpenapiImport::default();
    for (fields, import, path, target) in [
        (
            json!({}),
            &none,
            "/shop/v1",
            "https://pets.example.com/shop/v1/",
        ),
        (json!({}), &options, "/animals", "http://10.0.0.1:8080/v2"),
        (
            json!({"servers": null}),
            &with_target,
            "/v2",
            "http://10.0.0.1:8080/v2",
        ),
        (
            json!({"servers": [{"url": "https://a.example.com"}]}),
            &none,
            "/pet-store",
            "https://a.example.com",
        ),
        (
            json!({"servers": [{"url": "https://{host}/{version}", "variables": variables}]}),
            &none,
            "/v3",
            "https://eu.example.com/v3",
        ),
        (old, &none, "/v0", "http://old.example.com/v0"),
    ] {
        let document = pets(&fields);
        let expected = (path.to_owned(), target.to_owned());
        assert_eq!(path_and_target(&document, import), expected, "{document}");
    }
}

#[test]
fn adds_flows_and_validation_on_request() {
    let import = OpenapiImport {
        with_flows: true,
        with_validation: true,
        ..OpenapiImport::default()
    };
    let document = pets(&json!({}));
    let definition = imported(&document, &import);
    let flows = definition["flows"].as_array().unwrap();
    let step = json!({"resourceName": definition["resources"][0]["name"]});
    assert_eq!(flows[0]["request"][0]["configuration"], step);
    let logging = &flows[0]["response"][0]["configuration"];
    assert_eq!(logging["resourceName"], step["resourceName"]);
    assert_eq!(
        logging["validationOptions"],
        json!({"logInsteadOfThrowError": true})
    );
    let content = &definition["resources"][0]["configuration"]["content"];
    assert_eq!(*content, document.to_string());
    let selectors = flows[1..].iter().map(|flow| {
        let selector = &flow["selectors"][0];
        format!("{} {}", selector["methods"][0], selector["path"]).replace('"', "")
    });
    let selectors: Vec<_> = selectors.collect();
    assert_eq!(
        selectors,
        ["GET /pets", "POST /pets", "GET /pets/:id/:type"]
    );
}

#[test]
fn applies_gravitee_extension() {
    let definition = imported(
        &pets(&json!({"x-graviteeio-definition": {
            "labels": ["animals"],
            "virtualHosts": [{"host": "a.example.com", "path": "/a", "overrideEntrypoint": true}],
        }})),
        &OpenapiImport::default(),
    );
    assert_eq!(definition["labels"], json!(["animals"]));
    let path = json!({"host": "a.example.com", "path": "/a", "overrideAccess": true});
    assert_eq!(definition["listeners"][0]["paths"], json!([path]));
}

#[test]
fn reports_missing_and_invalid_fields() {
    let none = OpenapiImport::default();
    for (fields, import, path_and_target) in [
        (json!({"openapi": "4.0"}), &none, &["openapi"][..]),
        (
            json!({"info": null}),
            &none,
            &["info.title", "info.version"],
        ),
        (
            json!({"info": {"title": "a", "version": []}}),
            &none,
            &["info.version"],
        ),
        (json!({"servers": []}), &none, &["servers"]),
        (
            json!({"servers": [{"url": "/v1"}]}),
            &none,
            &["servers[0].url"],
        ),
        (
            json!({"servers": [{"url": "https://a.example.com/{base}"}]}),
            &none,
            &["servers[0].variables.base"],
        ),
    ] {
        let text = pets(&fields).to_string();
        let found = import_openapi("pets.json", text.as_bytes(), import).unwrap_err();
        let paths: Vec<_> = found.iter().map(|one| one.path.as_str()).collect();
        assert_eq!(paths, path_and_target, "{text}");
        assert!(found.iter().all(|one| one.source == "pets.json"));
    }
    let found = import_openapi("pets.yaml", b"openapi: [", &none).unwrap_err();
    assert!(found[0].source.starts_with("pets.yaml:"), "{found:?}");
}

const HEAD: &str =
    "openapi: 3.0.3\ninfo: {title: A, version: '1'}\nservers: [{url: 'http://a/b'}]\n";

fn everything() -> OpenapiImport {
    OpenapiImport {
        with_flows: true,
        with_validation: true,
        ..OpenapiImport::default()
    }
}

fn stored(definition: &Value) -> Value {
    let content = definition["resources"][0]["configuration"]["content"].as_str();
    crate::parse_value("", content.unwrap().as_bytes()).unwrap()
}

#[test]
fn versions_and_variables_that_look_like_numbers_keep_their_digits() {
    let text = "openapi: 3.0\ninfo: {title: 2024, version: 1.10}\n\
                servers: [{url: 'http://a:{port}', variables: {port: {default: 8443}}}]\n";
    let definition = import_openapi("", text.as_bytes(), &everything()).unwrap();
    assert_eq!(
        [&definition["name"], &definition["apiVersion"]],
        ["2024", "1.10"]
    );
    let endpoint = &definition["endpointGroups"][0]["endpoints"][0];
    assert_eq!(endpoint["configuration"]["target"], "http://a:8443");
    let old = "swagger: 2.0\ninfo: {title: A, version: 1}\nhost: a\n";
    assert_eq!(
        import_openapi("", old.as_bytes(), &everything()).unwrap()["apiVersion"],
        "1"
    );
}

#[test]
fn integers_beyond_64_bits_are_rounded() {
    let yaml = format!("{HEAD}x-bound: 18446744073709552000\n");
    let json = r#"{"openapi": "3.1.0", "x-bound": 18446744073709552000}"#;
    for text in [yaml.as_str(), json] {
        assert_eq!(
            parse_openapi("", text.as_bytes()).unwrap()["x-bound"],
            json!(2_f64.powi(64))
        );
    }
    let definition = import_openapi("", yaml.as_bytes(), &everything()).unwrap();
    assert_eq!(stored(&definition)["openapi"], "3.0.3");
}

#[test]
fn any_paths_become_valid_flows() {
    let get = json!({"get": {}});
    let cases = [
        ("/a/new/{draft}", "/a/new/:draft"),
        ("/a/{doc}/{page}", "/a/:doc/:draft"),
        ("/a/{draft}/{line}/x", "/a/:draft/:line/x"),
        ("/b/{x}/{y}", "/b/:x/:y"),
        ("/b/{y}/c", "/b/:x/c"),
        ("/c/d/{id}", "/c/d/:part"),
        ("/c/{id}/{part}", "/c/:id/:part"),
        ("/e/$count/delta()", r"/e/\$count/delta\(\)"),
        ("/f/{proxy+}", "/f/:proxy"),
        ("/g?acl", "/g"),
    ];
    let mut paths: Value = cases.iter().map(|(path, _)| (*path, get.clone())).collect();
    paths["/g#same"] = get.clone();
    paths["x-internal"] = get.clone();
    paths["/h"] = json!({"$ref": "#/x-item"});
    let import = OpenapiImport {
        with_flows: true,
        ..OpenapiImport::default()
    };
    let definition = imported(&pets(&json!({"paths": paths, "x-item": get})), &import);
    let flows = definition["flows"].as_array().unwrap().iter();
    let found: Vec<_> = flows
        .map(|flow| flow["selectors"][0]["path"].as_str().unwrap())
        .collect();
    assert_eq!(
        found,
        [&cases.map(|(_, pattern)| pattern)[..], &["/h"]].concat()
    );
}

#[test]
fn a_large_document_is_stored_without_what_validation_does_not_read() {
    let prose = "word ".repeat(300_000);
    let body = |schema: Value| json!({"content": {"application/json": {"schema": schema}}});
    let pet = json!({"$ref": "#/components/schemas/Pet"});
    let properties = json!({
        "description": {"enum": [{"title": "kept"}]},
        "friend": pet,
        "tag": {"$ref": "#/x-shared/a%20tag/items"},
    });
    let document = pets(&json!({
        "info": {"title": "A", "version": "1", "description": prose},
        "paths": {"/pets": {"post": {"description": prose, "requestBody": body(pet.clone())}}},
        "components": {"schemas": {
            "Pet": {"example": prose, "x-notes": prose, "properties": properties},
            "Unused": {"type": "string"},
        }},
        "x-shared": {"a tag": {"items": {"type": "string"}}},
    }));
    assert_eq!(
        stored(&imported(&document, &everything())),
        json!({
            "openapi": "3.0.3",
            "info": {"title": "A", "version": "1"},
            "paths": {"/pets": {"post": {"requestBody": body(pet)}}},
            "components": {"schemas": {"Pet": {"properties": properties}}},
            "x-shared": {"a tag": {"items": {"type": "string"}}},
        })
    );
}

#[test]
fn the_source_and_the_result_each_have_a_limit() {
    let schema = json!({"enum": ["a".repeat(5_000_000)]});
    let paths = json!({"/a": {"parameters": [{"name": "a", "in": "query", "schema": schema}]}});
    let text = pets(&json!({"paths": paths})).to_string();
    assert!(import_openapi("", text.as_bytes(), &OpenapiImport::default()).is_ok());
    let found = import_openapi("", text.as_bytes(), &everything()).unwrap_err();
    assert!(
        found[0].expected.contains("without validation"),
        "{found:?}"
    );
    let found = import_openapi("", &vec![b' '; OPENAPI_BYTES_MAX + 1], &everything()).unwrap_err();
    assert_eq!(found[0].expected, "at most 33554432 bytes");
}

#[test]
fn a_document_without_a_server_asks_for_a_target() {
    let info = json!({"title": "Pets", "version": "1"});
    for document in [
        json!({"swagger": "2.0", "info": info, "paths": {}}),
        json!({"openapi": "3.1.0", "info": info, "paths": {}}),
        json!({"openapi": "3.1.0", "info": info, "paths": {}, "servers": [{"url": "/api"}]}),
    ] {
        let errors = import_openapi(
            "a",
            document.to_string().as_bytes(),
            &OpenapiImport::default(),
        )
        .unwrap_err();
        assert!(errors[0].expected.contains("--target"), "{errors:?}");
    }
}
