//! Paths against one document.

use super::path::JsonPath;
use crate::error::EvalErrorKind;
use crate::value::{Value, ValueMap, parse_json};

const DOCUMENT: &str = r#"{
    "store": {"book": [
        {"title": "A", "price": 8.5, "tags": ["x"]},
        {"title": "B", "price": 12, "isbn": "1"},
        {"title": "C", "price": 20}
    ], "odd name": {"k-1": true}},
    "max": 10, "nothing": null
}"#;

fn read(path: &str) -> Result<Value, EvalErrorKind> {
    JsonPath::compile(path)?.read(&Value::from(DOCUMENT))
}

fn check(path: &str, expected: &str) {
    let expected = parse_json(expected.as_bytes()).unwrap();
    assert_eq!(read(path), Ok(expected), "{path}");
}

#[test]
fn definite_paths_give_the_value() {
    check("$.max", "10");
    check("$.store.book[0].title", r#""A""#);
    check("$['store']['odd name'].k-1", "true");
    check("$.store.book[-1].title", r#""C""#);
    check("$.store.book.length()", "3");
    check("$.nothing", "null");
}

#[test]
fn a_missing_leaf_is_null_and_a_missing_parent_fails() {
    check("$.missing", "null");
    check("$.store.missing", "null");
    assert!(matches!(
        read("$.missing.leaf"),
        Err(EvalErrorKind::NoProperty { .. })
    ));
    assert!(matches!(
        read("$.store.book[7]"),
        Err(EvalErrorKind::NoProperty { .. })
    ));
}

#[test]
fn indefinite_paths_give_lists() {
    check("$.store.book[*].title", r#"["A","B","C"]"#);
    check("$..title", r#"["A","B","C"]"#);
    check("$.store.book[0,2].title", r#"["A","C"]"#);
    check("$.store.book[1:].title", r#"["B","C"]"#);
    check("$.store.book[:2].title", r#"["A","B"]"#);
    check(
        "$.store.book[0]['title','price']",
        r#"{"title":"A","price":8.5}"#,
    );
    check("$.missing[*].x", "[]");
}

#[test]
fn filters_pick_elements() {
    check("$.store.book[?(@.price < 10)].title", r#"["A"]"#);
    check("$.store.book[?(@.price > $.max)].title", r#"["B","C"]"#);
    check("$.store.book[?(@.isbn)].title", r#"["B"]"#);
    check(
        "$.store.book[?(!(@.isbn) && @.price >= 8.5)].title",
        r#"["A","C"]"#,
    );
    check("$.store.book[?(@.title =~ /[ab]/i)].title", r#"["A","B"]"#);
    check(
        "$.store.book[?(@.title in ['A', 'C'])].title",
        r#"["A","C"]"#,
    );
    check(
        "$.store.book[?(@.title == 'B' || @.tags[0] == 'x')].price",
        "[8.5,12]",
    );
}

#[test]
fn filters_have_the_operators_of_jayway() {
    for (filter, titles) in [
        ("@.price == '12'", r#"["B"]"#),
        ("@.price === '12'", "[]"),
        ("@.isbn !== '1'", r#"["A","C"]"#),
        ("@.isbn == null", r#"["A","C"]"#),
        ("@.title NIN ['A']", r#"["B","C"]"#),
        ("@.tags contains 'x'", r#"["A"]"#),
        ("@.title contains 'C'", r#"["C"]"#),
        ("@.tags subsetof ['x', 'y']", r#"["A"]"#),
        ("@.tags anyof ['y']", "[]"),
        ("@.tags noneof ['y']", r#"["A"]"#),
        ("@.tags size 1", r#"["A"]"#),
        ("@.tags empty false", r#"["A"]"#),
    ] {
        check(&format!("$.store.book[?({filter})].title"), titles);
    }
    check("$..[?(@.price > 10)].title", r#"["B","C"]"#);
}

#[test]
fn function_after_descent_aggregates_all_matches() {
    check("$..price.sum()", "40.5");
    check("$..price.avg()", "13.5");
    check("$..price.max()", "20");
    check("$.min($.store.book[*].price)", "8.5");
    check("$..book.length()", "3");
    check("$.store.book[*].length()", "[3,3,2]");
    check("$.store.book[0].tags.first()", r#""x""#);
    check("$.store.book.index(1).title", r#""B""#);
    check("$.store.keys()", r#"["book","odd name"]"#);
    assert!(read("$..title.sum()").is_err());
}

#[test]
fn the_root_may_be_left_out_and_a_missing_field_keeps_its_position() {
    check("store.book[0].title", r#""A""#);
    check("$.store.['odd name'].k-1", "true");
    check("$.store.book[*].isbn", r#"[null,"1",null]"#);
}

#[test]
fn only_the_root_of_plain_text_can_be_read() {
    let read = |path: &str, text: &str| JsonPath::compile(path).unwrap().read(&text.into());
    assert_eq!(read("$", " two words\n"), Ok("two words".into()));
    for (path, text) in [("$.a", "two words"), ("$", "{\"a\":"), ("$", "[1")] {
        let found = read(path, text);
        assert!(
            matches!(found, Err(EvalErrorKind::Unparsable { .. })),
            "{text}"
        );
    }
}

#[test]
fn nonlinear_filter_is_detected_and_bounded() {
    for (path, is_linear) in [
        ("$.store.book[?(@.price < 10 && @.tags[?(@ == 'x')])]", true),
        ("$.store.book[?(@.price > $.max)]", false),
        ("$..[?(!(@.a in $..b))]", false),
        ("$.a[?(@.b[?(@.c == $.d)])]", false),
        ("$.a[?(@.b =~ /x+/)]", true),
        ("$.a[?(@.b =~ /(?!y)x+/)]", false),
    ] {
        let compiled = JsonPath::compile(path).unwrap();
        assert_eq!(compiled.is_linear(), is_linear, "{path}");
    }
    let numbers: Value = Value::list((0..10_000_i64).map(Value::from));
    let document = Value::from(ValueMap::from_iter([("a", numbers)]));
    for path in [
        "$.a[?(@ == $..x)]",
        "$.a[?(@ in $.a)]",
        "$.a[?(@ =~ /(?!x).*/)]",
    ] {
        let found = JsonPath::compile(path).unwrap().read(&document);
        assert_eq!(found, Err(EvalErrorKind::Limit("work for a JSON path")));
    }
}

#[test]
fn rejects_invalid_paths_and_documents() {
    for path in [
        "",
        "$.a.nothing()",
        "$.a.sum(1)",
        "$.",
        "$[",
        "$[?(@.a",
        "$['a",
        "$.a b",
        "$[::0]",
        "$.a[?(@ =~ 1)]",
    ] {
        assert!(JsonPath::compile(path).is_err(), "{path}");
    }
    let path = JsonPath::compile("$.a").unwrap();
    assert!(matches!(
        path.read(&Value::from("{")),
        Err(EvalErrorKind::Unparsable { .. })
    ));
    assert!(matches!(
        path.read(&Value::Null),
        Err(EvalErrorKind::NullTarget { .. })
    ));
    let nested = format!("$[?({}@.a{})]", "(".repeat(1000), ")".repeat(1000));
    assert!(JsonPath::compile(&nested).is_err());
}
