//! The bounds of checks, and what they report.

use std::time::Duration;

use serde_json::{Value, json};

use super::{
    check::{LISTED_PARTS_MAX, NAMES_MAX},
    reach,
    schema::{BACKTRACKING_TIME_MAX, Backtracking, Schema},
};

fn compiled(schema: &Value) -> Schema {
    Schema::compile(&jsonschema::options(), schema, schema).unwrap()
}

/// A filter of a search API: one member or another leads on.
fn filter() -> Schema {
    let branch = |other: &str| json!({"type": "object", "properties": {"not": {"$ref": "#"}, other: {"type": "string"}}});
    let branches = ["a", "b", "c"].map(branch);
    compiled(&json!({"anyOf": [{"type": "integer"}, {"oneOf": branches}, branches[0]]}))
}

#[test]
fn a_union_that_contains_itself_is_checked_once_for_each_level() {
    let schema = filter();
    let mut value = json!("wrong");
    for _ in 0..100 {
        value = json!({"not": value});
    }
    assert_eq!(
        schema.fault(&value).as_deref(),
        Some("the value does not fit the schema")
    );
    let mut value = json!(1);
    for _ in 0..100 {
        value = json!({"not": value});
    }
    assert_eq!(schema.fault(&value), None);
}

#[test]
fn faults_are_listed_where_there_cannot_be_many() {
    let fault = filter().fault(&json!({"not": true})).unwrap();
    assert_eq!(fault, r#"expected type "integer" or "object" at "/not""#);
    let item = json!({"type": "array", "items": {"$ref": "#/definitions/item"}});
    let flat = compiled(&json!({
            "definitions": {"item": {"properties": {"a": {"properties": {"b": {"type": "integer"}}}}}},
            "properties": {"list": item}}));
    let mut value = json!({"list": [{"a": {"b": "x"}}, {"a": {"b": "y"}}]});
    let faults = |value: &Value, most| flat.faults(value, most, &mut BACKTRACKING_TIME_MAX.clone());
    let places = faults(&value, 20).into_iter().map(|fault| fault.at);
    assert!(places.eq(["/list/0/a/b", "/list/1/a/b"]));
    assert_eq!(faults(&value, 1).len(), 1);
    value["more"] = vec![json!(0); LISTED_PARTS_MAX].into();
    assert_eq!(faults(&value, 20).len(), 1);
}

/// Tries every way to cut a text of the letters a and b before it looks further.
const HEAVY: &str = "^(a|b|ab)*(?=c)|^[ab]*d$";

#[test]
fn backtracking_is_bounded_for_all_texts_of_a_value_together() {
    let schema = compiled(&json!({"items": {"pattern": HEAVY}}));
    assert_eq!(schema.fault(&json!(["abd", "d", "abc"])), None);
    let fault = schema.fault(&json!(["d", "x"])).unwrap();
    assert!(fault.ends_with("at \"/1\""), "{fault}");
    let many = vec![json!("ab".repeat(8) + "d"); 100_000];
    let fault = schema.fault(&many.into()).unwrap();
    assert!(fault.contains("too much work"), "{fault}");
}

#[test]
fn backtracking_is_bounded_for_values_that_are_checked_together() {
    let schema = compiled(&json!({"pattern": HEAVY}));
    let value = json!("ab".repeat(8) + "d");
    let mut left = BACKTRACKING_TIME_MAX;
    let mut checked = 0;
    while schema.faults(&value, 1, &mut left).is_empty() {
        checked += 1;
    }
    assert!(checked > 0);
    assert_eq!(left, Duration::ZERO);
    let linear = compiled(&json!({"type": "string"}));
    assert!(linear.faults(&value, 1, &mut left).is_empty());
}

#[test]
fn a_text_that_is_not_decided_fits_nothing() {
    let undecided = "ab".repeat(20);
    for schema in [
        json!({"pattern": HEAVY}),
        json!({"not": {"pattern": HEAVY}}),
    ] {
        let fault = compiled(&schema).fault(&json!(undecided)).unwrap();
        assert!(fault.contains("too much work"), "{fault}");
    }
    let schema = compiled(&json!({"properties": {"a": {"pattern": "^(?!b)"}}}));
    let long = "a".repeat(100_000);
    assert!(schema.fault(&json!({"a": long})).is_some());
    assert_eq!(schema.fault(&json!({"a": "a", "b": long})), None);
}

#[test]
fn patterns_of_names_may_look_around_where_names_are_few_and_short() {
    let schema = compiled(&json!({"patternProperties": {"^(?!x-)": {"type": "integer"}}}));
    assert_eq!(schema.fault(&json!({"a": 1, "x-a": "b"})), None);
    assert!(schema.fault(&json!({"a": "b"})).is_some());
    let names = (0..=NAMES_MAX).map(|number| (format!("n{number}"), json!(1)));
    let many: serde_json::Map<String, Value> = names.collect();
    assert!(schema.fault(&many.into()).is_some());
}

#[test]
fn schemas_that_contain_themselves_are_known() {
    for (schema, expected) in [
        (json!({"properties": {"a": {"type": "string"}}}), false),
        (
            json!({"$id": "x", "$defs": {"a": {}}, "allOf": [{"$ref": "#/$defs/a"}, {"$ref": "#/$defs/a"}]}),
            false,
        ),
        (json!({"items": {"$ref": "#"}}), true),
        (
            json!({"$defs": {"a b": {"items": {"$ref": "#/$defs/a%20b"}}}, "$ref": "#/$defs/a%20b"}),
            true,
        ),
        (json!({"$ref": "#elsewhere"}), true),
        (json!({"items": {"$dynamicRef": "#node"}}), true),
    ] {
        let found = reach::traits(&schema, &[&schema], Backtracking::Nowhere)[0].is_recursive;
        assert_eq!(found, expected, "{schema}");
    }
}
