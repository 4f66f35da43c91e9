//! Tests of methods with subtle semantics against Java's results.

use super::compiled::Program;
use super::tests::{check, eval};
use crate::error::EvalErrorKind;
use crate::methods::Method;
use crate::value::{Value, ValueMap};

#[test]
fn only_json_path_lists_print_as_json() {
    let found = |path: &str| format!("#jsonPath(#request.content, '{path}')");
    check(&(found("$.items") + ".toString()"), r#"[{"p":1},{"p":5}]"#);
    check(&(found("$..id") + "?.toString()"), r#"["42"]"#);
    check(&(found("$") + ".items.toString()"), r#"[{"p":1},{"p":5}]"#);
    check(&(found("$.customer") + ".toString()"), "{id=42}");
    check(&(found("$.none") + "?.toString()"), Value::Null);
    assert!(eval(&(found("$.none") + ".toString()")).is_err());
    check("{a: {1, {2}}}.toString()", "{a=[1, [2]]}");
    check("T(String).valueOf({1, 2})", "[1, 2]");
}

#[test]
fn methods_of_headers_ignore_case_and_get_gives_the_first_value() {
    let mut headers = ValueMap::ignoring_case();
    headers.insert("X-Zone", Value::list(["north".into(), "south".into()]));
    let call = |target: &Value, name: &str, arguments: &[Value]| {
        let method = Method::resolve(name, arguments.len()).unwrap();
        method.call(target, arguments).unwrap()
    };
    let (headers, name) = (Value::from(headers), ["X-ZONE".into()]);
    assert_eq!(call(&headers, "get", &name), "north".into());
    assert_eq!(
        call(&headers, "getAll", &name).to_text().as_deref(),
        Some("north,south")
    );
    let single = call(&headers, "toSingleValueMap", &[]);
    assert_eq!(call(&single, "get", &name), "north".into());
}

#[test]
fn list_coerces_to_first_element() {
    check("{'on', 'off'} && !{'no'}", true);
    check("'abc'.substring(#request.headers['X-A'])", "bc");
}

#[test]
fn collections_reads_lists() {
    let collections = |call: &str| format!("T(java.util.Collections).{call}");
    check(&collections("max(#people.![age])"), 40);
    check(&collections("min(#people.![name])"), "ann");
    check(&collections("frequency({1, 2, 1}, 1)"), 2);
    check(&collections("disjoint({'a'}, {'b', 'c'})"), true);
    check(&collections("disjoint({'a'}, 'b, a')"), false);
    check(&collections("binarySearch({2, 4, 6}, 6)"), 2);
    check(&collections("binarySearch({2, 4, 6}, 3)"), -2);
    check(&collections("indexOfSubList({0, 1, 2, 1, 2}, {1, 2})"), 1);
    check(
        &collections("lastIndexOfSubList({0, 1, 2, 1, 2}, {1, 2})"),
        3,
    );
    assert!(eval(&collections("max({})")).is_err());
    let long = "'a'.repeat(2000).toCharArray()";
    let compared = eval(&collections(&format!("disjoint({long}, {long})")));
    assert!(matches!(compared, Err(EvalErrorKind::Limit(_))));
}

#[test]
fn character_sets_are_honoured() {
    for (charset, base64) in [
        ("T(java.nio.charset.StandardCharsets).UTF_8", "w6k="),
        ("'ISO-8859-1'", "6Q=="),
        ("'UTF-16'", "/v8A6Q=="),
        ("'utf-16le'", "6QA="),
    ] {
        let bytes = format!("'é'.getBytes({charset})");
        check(
            &format!("T(java.util.Base64).getEncoder().encodeToString({bytes})"),
            base64,
        );
        check(&format!("new String({bytes}, {charset})"), "é");
    }
    check("'é'.getBytes('US-ASCII')[0]", 63);
    check(
        "T(java.net.URLEncoder).encode('é a', 'ISO-8859-1')",
        "%E9+a",
    );
    check(
        "T(java.net.URLDecoder).decode('%E9+ü', 'ISO-8859-1')",
        "é ü",
    );
}

#[test]
fn text_and_its_getters_follow_java() {
    check("'é'.bytes.length + 'abc'.length + {1, 2}.size", 7);
    check("'abc'.compareTo('abf')", -3);
    check("'abc'.compareToIgnoreCase('A')", 2);
    check("'abca'.lastIndexOf('a', 2) + 'abc'.indexOf(99)", 2);
    check("'abc'.regionMatches(true, 1, 'xBC', 1, 2)", true);
    check("'abc'.regionMatches(2, 'cd', 0, 2)", false);
    check("'ab'.replaceAll('(?<first>a)', '${first}$11')", "aa1b");
    check("',,'.split(',').length + ''.split(',').length", 1);
    check("'ab' * 2", "abab");
}

#[test]
fn format_rounds_half_up_and_supports_flags() {
    check("'%.2f %.0f %.1f'.formatted(1.005, 2.5, 0.0)", "1.01 3 0.0");
    check(
        "'%#06x %x %(d %<d'.formatted(255, -1, -7)",
        "0x00ff ffffffff (7) -7",
    );
    check(
        "'%b %b %c %s'.formatted('no', null, 65, {1})",
        "true false A [1]",
    );
    check(
        "T(String).format(T(java.util.Locale).US, '%s', #request.headers['X-A'])",
        "1",
    );
    check(
        "T(java.text.MessageFormat).format('{0}', 1234.5678)",
        "1,234.568",
    );
    check("T(Integer).toString(-255, 16)", "-ff");
}

#[test]
fn decimal_numbers_keep_their_scale() {
    let of = |text: &str| format!("new java.math.BigDecimal('{text}')");
    check(
        &format!("{}.divide({}).toString()", of("10.00"), of("4")),
        "2.50",
    );
    check(&format!("({} / 3).toString()", of("10.00")), "3.33");
    check(&format!("{}.equals({})", of("1.0"), of("1.00")), false);
    check(
        &format!("{}.movePointLeft(2).toString()", of("150")),
        "1.50",
    );
    check("T(java.math.BigDecimal).valueOf(150, 2).toString()", "1.50");
}

#[test]
fn lint_finds_what_fails_for_every_request() {
    let lint = |source: &str| Program::compile(source, 0).unwrap().lint();
    for (source, found) in [
        ("#a.getBytes('EBCDIC')", "EBCDIC"),
        ("new String(#a, 'EBCDIC')", "EBCDIC"),
        ("'%d %tY'.formatted(#a, #b)", "%d %tY"),
        (
            "T(java.text.MessageFormat).format('{0,date}', #a)",
            "0,date",
        ),
        (
            "#a.format(T(java.time.format.DateTimeFormatter).ofPattern('QQ'))",
            "QQ",
        ),
        (
            "T(java.time.LocalDate).now(T(java.time.ZoneId).of('Moon/Base'))",
            "Moon/Base",
        ),
        ("#a ? 1 : T(java.time.Instant).now().getYear()", "Instant"),
        ("#a[T(java.time.LocalDate).now().era]", "property 'era'"),
    ] {
        assert_eq!(lint(source).expect_err(source).found, found);
    }
    for source in [
        "#a.getBytes(#charset)",
        "T(java.time.ZoneId).of(#zone)",
        "'%d'.formatted(#a)",
        "T(Integer).parseInt(#a)",
        "{1, 2}.![#this.intValue()]",
        "T(java.time.LocalDate).now().plusMonths(1).withDayOfMonth(30)",
    ] {
        assert_eq!(lint(source), Ok(()), "{source}");
    }
}

#[test]
fn equals_ignore_case_reads_a_header_as_text() {
    check("'FR'.equalsIgnoreCase(#request.headers['Country'])", true);
    check("'null'.equalsIgnoreCase(#request.headers['None'])", false);
}

#[test]
fn hash_codes_of_integers_have_32_bits() {
    check("(-7).hashCode()", -7);
    check("(4294967298L).hashCode()", 3);
}

#[test]
fn negative_zero_is_not_below_zero() {
    check("-0.0 < 0", false);
}

#[test]
fn the_first_of_no_entries_is_null() {
    check("#routing.^[value == 'none']", Value::Null);
    check("#routing.?[value == 'none'].size()", 0);
}
