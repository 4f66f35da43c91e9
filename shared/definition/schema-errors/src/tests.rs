//! Unions as schema generators and API authors write them.

use serde_json::{Value, json};

use super::explain;

fn explained(schema: &Value, value: &Value) -> String {
    let validator = jsonschema::validator_for(schema).unwrap();
    let causes = validator
        .iter_errors(value)
        .flat_map(|error| explain(&error));
    let causes = causes.map(|cause| format!("{}: {}", cause.pointer, cause.problem.expected()));
    causes.collect::<Vec<_>>().join("; ")
}

#[test]
fn an_optional_enum_lists_its_values() {
    let unit = |name: &str| json!({"type": "string", "const": name});
    let units = json!({"oneOf": [unit("s"), unit("m"), {"type": "string", "enum": ["h", "d"]}]});
    let schema = json!({"properties": {"unit": {"anyOf": [units, {"type": "null"}]}}});
    for wrong in [json!("w"), json!(5)] {
        assert_eq!(
            explained(&schema, &json!({"unit": wrong})),
            r#"/unit: "s", "m", "h" or "d""#
        );
    }
}

#[test]
fn an_optional_object_reports_its_own_fields() {
    let object =
        json!({"type": "object", "required": ["name"], "properties": {"size": {"minimum": 1}}});
    let schema = json!({"anyOf": [object, {"type": "null"}]});
    assert_eq!(
        explained(&schema, &json!({"name": "a", "size": 0})),
        "/size: at least 1"
    );
    assert_eq!(explained(&schema, &json!({})), ": the field name");
    assert_eq!(explained(&schema, &json!([])), ": type \"object\"");
}

#[test]
fn a_tag_chooses_the_alternative() {
    let tagged = |tag: &str, field: &str| json!({"required": [field], "properties": {"type": {"const": tag}}});
    let schema = json!({"oneOf": [tagged("card", "number"), tagged("bank", "iban")]});
    assert_eq!(
        explained(&schema, &json!({"type": "bank"})),
        ": the field iban"
    );
    assert_eq!(
        explained(&schema, &json!({"type": "cash"})),
        r#"/type: "card" or "bank""#
    );
    assert_eq!(explained(&schema, &json!({})), ": the field number or iban");
    let both = json!({"number": 1, "iban": 2});
    assert_eq!(
        explained(&schema, &both),
        ": a value that matches only one of its alternatives"
    );
}
