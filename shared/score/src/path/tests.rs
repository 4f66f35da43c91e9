use std::time::Duration;

use super::*;
use crate::{budget::Budget, document::Document};

const SHOP: &str = "
paths:
  /orders/{id}:
    get: {responses: {'200': {}, '404': {}, default: {}}, tags: [a, b, c]}
    put: {deprecated: true, x-owner: null}
  /a b: {}
limits: {low: 0, high: 2.5, name: Ünïcode}
";

fn select(source: &str) -> String {
    let (document, path) = (
        Document::parse("shop", SHOP),
        JsonPath::parse(source).unwrap(),
    );
    let mut found = Vec::new();
    Budget::run(Duration::from_secs(60), |budget| {
        path.select(
            &document.root,
            Occurrences::First,
            budget,
            &mut |path, _| {
                found.push(path.last().map_or("$".to_owned(), ToString::to_string));
            },
        );
    })
    .unwrap();
    found.join(" ")
}

#[test]
fn steps_select_what_spectral_selects() {
    for (source, expected) in [
        ("$", "$"),
        ("$.paths['/a b']", "/a b"),
        ("$.paths.*.[get, 'put']", "get put"),
        ("$.paths.[*].deprecated", "deprecated"),
        ("$.paths...responses.*~", "200 404 default"),
        ("$.limits..*.low", "low"),
        ("$..responses[200]", "200"),
        ("$..tags[1:]", "1 2"),
        ("$..tags[::2]", "0 2"),
        ("$..tags[-1:]", "2"),
        ("$..tags[-1]", ""),
        ("$..tags[(@.length-1)]", "2"),
        ("$..deprecated^", "put"),
        ("$..deprecated^^.get.tags", "tags"),
        ("$.limits.*~", "low high name"),
        ("$.paths..get..", "get responses 200 404 default tags"),
        ("$.limits..@number()", "low high"),
    ] {
        assert_eq!(select(source), expected, "{source}");
    }
}

#[test]
fn filters_convert_values_as_javascript_does() {
    for (filter, expected) in [
        ("@property >= 400", "404"),
        ("@property == 200", "200"),
        ("@property === 200", ""),
        ("@ === 0 || @ > 2", "high low"),
        ("@ && @['x-owner'] !== void 0", "put"),
        ("@.deprecated == 1", "put"),
        (
            "@parentProperty === 'responses' && !@property.match(/^[2/]/)",
            "404 default",
        ),
        ("@ in ['a', \"c\"]", "0 2"),
        ("@property ~= '^de' && typeof @ === 'boolean'", "deprecated"),
        (
            "@.tags.constructor.name === 'Array' && @.tags.includes('b')",
            "get",
        ),
        (
            "@string() && @.length === 7 && @.substr(-4).toUpperCase() + 1 === 'CODE1'",
            "name",
        ),
        ("@path.endsWith(\"['tags'][1]\") ? true : false", "1"),
        (
            "@parent.limits.low === @root.limits.low && @property[0] === 'h'",
            "high",
        ),
    ] {
        let mut found: Vec<_> = select(&format!("$..[?({filter})]"))
            .split(' ')
            .map(str::to_owned)
            .collect();
        found.sort();
        assert_eq!(found.join(" "), expected, "{filter}");
    }
}

#[test]
fn an_invalid_path_is_rejected_with_its_place() {
    for (source, message) in [
        ("paths", "must begin with $"),
        ("$.a[", "expected a name at the end"),
        ("$.a[?(@.b ==)]", "expected a value at `)]`"),
        ("$.a[?(@index)]", "@index is not supported"),
        (
            "$.a[?(@.b.constructor('x'))]",
            "constructor() is not supported",
        ),
        (&format!("$[?{}", "(".repeat(500)), "nested at most 64"),
    ] {
        let error = JsonPath::parse(source).unwrap_err();
        assert!(error.contains(message), "{source}: {error}");
    }
}
