use serde_json::{Map, Value, json};
use tidegate_model::{Notice, Violation};

use super::*;
use crate::NoFiles;

fn select(paths: &str, selection: &Selection) -> Result<Tools, Violation> {
    generate_tools(
        "a.yaml",
        format!("openapi: 3.0.3\npaths: {paths}").as_bytes(),
        selection,
        &NoFiles,
    )
}

fn generate(paths: &str) -> Tools {
    select(paths, &Selection::default()).unwrap()
}

/// Generates a tool whose body is the schema `S0`.
fn with_schemas(schemas: &str) -> Tools {
    let paths = "{/a: {post: {requestBody: {content: {application/xml: {}, application/json: {schema: {$ref: '#/s/S0'}}}}}}}";
    generate(&format!("{paths}\ns: {schemas}"))
}

fn each(generated: &Tools, field: &str) -> Vec<Value> {
    generated
        .tools
        .iter()
        .map(|tool| tool["toolDefinition"][field].clone())
        .collect()
}

fn codes(notices: &[Notice]) -> Vec<&str> {
    notices.iter().map(|notice| notice.code.as_str()).collect()
}

#[test]
fn names_are_valid_and_unique_and_a_valid_id_is_kept() {
    let long = "x".repeat(70);
    let generated = generate(&"
  /pets/{id}: {get: {}, put: {operationId: pets.put}, post: {operationId: pets_put}, delete: {operationId: 削除}}
  /long: {get: {operationId: LONG}, put: {operationId: LONG}}".replace("LONG", &long));
    let second = format!("{long:.62}_2");
    assert_eq!(
        each(&generated, "name"),
        [
            "get_pets_id",
            "pets_put_2",
            "pets_put",
            "delete_pets_id",
            &long[..64],
            &second
        ]
    );
    assert_eq!(codes(&generated.notices), ["tool-renamed"; 4]);
}

#[test]
fn annotations_follow_the_method() {
    let hints = each(
        &generate("{/a: {get: {}, post: {}, delete: {}}}"),
        "annotations",
    );
    assert_eq!(
        hints,
        [
            json!({"readOnlyHint": true}),
            json!({"readOnlyHint": false, "destructiveHint": true}),
            json!({"readOnlyHint": false, "destructiveHint": true, "idempotentHint": true}),
        ]
    );
}

#[test]
fn parameters_are_inherited_and_colliding_names_are_resolved() {
    let generated = generate("
  /a/{id}:
    parameters: [{$ref: '#/id'}, {name: id, in: header}, {name: id, in: query}, {name: X-Tags, in: header, schema: {type: array}}]
    get:
      parameters: [{name: id, in: query, required: true, schema: {type: array}}, {name: bodySchema, in: query}]
id: {name: id, in: path, description: The ID, schema: {type: integer}}");
    assert_eq!(
        generated.tools[0]["gatewayMapping"]["http"],
        json!({"method": "GET", "path": "/a/{id_2}", "pathParams": ["id_2"], "queryParams": ["id"], "headers": ["X-Tags"]})
    );
    assert_eq!(
        each(&generated, "inputSchema")[0],
        json!({"type": "object", "required": ["id", "id_2"], "properties": {
            "id": {"type": "array"}, "id_2": {"type": "integer", "description": "The ID"},
            "X-Tags": {"type": "string", "description": "(values, separated by ',')"},
        }})
    );
    assert_eq!(
        codes(&generated.notices),
        ["operation-skipped", "operation-skipped", "tool-renamed"]
    );
}

#[test]
fn what_cannot_be_mapped_gets_a_notice() {
    for paths in [
        "{/a: {$ref: '#/gone'}}",
        "{/a: {trace: {}}}",
        "{'/a#b': {get: {}}}",
        "{'/a/{b': {get: {}}}",
        "{/a: {get: {parameters: [{$ref: '#/gone'}]}}}",
        "{/a: {get: {parameters: [{name: c, in: cookie, required: true}]}}}",
        "{/a: {post: {requestBody: {content: {multipart/form-data: {}}}}}}",
    ] {
        let generated = generate(paths);
        assert_eq!(
            (generated.tools.len(), codes(&generated.notices)),
            (0, vec!["operation-skipped"]),
            "{paths}"
        );
    }
    for parameter in [
        "{name: c, in: cookie}",
        "{name: c, in: path}",
        "{name: Authorization, in: header, required: true}",
        "{name: c, in: query, schema: {type: object}}",
        "7",
    ] {
        let generated = generate(&"{/a: {get: {parameters: [P]}}}".replace('P', parameter));
        assert_eq!(
            (generated.tools.len(), codes(&generated.notices)),
            (1, vec!["operation-skipped"]),
            "{parameter}"
        );
    }
}

#[test]
fn schemas_become_json_schema_and_stay_recursive() {
    let generated = with_schemas("
  S0:
    required: [id, nullable]
    xml: {name: s}
    properties:
      id: {readOnly: true}
      nullable: {type: number, nullable: true, minimum: 0, exclusiveMinimum: true, exclusiveMaximum: false, example: 2}
      next: {nullable: true, $ref: '#/s/S0'}
      lost: {$ref: '#/gone'}");
    let expected = json!({"required": ["nullable"], "properties": {
        "nullable": {"type": ["number", "null"], "exclusiveMinimum": 0, "examples": [2]},
        "next": {"anyOf": [{"$ref": "#/$defs/S0"}, {"type": "null"}]}, "lost": {},
    }});
    assert_eq!(
        each(&generated, "inputSchema")[0],
        json!({"type": "object", "properties": {"bodySchema": expected}, "$defs": {"S0": expected}})
    );
    assert_eq!(codes(&generated.notices), ["not-validated"]);
}

#[test]
fn the_output_is_bounded() {
    let schemas: Map<_, _> = (0..2000)
        .map(|number| {
            let next = json!({"$ref": format!("#/s/S{}", number + 1)});
            (
                format!("S{number}"),
                json!({"properties": {"left": next, "right": next}}),
            )
        })
        .collect();
    let generated = with_schemas(&json!(schemas).to_string());
    assert!(generated.tools[0].to_string().len() < 48 * 1024);
    assert_eq!(codes(&generated.notices), ["not-validated"]);

    let paths: Map<_, _> = (0..1001)
        .map(|number| (format!("/{number}"), json!({"get": {}})))
        .collect();
    assert!(select(&json!(paths).to_string(), &Selection::default()).is_err());
}

#[test]
fn swagger_keeps_its_names_and_form_fields() {
    let document = b"swagger: '2.0'\npaths: {/a: {post: {operationId: add, summary: Adds, parameters: [{name: size, in: formData, type: integer, required: true}]}}}";
    let generated = generate_tools("a.yaml", document, &Selection::default(), &NoFiles).unwrap();
    assert_eq!(each(&generated, "name"), ["add"]);
    assert_eq!(each(&generated, "description"), ["Adds"]);
    assert_eq!(
        each(&generated, "inputSchema")[0]["properties"]["bodySchema"],
        json!({"type": "object", "properties": {"size": {"type": "integer"}}, "required": ["size"]})
    );
    assert_eq!(
        generated.tools[0]["gatewayMapping"]["http"]["contentType"],
        document::FORM
    );
}

#[test]
fn every_part_of_a_selection_must_match() {
    let names = |operation: &str, tag: &str| {
        let selection = Selection {
            operations: vec![operation.to_owned()],
            tags: vec![tag.to_owned()],
        };
        select(
            "{/a: {get: {tags: [read]}, put: {operationId: a.put}, post: {}}}",
            &selection,
        )
        .map(|all| each(&all, "name"))
    };
    for operation in ["a.put", "a_put", "put /a"] {
        assert_eq!(names(operation, "read").unwrap(), ["get_a", "a_put"]);
    }
    assert!(names("other", "read").is_err() && names("a.put", "other").is_err());
}

#[test]
fn a_draft_keeps_its_settings_and_changes_are_reported() {
    let mut draft = json!({"type": "proxy", "listeners": [{"type": "http", "entrypoints": [{"type": "http-proxy"}]}]});
    assert!(
        set_tools(
            &mut draft,
            generate("{/a: {get: {}, put: {}, post: {}}}").tools
        )
        .unwrap()
        .is_empty()
    );
    draft["listeners"][0]["entrypoints"][1]["configuration"]["mcpPath"] = json!("/tools");
    let tools = generate("{/a: {get: {}, put: {summary: New}}}").tools;
    assert_eq!(
        codes(&set_tools(&mut draft, tools.clone()).unwrap()),
        ["tool-replaced", "tool-replaced"]
    );
    assert_eq!(
        draft["listeners"][0]["entrypoints"],
        json!([{"type": "http-proxy"}, {"type": "mcp", "configuration": {"mcpPath": "/tools", "tools": tools}}])
    );
    draft["type"] = json!("message");
    assert!(set_tools(&mut draft, tools).is_err());
}
