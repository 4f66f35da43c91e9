//! Tests of matching semantics and of bounded running time.

use std::time::{Duration, Instant};

use proptest::prelude::*;

use super::{MatchLimitError, Pattern};

#[track_caller]
fn check(source: &str, is_linear: bool, matching: &[&str], others: &[&str]) {
    let pattern =
        Pattern::compile_whole(source).unwrap_or_else(|error| panic!("{source}: {error}"));
    assert_eq!(pattern.is_linear(), is_linear, "{source}");
    for text in matching {
        assert_eq!(pattern.is_match(text), Ok(true), "{source} and {text:?}");
    }
    for text in others {
        assert_eq!(pattern.is_match(text), Ok(false), "{source} and {text:?}");
    }
}

#[test]
fn java_expressions_match_as_in_java() {
    check("[a-z]+", true, &["abc"], &["abc1", "\nabc"]);
    check(r"\d+\s\w", true, &["12 a"], &["١٢ a", "1\u{a0}a", "1 é"]);
    check(r"[\d\-]+|[^\s\d]", true, &["1-2", "x"], &["a-", " "]);
    check(r"\Qa.b*\E+", true, &["a.b*", "a.b**"], &["aXb*"]);
    check(
        r"\p{Alpha}\p{Punct}\P{Upper}",
        true,
        &["a!b"],
        &["é!b", "a!B", "aab"],
    );
    check(r"[\p{Digit}\p{IsLatin}]\pL", true, &["éa", "1a"], &["-a"]);
    check(r"\<a\>\/\@\ ", true, &["<a>/@ "], &["a/@ "]);
    check(r"\h\v\u0041\x42\0103", true, &["\t\nABC"], &["a\nABC"]);
    check("[]a]+[^]]", true, &["]ab"], &["]a]"]);
    check("[a-z&&[^bc]]", true, &["a"], &["b"]);
    check(r"[+--]+[~~]", true, &["+,-~"], &[".~"]);
    check("(?iu)abc(?-i)D", true, &["ABCD"], &["abcd"]);
    check("(?x) a \\  b # comment", true, &["a b"], &["ab"]);
    check("a{2}b{1,}?", true, &["aabb"], &["ab"]);
}

#[test]
fn uses_backtracking_when_needed() {
    check(
        "(?=.*[0-9])(?=.*[a-z]).{4,}",
        false,
        &["abc1"],
        &["abcd", "a1"],
    );
    check("((?!admin).)*", false, &["user"], &["an admin"]);
    check("(?<!a)b", false, &["b"], &["ab"]);
    check(r"(a|b)\1", false, &["aa", "bb"], &["ab"]);
    check(r"(?<c>.)x\k<c>", false, &["axa"], &["axb"]);
    check("a*+a", false, &[], &["aaa"]);
    check("(?>a|ab)c", false, &["ac"], &["abc"]);
    check("a{1,2}+b", false, &["aab"], &["aaab"]);
}

#[test]
fn prefix_pattern_matches_only_at_start() {
    for source in ["a|b", "(?!c)(a|b)"] {
        let pattern = Pattern::compile_prefix(source).unwrap();
        assert_eq!(pattern.find_all("abab").count(), 1, "{source}");
        assert_eq!(pattern.is_match("xab"), Ok(false), "{source}");
    }
    assert!(Pattern::compile_prefix("a)|(b").is_err());
}

#[test]
fn rejects_non_java_syntax() {
    for source in [
        "(",
        "a)|(b",
        "[a",
        r"\",
        r"\j",
        r"a\K",
        "(?(1)a)",
        "(?~a)",
        "(?'a'b)",
        r"(a)\g<1>",
        r"\p{Nothing}",
        "*a",
        "(?=a",
        r"\2(?=a)",
    ] {
        assert!(Pattern::compile_whole(source).is_err(), "{source}");
    }
    assert!(Pattern::compile(&"a".repeat(5000)).is_err());
    assert!(Pattern::compile("((a{99}){99}){99}").is_err());
}

#[test]
fn groups_are_known_by_position_and_name() {
    for source in ["(a)(?<n>b)?c", "(a)(?<n>b)?c(?=.*)"] {
        let pattern = Pattern::compile(source).unwrap();
        let found = pattern.find("xac").unwrap().unwrap();
        assert_eq!((found.range(), found.group_count()), (1..3, 3));
        assert_eq!(
            (found.group(1), found.group(2), found.group(9)),
            (Some("a"), None, None)
        );
        assert_eq!(pattern.names().collect::<Vec<_>>(), [(2, "n")]);
        let all: Vec<_> = pattern
            .find_all("abc ac")
            .map(|found| found.unwrap().group(2))
            .collect();
        assert_eq!(all, [Some("b"), None]);
    }
    let comma = Pattern::compile(",(?! )").unwrap();
    assert_eq!(
        comma.split("a,b, c,d", usize::MAX),
        Ok(vec!["a", "b, c", "d"])
    );
    assert_eq!(comma.split("a,b,c", 2), Ok(vec!["a", "b,c"]));
}

/// Patterns with catastrophic backtracking must match or fail within the limits.
#[test]
fn catastrophic_backtracking_is_bounded() {
    let text = "a".repeat(3_000);
    for source in [
        "(?=x|a)(a+)+b",
        r"(a|aa)+\1b",
        "(?:(?=(a*))a)*b",
        "(?=a*b)|(?=a*c)",
        "(a|a)*+(?!a)x",
        "(?:a|aa)+(?=a*x)b",
        r"(.*)(.*)(.*)\1\2x",
    ] {
        for pattern in [Pattern::compile(source), Pattern::compile_whole(source)] {
            let pattern = pattern.unwrap_or_else(|error| panic!("{source}: {error}"));
            assert!(!pattern.is_linear(), "{source}");
            let started = Instant::now();
            let found = pattern.find_all(&text).last();
            let took = started.elapsed();
            assert!(!matches!(found, Some(Ok(_))), "{source}");
            // Without optimisation everything takes many times as long.
            assert!(took < Duration::from_secs(60), "{source}: {took:?}");
        }
    }
    let ahead = Pattern::compile_whole("(?=a)a+").unwrap();
    assert_eq!(ahead.is_match(&"a".repeat(60_000)), Ok(true));
    assert_eq!(
        ahead.is_match(&"a".repeat(70_000)),
        Err(MatchLimitError::InputTooLong)
    );
}

proptest! {
    #[test]
    fn arbitrary_expressions_never_panic(source in r"[ab\[\](){}?*+|^$.\\dwsQEpP<>=!:&~,0-3-]{0,24}", text in "[ab0 ]{0,12}") {
        if let Ok(pattern) = Pattern::compile_whole(&source) {
            let _ = pattern.is_match(&text);
            let _ = pattern.find_all(&text).count();
        }
    }
}
