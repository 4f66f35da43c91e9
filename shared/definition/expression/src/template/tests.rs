//! Splitting and mixing of text and expressions.

use proptest::prelude::*;

use super::{Condition, Piece, Template};
use crate::{
    scope::{Lookup, MissingValues, Scope, Segment, TimeAndRandom},
    value::Value,
};

struct Method;

impl Scope for Method {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        match (variable, path) {
            ("request", [Segment::Key(key)]) if key.as_str() == "method" => Lookup::found("GET", 1),
            ("claims", _) => {
                let mut claims = crate::ValueMap::new();
                claims.insert("roles", Value::list([Value::from("guest")]));
                Lookup::found(claims, 0)
            }
            ("request", _) => Lookup::NoProperty(0),
            _ => Lookup::Undefined,
        }
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        unreachable!("no test asks for time")
    }
}

fn eval(source: &str) -> Value {
    Template::compile(source)
        .unwrap()
        .evaluate(&Method)
        .unwrap()
}

#[test]
fn a_whole_expression_keeps_its_type_and_mixed_text_is_text() {
    assert_eq!(eval("{#request.method}"), Value::from("GET"));
    assert_eq!(eval("{(1 + 1)}"), Value::from(2));
    assert_eq!(eval("{ #request.method == 'GET' }"), Value::from(true));
    assert_eq!(eval("{#request.method == 'GET'} "), Value::from("true "));
    assert_eq!(eval("a{#nothing}b{T(Math).abs(-1)}"), Value::from("ab1"));
    assert_eq!(
        eval("{#request.method}{#request.method}"),
        Value::from("GETGET")
    );
}

#[test]
fn plain_text_is_unchanged() {
    for source in [
        "",
        "plain",
        r#"{ "a": {"b": 1} }"#,
        "{}",
        "{Test}",
        "{T a}",
        "}{",
        "{{{",
    ] {
        let template = Template::compile(source).unwrap();
        assert_eq!(template.as_literal(), Some(source));
    }
}

#[test]
fn matches_braces_outside_quotes() {
    assert_eq!(
        eval("{#request.method + {1, 2}.size() + '}'}!"),
        Value::from("GET2}!")
    );
    let error = Template::compile("ab {#request.method").unwrap_err();
    assert_eq!(error.position, 3);
}

#[test]
fn pieces_distinguish_literal_from_computed() {
    let template = Template::compile("*.{#request.method}{#nothing}").unwrap();
    let pieces = template.evaluate_pieces(&Method).unwrap();
    let expected = [
        Piece::Literal("*."),
        Piece::Computed(Some("GET".into())),
        Piece::Computed(None),
    ];
    assert_eq!(pieces, expected);
}

#[test]
fn conditions_hold_only_for_true() {
    for (source, expected) in [
        ("{#request.method == 'GET'}", true),
        (" {#request.method == 'GET'} ", true),
        ("#request.method == 'GET'", true),
        ("{#nothing}", false),
        ("{#nothing.name}", false),
        ("{#request.method}", false),
        ("true", true),
        ("", true),
    ] {
        assert_eq!(
            Condition::compile(source).unwrap().holds(&Method),
            expected,
            "{source}"
        );
    }
    assert_eq!(Condition::compile("  #a +").unwrap_err().position, 6);
}

fn decide(source: &str, missing_values: MissingValues) -> Option<bool> {
    let mut condition = Condition::compile(&format!("{{({source})}}")).unwrap();
    condition.missing_values = missing_values;
    condition.evaluate(&Method).ok()
}

#[test]
fn a_test_of_a_missing_value_is_false_and_its_negation_selects_no_plan() {
    for test in [
        "#claims.a == 'x'",
        "#claims.a[0] == 'x'",
        "#claims.roles[1] == 'x'",
        "#claims[#claims.a] == 'x'",
        "#claims.a == #claims.b",
        "#claims.a[0] + 'x' == #claims.b[0] + 'x'",
        "#claims.a < 5",
        "#claims.a.contains('x')",
        "#claims.a.trim().isEmpty()",
        "#claims.a.length() < 5",
        "#claims.roles.contains(#claims.a)",
        "#request.method.startsWith(#claims.a)",
        "#claims.a matches '.*'",
        "#claims.a.?[#this == 'x'].size() > 0",
        "T(java.lang.Integer).parseInt(#claims.a[0]) < 5",
        "#jsonPath(#claims.a, '$.b') == 1",
    ] {
        let negations = [format!("!({test})"), format!("({test}) == false")];
        let results = |missing_values| {
            [test, negations[0].as_str(), negations[1].as_str()]
                .map(|source| decide(source, missing_values))
        };
        let of_step = results(MissingValues::TestsAreFalse);
        assert_eq!(of_step, [false, true, true].map(Some), "{test}");
        let of_plan = results(MissingValues::TestsAreUnknown);
        assert_eq!(of_plan, [Some(false); 3], "{test}");
    }
}

#[test]
fn a_missing_value_is_still_null_and_other_failures_remain() {
    for (source, of_step, of_plan) in [
        ("#claims.a[0] != 'x'", Some(true), Some(false)),
        ("#claims.a != #claims.b", Some(true), Some(false)),
        ("#claims.a == null", Some(true), Some(true)),
        ("null == #claims.a[0]", Some(true), Some(true)),
        ("#claims.a != null", Some(false), Some(false)),
        ("(#claims.a[0] ?: 'y') != 'x'", Some(true), Some(true)),
        ("#claims.a == 'x' || true", Some(true), Some(true)),
        ("!(#claims.a == 'x' && false)", Some(true), Some(true)),
        ("#claims.a != 'x' && true", Some(true), Some(false)),
        ("#request.method > 5", None, None),
        ("#request.methd == 'GET'", None, None),
        ("#claim.a == 'x'", None, Some(false)),
    ] {
        let results = [MissingValues::TestsAreFalse, MissingValues::TestsAreUnknown]
            .map(|missing_values| decide(source, missing_values));
        assert_eq!(results, [of_step, of_plan], "{source}");
    }
    assert_eq!(decide("#claims.a[0] != 'x'", MissingValues::Fail), None);
}

proptest! {
    #[test]
    fn text_without_an_opening_evaluates_to_itself(source in "[^{]{0,80}") {
        prop_assert_eq!(eval(&source), Value::from(source.as_str()));
    }

    #[test]
    fn compiling_arbitrary_text_never_panics(source in "(\\{[#(T]|[{}'\"]|\\PC){0,60}") {
        if let Ok(template) = Template::compile(&source)
            && let Some(literal) = template.as_literal()
        {
            prop_assert_eq!(literal, source.as_str());
        }
    }
}
